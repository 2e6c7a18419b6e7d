// A cache in database 0 that keeps every master at `maxmemory`. A read returns the written value or nothing, and
// no write gets OOM. The pinned database has the least recently used keys of all, and must keep them.
import { pinnedSlotOf } from "../../../../src/engine/pinned-slots.ts";
import { eventually } from "../../eventually.ts";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import { parseInfo } from "../../info.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import type { Period } from "../period.ts";
import { RoutedClient } from "../routed-client.ts";
import {
  type Interval,
  PINNED_DATABASE,
  type PortableContext,
  type PortableKind,
  type Workload,
  type WorkloadContext,
  type WorkloadKind,
} from "../workload.ts";

/**
 * The other workloads of database 0 lose nothing: their keys have no TTL, or live so briefly that a large sample
 * always has an older entry of the cache.
 */
export const CACHE_DIRECTIVES = {
  maxmemory: "24mb",
  "maxmemory-policy": "volatile-lru",
  "maxmemory-samples": 64,
  "maxmemory-exempt-databases": PINNED_DATABASE,
};

const PREFIX = "app:cache:";
const PADDING_BYTES = 30_000;
/** These entries nearly fill the three masters. */
const INITIAL_ENTRIES = 1800;
const BATCH_ENTRIES = 100;
/** Reads cover this many of the latest entries, which is more than fit. */
const READ_ENTRIES = 3000;
/** No key expires during a run. */
const TTL_SECONDS = 30 * 86_400;
/**
 * A value starts with its key. SETRANGE makes it large without much traffic. The two run in one script, because LRU can
 * evict any key of the current second between two requests.
 */
const WRITE = `redis.call('SET', KEYS[1], KEYS[1], 'EX', ${TTL_SECONDS}) redis.call('SETRANGE', KEYS[1], ${PADDING_BYTES}, '.')`;
const IDLE_KEYS = Array.from({ length: 50 }, (_, i) => `idle:${i}`);

/** The cache's client. By itself, it expects a server that evicts nothing. */
class CacheTraffic implements Workload<Interval> {
  readonly counts = { hits: 0, misses: 0 };
  readonly #client: RoutedClient;
  /** The keys of the latest acknowledged entries. */
  keys: string[] = [];
  #nextEntry = 0;

  constructor(private readonly context: PortableContext) {
    const { entries, access, database, scope } = context;
    this.#client = new RoutedClient(entries, access).inDatabase(database);
    scope.defer(() => this.#client.close());
  }

  adopt(earlier: CacheTraffic): void {
    [this.keys, this.#nextEntry] = [earlier.keys, earlier.#nextEntry];
  }

  /** A read needs an entry. */
  async begin(): Promise<void> {
    await this.#write();
  }

  async step(): Promise<boolean> {
    const [isWritten, isRead] = await Promise.all([this.#write(), this.#read()]);
    return isWritten && isRead;
  }

  async writeBatch(): Promise<void> {
    await Promise.all(Array.from({ length: BATCH_ENTRIES }, () => this.#write()));
  }

  async #write(): Promise<boolean> {
    const key = `${PREFIX}${this.#nextEntry++}`;
    const isWritten = (await this.#client.send("EVAL", WRITE, 1, key)).kind === "acknowledged";
    if (isWritten) this.keys.push(key);
    return isWritten;
  }

  async #read(): Promise<boolean> {
    const key = this.context.random.pick(this.keys);
    const outcome = await this.#client.send("GETRANGE", key, 0, key.length - 1);
    if (outcome.kind !== "acknowledged") return false;
    const { reply } = outcome;
    if (reply !== key && reply !== "") throw new Error(`${key} starts with ${JSON.stringify(reply)}`);
    this.counts[reply === key ? "hits" : "misses"]++;
    return true;
  }

  async verify(): Promise<void> {
    const ttls = await Promise.all(this.keys.map((key) => this.context.admin.must<number>("TTL", key)));
    assertNone(this.keys.flatMap((key, i) => (ttls[i]! > 0 ? [] : `${key} has the TTL ${ttls[i]}`)));
  }
}

class CacheWorkload implements Workload {
  readonly #traffic: CacheTraffic;
  readonly #pinned: RoutedClient;
  #evictionsBefore = 0;
  #evictions = 0;

  constructor(private readonly context: WorkloadContext) {
    const { group, entries, admin, scope } = context;
    this.#traffic = new CacheTraffic({
      ...context,
      entries: entries.map(({ host }) => ({ host, port: group.proxyPort })),
    });
    this.#pinned = admin.inDatabase(PINNED_DATABASE);
    scope.defer(() => this.#pinned.close());
  }

  get counts(): Workload["counts"] {
    return { ...this.#traffic.counts, "evictions beside the pinned database": this.#evictions };
  }

  async fill(): Promise<void> {
    const writeIdleKeys = () =>
      Promise.all(IDLE_KEYS.map((key) => this.#pinned.must("SET", key, "", "EX", TTL_SECONDS)));
    await eventually(writeIdleKeys, SETTLE_MS, "the idle keys are stored");
    const isFilled = async (): Promise<boolean> => {
      await this.#traffic.writeBatch();
      return this.#traffic.keys.length >= INITIAL_ENTRIES;
    };
    await eventually(isFilled, SETTLE_MS, "the cache is filled");
  }

  async begin(period: Period): Promise<void> {
    this.#evictionsBefore = await this.#readEvictions(period);
    // A new master can have free memory, which the steps alone would need minutes to fill.
    for (let written = 0; written < INITIAL_ENTRIES; written += BATCH_ENTRIES) {
      await this.#traffic.writeBatch();
      if ((await this.#readEvictions(period)) > this.#evictionsBefore) return;
    }
  }

  step(): Promise<boolean> {
    return this.#traffic.step();
  }

  async verify(period: Period): Promise<void> {
    await untilNoProblems("the pinned database has its idle keys", async () => {
      // EXISTS does not count as a use of a key.
      const count = await this.#pinned.must<number>("EXISTS", ...IDLE_KEYS);
      return count === IDLE_KEYS.length ? [] : [`${count} of ${IDLE_KEYS.length} keys are left`];
    });
    // A restart resets the node's counter.
    const evictions = Math.max(0, (await this.#readEvictions(period)) - this.#evictionsBefore);
    this.#evictions += evictions;
    this.#traffic.keys = this.#traffic.keys.slice(-READ_ENTRIES);
  }

  /** Reads the counter of the node that had the pinned database at the start of the period. */
  async #readEvictions({ owners }: Period): Promise<number> {
    const owner = owners.ofSlot(pinnedSlotOf(PINNED_DATABASE)!);
    const info = await eventually(() => this.context.group.must(owner, "INFO", "stats"), SETTLE_MS);
    return Number(parseInfo(String(info)).get("evicted_keys"));
  }
}

export const cache: WorkloadKind = {
  name: "cache",
  rules: `~${PREFIX}* +eval +set +setrange +getrange`,
  minimums: { hits: 100, misses: 10, "evictions beside the pinned database": 50 },
  async start(context) {
    const workload = new CacheWorkload(context);
    await workload.fill();
    return workload;
  },
};

export const plainCache: PortableKind = {
  ...cache,
  name: "plain-cache",
  minimums: {},
  start: async (context) => new CacheTraffic(context),
};
