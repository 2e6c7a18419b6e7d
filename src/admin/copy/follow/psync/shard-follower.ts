// Copies one shard of the source, and then applies its replication stream.
//
//   snapshot -> streaming <-> resuming (partial resync, after a failover with the promoted replica)
import { monotonicMs, pause } from "../../../../io/clock.ts";
import { bytesOf } from "../../../../resp/byte-text.ts";
import { ignoreNodeFailure } from "../../../live-cluster.ts";
import { OperatorError } from "../../../operator-error.ts";
import type { Shard } from "../../deployment.ts";
import type { KeySink, SourceKey } from "../../model.ts";
import { LinkLost } from "../../source/link-input.ts";
import { MasterChanged, MasterLink } from "../../source/master-link.ts";
import type { ReplicaLink, StreamPosition } from "../../source/replica-link.ts";
import { overrideSink, ShardSnapshot } from "../../source/shard-snapshot.ts";
import { Applier } from "./applier.ts";
import type { Change, Unit } from "./changes.ts";
import { recordExpiries } from "./expiry-times.ts";
import { GroupCounters } from "./group-counters.ts";
import type { LibraryFollower } from "./libraries.ts";
import { readOffset, readTimeMs } from "./master-queries.ts";
import { OffsetTimes } from "./offset-times.ts";
import { Recopier, type RecopyParts } from "./recopy.ts";
import { Resumption } from "./resumption.ts";
import { StreamParser } from "./stream-parser.ts";
import { commandText, Translator, viewsOf } from "./translator.ts";

const SAMPLE_MS = 1000;
const POLL_MS = 5;
const RETRY_MS = 100;
/** A smaller batch shows that the follower has caught up. */
const SMALL_BATCH_BYTES = 1 << 16;
const MAX_REST_MS = 500;

export interface ShardParts extends RecopyParts {
  readonly sink: KeySink;
  readonly libraries: LibraryFollower;
}

/** The replica link, and the history that it reads. */
interface Stream {
  readonly link: ReplicaLink;
  readonly replId: string;
}

export class ShardFollower {
  readonly snapshot: ShardSnapshot;
  readonly #translator: Translator;
  readonly #applier: Applier;
  readonly #recopier: Recopier;
  readonly #groups: GroupCounters;
  readonly #resumption: Resumption;
  #master: MasterLink;
  #times = new OffsetTimes(0);
  /** Undefined during the snapshot and while resuming. */
  #stream: Stream | undefined;
  /** The stream has been applied up to here, except for stale keys and libraries. */
  #position: StreamPosition = { replId: "", offset: 0 };
  /** The target has every write up to this offset. */
  #confirmedOffset = -1;
  #hasStaleLibraries = false;
  #isClosed = false;

  constructor(
    shard: Shard,
    private readonly parts: ShardParts,
  ) {
    this.snapshot = new ShardSnapshot(shard, parts.decoder);
    this.#master = new MasterLink(shard);
    this.#translator = new Translator(shard, parts.selection, parts.writer.isCluster);
    this.#applier = new Applier(parts);
    this.#recopier = new Recopier(parts);
    this.#groups = new GroupCounters(parts.writer, parts.databases);
    this.#resumption = new Resumption(shard);
  }

  get writes(): number {
    return this.#applier.writes;
  }

  /** Passes the snapshot to the sink. */
  async copy(): Promise<void> {
    const { sink, selection, databases, expiries, libraries } = this.parts;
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
      recordExpiries(overrideSink(sink, { wants, library }), expiries),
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
  }

  async #applyAndResume(): Promise<never> {
    for (;;) {
      const { link, replId } = this.#stream!;
      const loss = await this.#applyStream(link).catch((error: unknown) => error);
      if (!(loss instanceof LinkLost) || this.#isClosed) throw loss;
      this.#stream = undefined;
      link.close();
      this.#master.close();
      this.#translator.rewind();
      const resumed = await this.#resumption.resume(this.#position, loss);
      this.#attach(resumed.link, resumed.position);
      this.#master = new MasterLink(resumed.shard);
      if (resumed.position.replId === replId) continue;
      this.#applier.diverged.distrustRecopies();
      this.#times.forgetLater();
    }
  }

  async #applyStream(link: ReplicaLink): Promise<never> {
    const parser = new StreamParser(this.#position.offset);
    await this.parts.writer.flushed();
    for (let batchBytes = Infinity; ;) {
      const repairMs = await this.#repair();
      // Without a rest, a large and busy key would keep the source serializing it all the time.
      if (repairMs > 0 && batchBytes < SMALL_BATCH_BYTES) await this.#pause(Math.min(repairMs, MAX_REST_MS));
      const commands = (await link.readStream()).flatMap((chunk) => parser.feed(chunk));
      const { replId, offset } = this.#position;
      const units = commands.flatMap((command) => this.#translator.translate(command) ?? []);
      const endOffset = units.at(-1)?.endOffset ?? offset;
      await this.#apply(units, offset);
      this.#position = { replId, offset: endOffset };
      batchBytes = endOffset - offset;
    }
  }

  async #apply(units: Unit[], startOffset: number): Promise<void> {
    for (const [i, { changes, endOffset }] of units.entries()) {
      for (const change of changes) {
        if (change.type === "libraries") this.#hasStaleLibraries = true;
        if (change.type === "replay" && change.effect === "claim")
          this.#groups.markStale({ database: change.database, key: change.outputs[0]! });
      }
      if (changes.some(({ type }) => type === "unknown"))
        units[i] = { changes: await Promise.all(changes.map((change) => this.#resolve(change))), endOffset };
    }
    this.#requireOpen();
    await this.#applier.apply(units, this.#times.earliestAfter(startOffset));
  }

  /**
   * Asks the source for the keys of an unknown command. A failure ends the import, because the translator has
   * already passed the command and cannot resume before it.
   */
  async #resolve(change: Change): Promise<Change> {
    if (change.type !== "unknown") return change;
    const { database, args } = change;
    const keys = await this.#master.ask("COMMAND", "GETKEYS", ...viewsOf(args)).catch(ignoreNodeFailure);
    if (!Array.isArray(keys) || keys.length === 0)
      throw new OperatorError(
        `${this.#master.shard.address} ran ${commandText(args, 2)}, which slotmesh does not know, and COMMAND GETKEYS there names no keys to copy instead. Avoid that command, then run the import again.`,
      );
    return {
      type: "recopy",
      keys: this.#translator.selectWritten(
        database,
        keys.map((key) => bytesOf(String(key))),
      ),
    };
  }

  /** Recopies what is stale, which confirms the position. Returns the duration of the recopy. */
  async #repair(): Promise<number> {
    const { diverged } = this.#applier;
    const { replId, offset } = this.#position;
    const [startedAtMs, isNeeded] = [monotonicMs(), diverged.hasStale];
    if (isNeeded) await this.#recopier.recopy(diverged, this.#master, replId);
    await this.#groups.update(this.#master);
    if (this.#hasStaleLibraries) await this.parts.libraries.update(this.#master);
    this.#hasStaleLibraries = false;
    diverged.advance(offset);
    this.#confirmedOffset = offset;
    return isNeeded ? monotonicMs() - startedAtMs : 0;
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
