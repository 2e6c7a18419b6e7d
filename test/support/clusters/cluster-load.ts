// A self-checking workload for a cluster. Each client owns a set of keys, writes increasing version numbers
// to them and reads them back. Because each key has a single writer, every reply is predictable.
//
//   const load = new ClusterLoad({ ports });
//   await load.start();               // writes every key once, then runs in the background
//   ...move slots...
//   const report = await load.stop(); // stops, and reads every key one last time
//   expect(report).toMatchObject({ errors: 0, lost: 0, stale: 0, wrong: 0 });
//
// A test that kills a node sets `nodesMayDie`. After the kill, the test calls `pause()`, then `readVersions`
// for each surviving node, then `verify(snapshots)` once the cluster has recovered, then `resume()`. An
// acknowledged write may be lost only if no surviving node had that write.
import { Client } from "../client.ts";
import { ABSENT, type LoadKey, makeKeys, INVALID, type Piece, piecesOf, shapeOf } from "../load/keys.ts";
import { Router } from "../load/router.ts";
import { tagsFor } from "../load/slots.ts";
import { type Report, LoadStats } from "../load/stats.ts";
import { pickSeed, Random } from "../random.ts";
import { repetitions } from "../repetitions.ts";

export type { Report } from "../load/stats.ts";

export interface LoadOptions {
  /** Ports of the seed nodes. Clients discover other nodes through redirections. */
  readonly ports: readonly number[];
  readonly clients?: number;
  readonly keysPerClient?: number;
  /**
   * Half of the keys are placed in these slots. The other keys, or all keys by default, are spread over all
   * slots.
   */
  readonly slots?: readonly number[];
  /** Requests per second for each client. 0 means unlimited. */
  readonly rate?: number;
  /** If true, lost connections and replies such as CLUSTERDOWN count as outages instead of errors. */
  readonly nodesMayDie?: boolean;
  readonly seed?: number;
}

/**
 * The version of each key on one node, in the order of `ClusterLoad.names`. A missing key has the version
 * ABSENT.
 */
export type KeyVersions = Int32Array;

const CLIENTS = 8;
const KEYS_PER_CLIENT = repetitions(64, 256);
const RATE = repetitions(100, 400);
/** Reply timeout, long enough for a busy machine. */
const REPLY_LIMIT_MS = 30_000;
const WATCH_MS = 1000;

export class ClusterLoad {
  readonly #stats = new LoadStats();
  readonly #clients: readonly LoadClient[];
  readonly #keys: readonly LoadKey[];
  #running: Promise<unknown> = Promise.resolve();
  #watch: ReturnType<typeof setInterval> | undefined;

  constructor(options: LoadOptions) {
    const tags = tagsFor(options.slots ?? []);
    const seed = options.seed ?? pickSeed();
    const settings = { rate: RATE, nodesMayDie: false, ...options };
    const keysPerClient = options.keysPerClient ?? KEYS_PER_CLIENT;
    this.#clients = Array.from({ length: options.clients ?? CLIENTS }, (_, i) => {
      const keys = makeKeys(i, keysPerClient, tags);
      return new LoadClient(keys, new Router(settings, this.#stats), this.#stats, settings.rate, seed + i);
    });
    this.#keys = this.#clients.flatMap(({ keys }) => keys);
  }

  /** Names of all keys that the workload writes. */
  get names(): readonly string[] {
    return this.#keys.flatMap(piecesOf).map(({ name }) => name);
  }

  /** Writes every key once, then starts the clients. */
  async start(): Promise<void> {
    this.#watch = setInterval(() => this.#abortOverdue(REPLY_LIMIT_MS), WATCH_MS);
    await Promise.all(this.#clients.map((client) => client.writeAll()));
    this.#stats.resetCounters();
    this.resume();
  }

  /**
   * Resets the request counters and latencies. Errors and findings (lost, stale or wrong values) stay in the
   * report.
   */
  resetCounters(): void {
    this.#stats.resetCounters();
  }

  /** The statistics so far. */
  get report(): Report {
    return this.#stats.report();
  }

  /** Stops the workload, verifies every key and returns the final report. */
  async stop(): Promise<Report> {
    await this.pause();
    const report = this.#stats.report();
    await this.verify();
    this.close();
    const { errors, errorTexts, lost, stale, wrong, findings } = this.#stats.report();
    return { ...report, errors, errorTexts, lost, stale, wrong, findings };
  }

  /** Stops the workload immediately, without verifying the keys. */
  close(): void {
    clearInterval(this.#watch);
    for (const client of this.#clients) client.close();
  }

  /**
   * Stops sending requests and waits for those in flight. Aborts a request that has no reply after `limitMs`.
   */
  async pause(limitMs = REPLY_LIMIT_MS): Promise<void> {
    for (const client of this.#clients) client.pause();
    const watch = setInterval(() => this.#abortOverdue(limitMs), limitMs / 10);
    await this.#running;
    clearInterval(watch);
  }

  #abortOverdue(limitMs: number): void {
    for (const { router } of this.#clients) router.abortOverdue(limitMs);
  }

  resume(): void {
    this.#running = Promise.all(this.#clients.map((client) => client.run()));
  }

  /**
   * Reads the version of every key from the standalone server on `port`. The caller starts that server from a
   * cluster node's RDB file.
   */
  async readVersions(port: number): Promise<KeyVersions> {
    const client = await Client.open(port);
    try {
      const pieces = this.#keys.flatMap(piecesOf);
      const replies = await client.pipeline(pieces.map(({ read }) => read));
      return Int32Array.from(pieces, (piece, i) => {
        const reply = replies[i]?.value;
        const version = reply === undefined ? ABSENT : piece.version(reply);
        if (version === INVALID) this.#stats.addFinding("wrong", `${piece.name} at port ${port}`);
        return version;
      });
    } finally {
      client.close();
    }
  }

  /**
   * Reads every key through the cluster while the workload is paused. A key counts as lost if it is missing
   * or older than its required version. Without `snapshots`, the required version is the last acknowledged
   * version. With `snapshots`, it is the newest version on any surviving node.
   * @param snapshots the versions on each surviving node, read after another node died
   * @returns the number of keys whose last acknowledged write had not reached any surviving node
   */
  async verify(snapshots?: readonly KeyVersions[]): Promise<number> {
    let first = 0;
    const unreplicated = await Promise.all(
      this.#clients.map((client) => {
        const from = first;
        first += client.pieceCount;
        const own = snapshots?.map((nodeVersions) => nodeVersions.subarray(from, from + client.pieceCount));
        return client.verify(own);
      }),
    );
    return unreplicated.reduce((sum, count) => sum + count, 0);
  }
}

class LoadClient {
  readonly #random: Random;
  readonly pieceCount: number;
  #isPaused = true;
  #nextAtMs = 0;

  constructor(
    readonly keys: readonly LoadKey[],
    readonly router: Router,
    private readonly stats: LoadStats,
    private readonly rate: number,
    seed: number,
  ) {
    this.#random = new Random(seed);
    this.pieceCount = keys.flatMap(piecesOf).length;
  }

  pause(): void {
    this.#isPaused = true;
    this.router.isGivingUp = true;
  }

  close(): void {
    this.pause();
    this.router.close();
  }

  async writeAll(): Promise<void> {
    for (const key of this.keys) {
      const words = shapeOf(key).begin?.(key.name);
      if (words !== undefined) await this.router.request(key.slot, words, true);
    }
    for (const key of this.keys) await this.#write(key);
  }

  /** Loops until paused: writes a random key, reads it back, then reads another random key. */
  async run(): Promise<void> {
    this.#isPaused = false;
    this.router.isGivingUp = false;
    this.#nextAtMs = performance.now();
    while (!this.#isPaused) {
      const key = this.#random.pick(this.keys);
      await this.#write(key);
      await this.#pace();
      await this.#read(key);
      await this.#pace();
      await this.#read(this.#random.pick(this.keys));
      await this.#pace();
    }
  }

  async verify(snapshots: readonly KeyVersions[] | undefined): Promise<number> {
    this.router.isGivingUp = false;
    let unreplicated = 0;
    let at = 0;
    for (const key of this.keys) {
      let [oldest, newest] = [Infinity, 0];
      for (const piece of piecesOf(key)) {
        const nodeVersions = snapshots?.map((versions) => versions[at] ?? ABSENT);
        at++;
        const required = nodeVersions === undefined ? key.acked : Math.max(...nodeVersions);
        const version = await this.#versionOf(key.slot, piece);
        if (version === undefined) continue;
        if (version === INVALID || version > key.attempted) this.#checkVersion(key, version);
        else if (version < required)
          this.stats.addFinding(
            "lost",
            `${piece.name} is at version ${version}, expected at least ${required}`,
          );
        else if (version < key.acked) unreplicated++;
        [oldest, newest] = [Math.min(oldest, version), Math.max(newest, version)];
      }
      key.acked = newest;
      key.attempted = newest;
      // One `LoadKey` may stand for several Redis keys (pieces) that are written together. If only some
      // pieces lost a write, write again so that all pieces have the same version.
      if (oldest < newest) await this.#write(key);
    }
    return unreplicated;
  }

  /** Sleeps until this client's next request is due. A client that has fallen behind does not catch up. */
  async #pace(): Promise<void> {
    if (this.rate === 0) return;
    const nowMs = performance.now();
    this.#nextAtMs = Math.max(this.#nextAtMs + 1000 / this.rate, nowMs);
    if (this.#nextAtMs > nowMs) await Bun.sleep(this.#nextAtMs - nowMs);
  }

  async #write(key: LoadKey): Promise<void> {
    // If the outcome of the previous write is unknown, read the key to learn whether that write was applied.
    if (key.attempted > key.acked) await this.#read(key);
    if (this.#shouldSkipWrite(key)) return;
    const { write, isIdempotent, trim } = shapeOf(key);
    const version = key.acked + 1;
    key.attempted = version;
    const outcome = await this.router.request(key.slot, write(key.name, version), isIdempotent);
    this.stats.writes++;
    if (outcome.type !== "reply") return;
    key.acked = version;
    const words = trim?.(key.name, version);
    if (words === undefined) return;
    await this.router.request(key.slot, words, true);
    this.stats.writes++;
  }

  /** True if the workload is paused and the outcome of the key's previous write is still unknown. */
  #shouldSkipWrite(key: LoadKey): boolean {
    return key.attempted > key.acked && this.#isPaused;
  }

  async #read(key: LoadKey): Promise<void> {
    const version = await this.#version(key);
    if (version !== undefined) this.#checkVersion(key, version);
  }

  /** Reads a key's version. Returns undefined if the request failed. */
  async #version(key: LoadKey): Promise<number | undefined> {
    const { read, version } = shapeOf(key);
    return this.#versionOf(key.slot, {
      read: read(key.name),
      version: (reply) => version(key.name, reply),
    });
  }

  async #versionOf(slot: number, { read, version }: Omit<Piece, "name">): Promise<number | undefined> {
    const outcome = await this.router.request(slot, read, true);
    this.stats.reads++;
    return outcome.type === "reply" ? version(outcome.reply) : undefined;
  }

  #checkVersion(key: LoadKey, version: number): void {
    const { name, acked, attempted } = key;
    if (version === INVALID) this.stats.addFinding("wrong", `${name} has a value that was never written`);
    else if (version === ABSENT && acked > 0)
      this.stats.addFinding("lost", `${name} is missing, expected version ${acked}`);
    else if (version < acked)
      this.stats.addFinding("stale", `${name} is at version ${version}, expected ${acked}`);
    else if (version > attempted)
      this.stats.addFinding(
        "wrong",
        `${name} is at version ${version}, but the last version sent is ${attempted}`,
      );
    else {
      key.acked = version;
      // A write that is not visible now will never be applied, because the connection that carried it is
      // closed.
      key.attempted = version;
    }
  }
}
