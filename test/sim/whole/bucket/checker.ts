// Checks a random run with a bucket while it happens. Two or three rival servers share the bucket, under the
// faults of faults.ts. The checker reads each object when it is stored, without the product's decoders:
//
// - The bucket's history only grows, consists of whole transactions, and is a prefix of its writer's history.
//   Each snapshot agrees with the log.
// - A fresh machine restores exactly that history, after each takeover and at the end.
// - The history has every write that WAITBUCKET has confirmed, and every write that was acknowledged with held
//   replies or before a shutdown or handover.
// - A restart in an intact directory loses no acknowledged write that the AOF's policy has kept, or it reports a
//   divergence. A start that reports a divergence changes nothing.
// - A server never acknowledges a write that it has run after another server's fence.
// - A server that is cut off for longer than its lease buffers no further writes of clients. Keys still expire.
// - Retention keeps every fence, and what the newest state and each retained second need. The store's clock
//   allows an error of one second.
// - A start fails only because of a fault or a divergence. Within 20 s after the last fault, a server accepts
//   writes and has no lag.
import { LEASE_KEY } from "../../../../src/bucket/layout.ts";
import { journalOf } from "../../../../src/io/journal.ts";
import { NEWER_THAN } from "../../../../src/rdb/writer.ts";
import type { SimulatedBucket } from "../../io/bucket.ts";
import type { Process } from "../../io/scheduler.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Counts } from "../chaos/run.ts";
import { BucketServer } from "./bucket-server.ts";
import {
  BucketHistory,
  HISTORY_KEY,
  historyInMemory,
  historyOnDisk,
  isWhole,
  requirePrefix,
} from "./history.ts";
import type { Profile } from "./profile.ts";

const BUCKET_FAULT = /503 SlowDown|connection reset|timed out|keeps refusing|which does not exist/;
const DISK_FAULT = /no space left|cannot write a snapshot/i;
const LOST_LEASE = /another server has taken over/;
/** The first of the machines that only restore a copy of the bucket. */
const FIRST_READER = 10;

/** One process, from its start to its exit. */
export interface Run {
  readonly server: BucketServer;
  readonly process: Process;
  /** The history in the directory before the start. */
  readonly found: string;
  readonly foundJournal: boolean;
  /** The history in memory at the exit. */
  final?: string;
  /** The end of the last write that a client saw acknowledged. */
  acknowledgedLength: number;
  /** False if the directory may lack an acknowledged write: see `excuseDirectory`. */
  isOnDisk: boolean;
  /** The index of this run's fence in the log, and the bucket's history at that time. */
  fence?: { readonly index: number; readonly history: string };
  /** The length of the history in memory when a later writer appended its fence. */
  replacedAtLength?: number;
  hasServed: boolean;
  hasShutDown: boolean;
  /** True if the process has ended with records, such as expirations, or a snapshot that the bucket had not confirmed. */
  wasAhead: boolean;
}

export class Checker {
  readonly history: BucketHistory;
  readonly #runs = new Map<Process, Run>();
  /** The runs that have used each machine's current directory. */
  readonly #directories = new Map<BucketServer, Run[]>();
  readonly #restores: Promise<void>[] = [];
  #lastServer: BucketServer | undefined;

  constructor(
    private readonly sim: Simulation,
    private readonly bucket: SimulatedBucket,
    private readonly profile: Profile,
    private readonly counts: Counts,
  ) {
    this.history = new BucketHistory(bucket);
    bucket.onPut = (key, bytes, sender) => this.#onPut(key, bytes, this.#runs.get(sender)!);
    bucket.onDelete = () => {
      this.count("deletions");
      this.history.requireRetained(profile.retentionMs, sim.nowMs);
    };
  }

  count(name: string): void {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  watch(server: BucketServer): void {
    // The node would take an exception for its own.
    const guarded = (check: () => void): void => {
      try {
        check();
      } catch (error) {
        this.sim.fail(error);
      }
    };
    this.#directories.set(server, []);
    server.onSetUp = () => this.#onSetUp(server);
    server.onReady = () => guarded(() => this.#onReady(this.runOf(server)));
    server.onShutdown = (isTakeover) => guarded(() => this.#onShutdown(server, isTakeover));
    server.exitListeners.add(() => guarded(() => this.#onExit(this.runOf(server))));
  }

  runOf(server: BucketServer): Run {
    return this.#runs.get(server.process!)!;
  }

  /** Call before a fault after which the AOF may lack the acknowledged writes of the current or the last process. */
  excuseDirectory(server: BucketServer): void {
    for (const run of this.#directories.get(server)!) run.isOnDisk = false;
  }

  deleteDirectory(server: BucketServer): void {
    this.excuseDirectory(server);
    this.#directories.set(server, server.isRunning ? [this.runOf(server)] : []);
    server.deleteDirectory();
  }

  /** Call when a client receives the reply to a write whose tokens end at `length` in the history. */
  onAcknowledged(run: Run, tokens: string, length: number): void {
    const { name } = run.server;
    this.count("acknowledgedWrites");
    run.acknowledgedLength = Math.max(run.acknowledgedLength, length);
    if (!memoryOf(run).endsWith(tokens, length)) throw new Error(`${name} has misplaced ${tokens}`);
    if (length > (run.replacedAtLength ?? Infinity))
      throw new Error(`${name} has run and acknowledged ${tokens} after another server had taken over`);
    if (this.profile.holdsReplies || run.hasShutDown)
      this.requireShipped(run, length, `${name} has acknowledged ${tokens} too early`);
  }

  /** Requires that the bucket has the first `length` bytes of the run's history. */
  requireShipped(run: Run, length: number, problem: string): void {
    requirePrefix(memoryOf(run).slice(0, length), this.history.text, problem);
  }

  /** Restores the bucket as it is now on a fresh machine, in the background. */
  checkRestore(): void {
    this.#restores.push(this.sim.spawn(this.#restore(FIRST_READER + this.#restores.length)));
  }

  async untilRestored(): Promise<void> {
    await Promise.all(this.#restores);
  }

  async #restore(number: number): Promise<void> {
    const [copy, expected] = [this.bucket.clone(), this.history.text];
    const lease = JSON.parse(Buffer.from(copy.objects.get(LEASE_KEY)!.bytes).toString()) as object;
    copy.write(LEASE_KEY, Buffer.from(JSON.stringify({ ...lease, isReleased: true, successor: undefined })));
    const reader = new BucketServer(this.sim, number, copy).start();
    await this.sim.until("the restore has ended", () => reader.isServing || !reader.isRunning);
    if (!reader.isServing) throw new Error(`a fresh machine cannot restore: ${reader.startError}`);
    const restored = ((await reader.must("GET", HISTORY_KEY)) as string | null) ?? "";
    requirePrefix(expected, restored, "a restore lacks writes");
    requirePrefix(restored, expected, "a restore has additional writes");
    const units = Number(await reader.must("GET", "units"));
    if (units !== restored.split("[end:").length - 1) throw new Error(`a restore has counted ${units} units`);
    const keys = (await reader.must("KEYS", "session:*")) as string[];
    const expiries = await reader.connect().mustAll(keys.map((key) => ["PTTL", key]));
    if (expiries.includes(-1)) throw new Error("a restored key has lost its expiry");
    reader.kill();
    this.count("freshRestores");
  }

  #onSetUp(server: BucketServer): void {
    const state = {
      acknowledgedLength: 0,
      isOnDisk: true,
      hasServed: false,
      hasShutDown: false,
      wasAhead: false,
    };
    const paths = server.volume.list();
    const foundJournal = paths.some((path) => paths.includes(journalOf(path)));
    const run = { server, process: server.process!, found: historyOnDisk(server), foundJournal, ...state };
    this.#runs.set(run.process, run);
    this.#directories.get(server)!.push(run);
    this.count("starts");
  }

  #onPut(key: string, bytes: Uint8Array, run: Run): void {
    const { history, sim } = this;
    const entry = history.add(key, bytes, sim.nowMs);
    if (key !== LEASE_KEY)
      sim.note(`* ${run.server.name} has stored ${key.slice(0, 40)} ${entry?.kind ?? ""}`);
    if (entry === undefined) return;
    this.count(`${entry.kind}Entries`);
    if (entry.kind !== "fence")
      return requirePrefix(history.text, memoryOf(run), `${key} is not a prefix of its writer's history`);
    for (const other of this.#runs.values())
      if (other.fence !== undefined) other.replacedAtLength ??= other.hasServed ? memoryOf(other).length : 0;
    run.fence = { index: history.entries.length - 1, history: history.text };
  }

  #onReady(run: Run): void {
    const { server, fence } = run;
    const loaded = historyInMemory(server);
    run.hasServed = true;
    if (fence === undefined) throw new Error(`${server.name} serves without a fence at the end of the log`);
    requirePrefix(fence.history, loaded, `${server.name} has started without writes that the bucket had`);
    requirePrefix(loaded, this.history.text, `${server.name} serves writes that the bucket lacks`);
    for (const earlier of this.#directories.get(server)!) {
      const acknowledged = earlier.final?.slice(0, earlier.acknowledgedLength) ?? "";
      if (earlier.isOnDisk)
        requirePrefix(acknowledged, loaded, `${server.name} has lost an acknowledged write in a restart`);
    }
    this.#directories.set(server, [run]);
    if (loaded.length > fence.history.length) this.count("shippedTails");
    if (this.#lastServer !== undefined && this.#lastServer !== server) {
      this.count("takeovers");
      // A server with an empty directory has just made that restore itself.
      if (run.found !== "") this.sim.driver.post(() => this.checkRestore());
    }
    this.#lastServer = server;
  }

  #onShutdown(server: BucketServer, isTakeover: boolean): void {
    this.count(isTakeover ? "requestedTakeovers" : "shutdowns");
    const run = this.runOf(server);
    run.hasShutDown = true;
    this.requireShipped(run, run.acknowledgedLength, `${server.name} has stopped before it had shipped`);
  }

  #onExit(run: Run): void {
    const { server } = run;
    run.final = historyInMemory(server);
    run.wasAhead = server.field("bucket_unshipped_bytes") !== 0 || server.field("bucket_lag_ms") !== 0;
    if (server.startError !== undefined) this.#onStartError(run, server.startError);
  }

  #onStartError(run: Run, text: string): void {
    const { server } = run;
    if (text.includes("have diverged")) return this.#onDiverged(run);
    if (
      !BUCKET_FAULT.test(text) &&
      !LOST_LEASE.test(text) &&
      !(server.mayFailOnDisk && DISK_FAULT.test(text))
    )
      throw new Error(`${server.name} has refused to start: ${text}`);
    this.count("failedStarts");
  }

  /** True if a crash or a full disk may have kept the run from recording that the bucket has its snapshot. */
  #mayLackMark({ fence, process, server }: Run): boolean {
    const { entries } = this.history;
    const kinds = entries
      .filter(({ writer }) => writer === entries[fence!.index]!.writer)
      .map(({ kind }) => kind);
    return (
      (process.wasKilledInCall && kinds.at(-1) === "reset") ||
      (server.mayFailOnDisk && kinds.includes("reset"))
    );
  }

  /**
   * A start may report a divergence if another server has written since the directory's first fence, and the directory
   * has a write, another record or a snapshot after a gap that the bucket had not confirmed. Without another writer,
   * it may do so only if a full disk has kept the server from recording that confirmation, or if the server has
   * saved an RDB file while it had no AOF. Nothing relates that file to the log.
   */
  #onDiverged(run: Run): void {
    const { server } = run;
    const { entries, text } = this.history;
    const found = historyOnDisk(server);
    // After a power failure, the start first completes the AOF from the journal of `appendfsync always`.
    const isKept = run.foundJournal
      ? run.found.split("]").every((token) => found.includes(token))
      : found === run.found;
    if (run.fence !== undefined || !isKept)
      throw new Error(`${server.name} has changed data although it has reported a divergence`);
    const earlier = this.#directories.get(server)!.filter(({ fence }) => fence !== undefined);
    const lastServing = earlier.findLast(({ hasServed }) => hasServed);
    if (lastServing?.hasShutDown === false && wouldLoadRdb(server)) return this.count("unmarkedRdbFiles");
    const ownWriters = new Set(earlier.map(({ fence }) => entries[fence!.index]!.writer));
    const later = entries.slice(earlier[0]?.fence!.index ?? entries.length);
    // Without a mark after its snapshot, a start cannot determine whether the directory has its writer's later entries.
    const hasUnmarkedWrites =
      server.mayFailOnDisk &&
      server.startError!.includes("while it uploaded the directory") &&
      later.some(({ kind }, i) => kind === "writes" && later[i - 1]?.kind === "reset");
    if (!hasUnmarkedWrites && !later.some(({ kind, writer }) => kind !== "fence" && !ownWriters.has(writer)))
      throw new Error(`${server.name} reports a divergence, but no other server has written`);
    const hasOwnWrites = !text.startsWith(found);
    if (!hasOwnWrites && !earlier.some((each) => each.wasAhead || this.#mayLackMark(each)))
      throw new Error(`${server.name} reports a divergence, but the bucket has all of its data`);
    const isTrue = hasOwnWrites && !found.startsWith(text) && isWhole(found);
    this.count(`${isTrue ? "divergences" : "cautiousDivergences"}${this.profile.holdsReplies ? "Held" : ""}`);
  }
}

/** True if the start has refused an RDB file that was saved while the AOF was deleted or stopped. */
function wouldLoadRdb({ directory, startError, volume }: BucketServer): boolean {
  const rdb = volume.read(`${directory}/dump.rdb`);
  if (rdb === undefined) return false;
  const manifest = volume.read(`${directory}/appendonlydir/appendonly.aof.manifest`)?.toString() ?? "";
  const base = /^file (\S+) seq \d+ type b/m.exec(manifest)?.[1];
  const hasBase = base !== undefined && volume.read(`${directory}/appendonlydir/${base}`) !== undefined;
  if (!hasBase) return startError!.includes("does not come from this bucket");
  return rdb.includes(NEWER_THAN) && startError!.includes("has saved an RDB file");
}

const memoryOf = ({ final, server }: Run): string => final ?? historyInMemory(server);
