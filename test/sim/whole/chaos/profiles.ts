// The configurations that the seeds are spread over, and the faults that each one is exposed to.
import type { Random } from "../../../support/random.ts";
import type { Directives } from "../server.ts";
import type { KeyType } from "./search/indexes.ts";

export interface Profile {
  readonly name: string;
  readonly replicas: number;
  readonly directives: Directives;
  /** True if no acknowledged write may be lost. */
  readonly isDurable: boolean;
  /**
   * Which nodes may crash. `any`: any number at any time. `onePerShard`: one node of a shard, and only while
   * the other nodes of that shard are in sync. `idleDisk`: a node whose disk is healthy and not syncing.
   * `wholeShards`: all nodes of a shard at once. `wholeShards` and `none` also rule out every other fault that
   * can cause an automatic failover. With `none`, a master may still reboot quickly when a replica has all its writes.
   */
  readonly crashes: "any" | "onePerShard" | "idleDisk" | "wholeShards" | "none";
  /** True if a crash may take the machine with it, and not only the process. */
  readonly losesPower: boolean;
  /** True if all machines of a shard, or of the cluster, may lose power at once. */
  readonly hasBlackouts: boolean;
  /** The share of the operator's actions that are slot migrations. */
  readonly migrationShare: number;
  /** True if the nodes have a small `memory-ceiling`, which one shard reaches. */
  readonly fillsMemory: boolean;
  /** True if the nodes have `cluster-pinned-databases yes`, and the clients use such databases. */
  readonly pinsDatabases: boolean;
  /** The type of the documents in the search indexes. */
  readonly keyType: KeyType;
}

const ALWAYS = { appendonly: "yes", appendfsync: "always" };
const ACKS = { "cluster-write-acks": 1 };

function anyPersistence(random: Random): Directives {
  return random.pick<Directives>([{}, { save: "2 1" }, { appendonly: "yes" }, ALWAYS]);
}

type Variant = Omit<Profile, "name" | "migrationShare" | "fillsMemory" | "pinsDatabases" | "keyType">;

const asynchronous = (random: Random): Variant => ({
  replicas: random.between(1, 2),
  directives: anyPersistence(random),
  isDurable: false,
  crashes: "any",
  losesPower: true,
  hasBlackouts: true,
});

const planned = (random: Random): Variant => ({
  replicas: 1,
  directives: anyPersistence(random),
  isDurable: true,
  crashes: "none",
  losesPower: true,
  hasBlackouts: false,
});

const writeAcks = (random: Random): Variant => ({
  replicas: random.between(1, 2),
  directives: { ...anyPersistence(random), ...ACKS },
  isDurable: true,
  crashes: "onePerShard",
  losesPower: true,
  hasBlackouts: false,
});

const writeAcksAndAlways = (random: Random): Variant => ({
  ...writeAcks(random),
  directives: { ...ALWAYS, ...ACKS },
  hasBlackouts: true,
});

const always = (): Variant => ({
  replicas: 0,
  directives: ALWAYS,
  isDurable: true,
  crashes: "any",
  losesPower: true,
  hasBlackouts: true,
});

const everysec = (): Variant => ({
  ...always(),
  directives: { appendonly: "yes", appendfsync: "everysec" },
  crashes: "idleDisk",
  losesPower: false,
  hasBlackouts: false,
});

const powerFailures = (random: Random): Variant => ({
  ...always(),
  replicas: random.between(1, 2),
  directives: { ...ALWAYS, "cluster-node-timeout": 1500 },
  crashes: "wholeShards",
});

const VARIANTS = { asynchronous, planned, writeAcks, writeAcksAndAlways, always, everysec, powerFailures };

/** Each variant twice: with occasional slot migrations, and with little else than slot migrations. */
const CHAOS_PROFILE_COUNT = 2 * Object.keys(VARIANTS).length;
/** The last two are rolling restarts of hosts. */
export const PROFILE_COUNT = CHAOS_PROFILE_COUNT + 2;

export const isRollingRestart = (seed: number): boolean => seed % PROFILE_COUNT >= CHAOS_PROFILE_COUNT;

/** One seed in this many fills memory. It is coprime with PROFILE_COUNT, so every profile gets such seeds. */
const SEEDS_PER_FILL = 5;

/** Consecutive seeds get consecutive profiles. The seed must not be that of a rolling restart. */
export function profileOf(seed: number, random: Random): Profile {
  const index = seed % PROFILE_COUNT;
  const [name, create] = Object.entries(VARIANTS)[index >> 1]!;
  const variant = create(random);
  const fillsMemory = seed % SEEDS_PER_FILL === 0;
  const pinsDatabases = random.chance(0.8);
  const tuning: Directives = {
    ...(pinsDatabases && { "cluster-pinned-databases": "yes" }),
    ...(fillsMemory && { "memory-ceiling": "16mb" }),
    "busy-reply-threshold": 50,
    "cluster-fast-fail": variant.crashes !== "none" && random.chance(0.3) ? "yes" : "no",
    "cluster-node-timeout": variant.crashes === "none" ? 5000 : random.pick([500, 800]),
    "cluster-require-full-coverage": random.pick(["yes", "no"]),
    // A small backlog causes full syncs, and a delay per key makes snapshots overlap with other events.
    "repl-backlog-size": random.pick(["16kb", "1mb"]),
    "rdb-key-save-delay": random.pick([0, 1000, 10_000]),
    "repl-diskless-load": random.pick(["disabled", "swapdb"]),
    "auto-aof-rewrite-min-size": random.pick(["32kb", "64mb"]),
    // Small listpacks give a trim several steps.
    "stream-node-max-entries": 3,
  };
  return {
    ...variant,
    name: index % 2 === 0 ? name : `${name}+migration`,
    directives: { ...tuning, ...variant.directives },
    migrationShare: index % 2 === 0 ? 0.15 : 0.8,
    fillsMemory,
    pinsDatabases,
    keyType: random.pick(["HASH", "JSON"] as const),
  };
}
