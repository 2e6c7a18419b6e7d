// The child process of `bun bench bus`. It encodes and decodes one node's recorded bus messages, in Redis's
// frame format and in slotmesh's compact format, and measures bytes and CPU time.
import { encodeMessage } from "../../src/cluster/bus/codec.ts";
import { Profiles } from "../../src/cluster/bus/compact/profiles.ts";
import { CompactReader } from "../../src/cluster/bus/compact/reader.ts";
import { CompactWriter } from "../../src/cluster/bus/compact/writer.ts";
import { FrameDecoder } from "../../src/cluster/bus/frames.ts";
import type { BusMessage } from "../../src/cluster/bus/message.ts";

export interface SentMessage {
  readonly link: number;
  readonly message: BusMessage;
  /**
   * True if the message must use Redis's format, because the link is new and the sender does not yet know
   * whether the peer supports the compact format.
   */
  readonly inRedisFormat: boolean;
}

/** The messages sent during one phase of the simulation. */
export interface Phase {
  readonly name: string;
  readonly messages: readonly SentMessage[];
}

export interface Cost {
  readonly bytes: number;
  readonly us: number;
}

export interface ReplayJob {
  /**
   * Messages that are replayed before the first phase and are not measured. The compact format keeps state
   * per link, and these messages initialise that state.
   */
  readonly before: readonly SentMessage[];
  readonly phases: readonly Phase[];
  readonly runs: number;
}

/** The cost of each phase in each format. */
export type Costs = readonly [redis: readonly Cost[], compact: readonly Cost[]];

interface LinkCodec {
  readonly writer: CompactWriter;
  readonly reader: FrameDecoder;
}

/**
 * Returns the CPU time of this process in microseconds. Unlike wall time, it excludes other processes' work.
 */
function processorUs(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Encodes and decodes messages in one format. Per-link codec state persists from one phase to the next. */
class Replayer {
  readonly #sentProfiles = new Profiles();
  readonly #receivedProfiles = new Profiles();
  readonly #links = new Map<number, LinkCodec>();
  #last: { readonly message: BusMessage; readonly frame: Uint8Array } | undefined;

  constructor(private readonly isCompact: boolean) {}

  replay(messages: readonly SentMessage[]): Cost {
    let bytes = 0;
    const startUs = processorUs();
    for (const one of messages) {
      const { writer, reader } = this.#codecFor(one.link);
      const frame = this.#write(one, writer);
      bytes += frame.length;
      reader.add(frame);
      const decoded = reader.next();
      if (decoded === undefined || "malformed" in decoded) throw new Error(`${decoded?.malformed}`);
    }
    return { bytes, us: processorUs() - startUs };
  }

  #write({ message, inRedisFormat }: SentMessage, writer: CompactWriter): Uint8Array {
    const frame = this.isCompact && !inRedisFormat ? writer.write(message) : undefined;
    return frame ?? this.#encode(message);
  }

  /** Encodes a message in Redis's format. Like the real bus, it encodes a broadcast only once. */
  #encode(message: BusMessage): Uint8Array {
    if (this.#last?.message !== message) this.#last = { message, frame: encodeMessage(message) };
    return this.#last.frame;
  }

  #codecFor(link: number): LinkCodec {
    const known = this.#links.get(link);
    if (known !== undefined) return known;
    const reader = new FrameDecoder();
    reader.compact = new CompactReader(this.#receivedProfiles);
    const codec = { writer: new CompactWriter(this.#sentProfiles), reader };
    this.#links.set(link, codec);
    return codec;
  }
}

/** Returns the cost of each phase. The first phase also runs once beforehand, to reach a steady state. */
function costs({ before, phases }: ReplayJob, isCompact: boolean): readonly Cost[] {
  const replayer = new Replayer(isCompact);
  if (isCompact) replayer.replay(before);
  replayer.replay(phases[0]!.messages);
  return phases.map(({ messages }) => replayer.replay(messages));
}

process.once("message", (job: ReplayJob) => {
  process.send!(Array.from({ length: job.runs }, (): Costs => [costs(job, false), costs(job, true)]));
});
