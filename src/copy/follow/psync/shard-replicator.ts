// Copies one shard of the source, and then applies its replication stream.
//
//   snapshot -> streaming <-> resuming (partial resync, after a failover with the promoted replica)
import { OperatorError } from "../../../client/errors.ts";
import { monotonicMs, pause } from "../../../io/clock.ts";
import type { StreamPosition } from "../../../log/aof-position.ts";
import type { CopiedShard } from "../../deployment.ts";
import type { SourceKey } from "../../model.ts";
import { LinkLost } from "../../source/link-input.ts";
import { MasterChanged, SourceMaster } from "../../source/source-master.ts";
import type { ReplicaLink } from "../../source/replica-link.ts";
import { overrideSink } from "../../sinks.ts";
import { ShardSnapshot } from "../../source/shard-snapshot.ts";
import type { FollowOptions } from "../model.ts";
import { Applier } from "./applier.ts";
import { recordExpiries } from "./expiry-times.ts";
import { readOffset, readTimeMs } from "./master-queries.ts";
import { OffsetTimes } from "./offset-times.ts";
import { type RepairParts, Repairs } from "./repairs.ts";
import { Resumption } from "./resumption.ts";
import { StreamParser } from "./stream-parser.ts";
import { Translator } from "./translator.ts";
import { VectorUpdateCheck } from "./vector-updates.ts";
import { resolveUnknown } from "./unknown-commands.ts";
import { asOperatorError } from "../../source/values.ts";

const SAMPLE_MS = 1000;
const POLL_MS = 5;
const RETRY_MS = 100;
/** A parsed command takes many times its size. A much smaller batch shows that the replicator has caught up. */
const BATCH_BYTES = 1 << 16;
const MAX_REST_MS = 500;
/** An idle source also sends PINGs and expirations, but they are applied within this time. */
const STALL_MS = 1000;

export interface ShardParts extends RepairParts, Pick<FollowOptions, "shift"> {}

/** The replica link, and the history that it reads. */
interface Stream {
  readonly link: ReplicaLink;
  readonly replId: string;
}

export class ShardReplicator {
  readonly snapshot: ShardSnapshot;
  readonly #translator: Translator;
  readonly #applier: Applier;
  readonly #repairs: Repairs;
  readonly #resumption: Resumption;
  readonly #vectorUpdates: VectorUpdateCheck;
  #master: SourceMaster;
  #times = new OffsetTimes(0);
  /** Undefined during the snapshot and while resuming. */
  #stream: Stream | undefined;
  /** The stream has been applied up to here, except for stale keys and libraries. */
  #position: StreamPosition = { replId: "", offset: 0 };
  /** The target has every write up to this offset. */
  #confirmedOffset = -1;
  /** The oldest sample of the master's offset that the target had not reached. */
  #awaited = { offset: -1, sinceMs: 0 };
  #isClosed = false;

  constructor(
    shard: CopiedShard,
    private readonly parts: ShardParts,
  ) {
    this.snapshot = new ShardSnapshot(shard, parts.decoder);
    this.#master = new SourceMaster(shard);
    this.#translator = new Translator(shard, parts.selection, parts.writer, parts.decoder, parts.shift);
    this.#applier = new Applier(parts);
    this.#repairs = new Repairs(parts, this.#applier.diverged);
    this.#resumption = new Resumption(shard);
    this.#vectorUpdates = new VectorUpdateCheck(shard, parts.sink);
  }

  get writes(): number {
    return this.#applier.writes;
  }

  /** See `Lag.isStalled`. */
  get isStalled(): boolean {
    const { offset, sinceMs } = this.#awaited;
    return (
      this.#stream === undefined || (offset > this.#confirmedOffset && monotonicMs() - sinceMs > STALL_MS)
    );
  }

  /** Passes the snapshot to the sink. */
  async copy(): Promise<void> {
    const { sink, selection, databases, expiries, libraries, overwritten } = this.parts;
    this.#times = new OffsetTimes(await readTimeMs(this.#master));
    await this.#resumption.learnNodes(this.#master);
    const wants = (key: SourceKey): boolean => {
      if (selection.includes(key.database, key.key)) databases.targetOf(key.database);
      return sink.wants(key);
    };
    const library = (code: Uint8Array): void => {
      libraries.add(this.#master, code);
      sink.library(code);
    };
    const { link, position } = await this.snapshot.read(
      overwritten.recordLarge(
        recordExpiries(overrideSink(this.#vectorUpdates.checking(sink), { wants, library }), expiries),
      ),
    );
    this.#attach(link, position);
  }

  /** Applies the stream after `copy`, until it fails or is closed. */
  follow(): Promise<never> {
    return Promise.race([this.#applyAndResume(), this.#sampleRegularly()]);
  }

  /** Returns the bytes of the stream that the target lacks. At least 1 while that number is unknown. */
  async behindBytes(): Promise<number> {
    const offset = await this.#sample();
    return offset === undefined ? 1 : Math.max(0, offset - this.#confirmedOffset);
  }

  async catchUp(): Promise<void> {
    for (;;) {
      const stream = this.#stream;
      const offset = (await this.#sample()) ?? Infinity;
      const isCurrent = (): boolean => offset < Infinity && stream === this.#stream;
      while (isCurrent() && this.#confirmedOffset < offset) await this.#pause(POLL_MS);
      // The second sample detects a migration that began meanwhile.
      if (isCurrent() && (await this.#sample()) !== undefined) return;
      await this.#pause(RETRY_MS);
    }
  }

  close(): void {
    this.#isClosed = true;
    this.snapshot.close();
    this.#resumption.close();
    this.#master.close();
    this.#stream?.link.close();
  }

  #attach(link: ReplicaLink, position: StreamPosition): void {
    if (this.#isClosed) link.close();
    this.#requireOpen();
    this.#stream = { link, replId: position.replId };
    this.#position = position;
    this.#awaited = { offset: -1, sinceMs: 0 }; // a promoted replica may never reach the old master's offset
  }

  async #applyAndResume(): Promise<never> {
    for (;;) {
      const { link, replId } = this.#stream!;
      const loss = await this.#applyStream(link).catch((error: unknown) => error);
      if (!(loss instanceof LinkLost) || this.#isClosed)
        throw asOperatorError(loss, `the stream of ${this.#master.shard.address}`);
      this.#stream = undefined;
      link.close();
      this.#master.close();
      this.#translator.rewind();
      const resumed = await this.#resumption.resume(this.#position, loss);
      this.#attach(resumed.link, resumed.position);
      this.#master = new SourceMaster(resumed.shard);
      if (resumed.position.replId === replId) continue;
      this.#applier.diverged.distrustRecopies();
      this.#times.forgetLater();
    }
  }

  async #applyStream(link: ReplicaLink): Promise<never> {
    const parser = new StreamParser(this.#position.offset);
    await this.parts.writer.flushed();
    for (let batchBytes = Infinity; ;) {
      const { replId, offset } = this.#position;
      const recopyMs = await this.#repairs.run(this.#master, this.#position);
      this.#confirmedOffset = offset;
      // Without a rest, a large and busy key would keep the source serializing it all the time.
      if (recopyMs > 0 && batchBytes < BATCH_BYTES / 2) await this.#pause(Math.min(recopyMs, MAX_REST_MS));
      const commands = (await link.readStream(BATCH_BYTES)).flatMap((chunk) => parser.feed(chunk));
      this.#vectorUpdates.checkCommands(commands);
      const translated = commands.flatMap((command) => this.#translator.translate(command) ?? []);
      const units = await resolveUnknown(translated, this.#master, this.#translator);
      this.#requireOpen();
      this.#repairs.note(units);
      await this.#applier.apply(units, this.#times.earliestAfter(offset));
      this.#position = { replId, offset: units.at(-1)?.endOffset ?? offset };
      batchBytes = this.#position.offset - offset;
    }
  }

  async #sampleRegularly(): Promise<never> {
    for (;;) {
      await this.#sample();
      for (let waitedMs = 0; waitedMs < SAMPLE_MS; waitedMs += RETRY_MS) await this.#pause(RETRY_MS);
    }
  }

  /** Checks the master's slots, and returns its offset. Returns undefined while there is no stream. */
  async #sample(): Promise<number | undefined> {
    const [stream, master] = [this.#stream, this.#master];
    if (stream === undefined) return undefined;
    try {
      const [timeMs, offset] = await Promise.all([
        readTimeMs(master),
        readOffset(master, stream.replId),
        master.checkSlots(),
      ]);
      if (stream !== this.#stream) return undefined;
      this.#times.add({ offset, timeMs });
      if (this.#awaited.offset <= this.#confirmedOffset) this.#awaited = { offset, sinceMs: monotonicMs() };
      return offset;
    } catch (error) {
      if (!(error instanceof LinkLost)) throw error;
      if (error instanceof MasterChanged) stream.link.close();
      return undefined;
    }
  }

  async #pause(ms: number): Promise<void> {
    await pause(ms);
    this.#requireOpen();
  }

  #requireOpen(): void {
    if (this.#isClosed) throw new OperatorError("the import was stopped");
  }
}
