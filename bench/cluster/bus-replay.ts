// The part of `bun bench bus` that is measured: what one node said, written and read in both formats.
import { encodeMessage } from "../../src/cluster/bus/codec.ts";
import { Profiles } from "../../src/cluster/bus/compact/profiles.ts";
import { CompactReader } from "../../src/cluster/bus/compact/reader.ts";
import { CompactWriter } from "../../src/cluster/bus/compact/writer.ts";
import { FrameDecoder } from "../../src/cluster/bus/frames.ts";
import type { BusMessage } from "../../src/cluster/bus/message.ts";

export interface Said {
  readonly link: number;
  readonly message: BusMessage;
  /** As a link that is new says it: nobody knows yet what the peer reads. */
  readonly inRedisFormat: boolean;
}

/** What is said in a stretch of virtual time. */
export interface Stretch {
  readonly name: string;
  readonly said: readonly Said[];
}

export interface Cost {
  readonly bytes: number;
  readonly us: number;
}

export interface Order {
  /** What links have heard before the first stretch. */
  readonly before: readonly Said[];
  readonly stretches: readonly Stretch[];
  readonly runs: number;
}

/** Of each stretch: in Redis's format, and in ours. */
export type Costs = readonly [redis: readonly Cost[], compact: readonly Cost[]];

interface Ends {
  readonly writer: CompactWriter;
  readonly reader: FrameDecoder;
}

/** What this process has had of the processors, whoever else runs on them. */
function processorUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Has one format carry all that was said; what links have told stays told from one stretch to the next. */
class Carrier {
  readonly #told = new Profiles();
  readonly #heard = new Profiles();
  readonly #links = new Map<number, Ends>();
  #last: { readonly message: BusMessage; readonly frame: Uint8Array } | undefined;

  constructor(private readonly isCompact: boolean) {}

  carry(said: readonly Said[]): Cost {
    let bytes = 0;
    const startUs = processorUs();
    for (const one of said) {
      const { writer, reader } = this.#ends(one.link);
      const frame = this.#write(one, writer);
      bytes += frame.length;
      reader.add(frame);
      const heard = reader.next();
      if (heard === undefined || "malformed" in heard) throw new Error(`${heard?.malformed}`);
    }
    return { bytes, us: processorUs() - startUs };
  }

  #write({ message, inRedisFormat }: Said, writer: CompactWriter): Uint8Array {
    const frame = this.isCompact && !inRedisFormat ? writer.write(message) : undefined;
    return frame ?? this.#encode(message);
  }

  /** As a bus does: a broadcast is encoded once. */
  #encode(message: BusMessage): Uint8Array {
    if (this.#last?.message !== message) this.#last = { message, frame: encodeMessage(message) };
    return this.#last.frame;
  }

  #ends(link: number): Ends {
    const known = this.#links.get(link);
    if (known !== undefined) return known;
    const reader = new FrameDecoder();
    reader.compact = new CompactReader(this.#heard);
    const ends = { writer: new CompactWriter(this.#told), reader };
    this.#links.set(link, ends);
    return ends;
  }
}

/** The first stretch is gone through beforehand as well, as one of many that are alike. */
function costs({ before, stretches }: Order, isCompact: boolean): readonly Cost[] {
  const carrier = new Carrier(isCompact);
  if (isCompact) carrier.carry(before);
  carrier.carry(stretches[0]!.said);
  return stretches.map(({ said }) => carrier.carry(said));
}

process.once("message", (order: Order) => {
  process.send!(Array.from({ length: order.runs }, (): Costs => [costs(order, false), costs(order, true)]));
});
