// The configurations that the seeds are spread over, and the faults that each one is exposed to.
import type { Random } from "../../../support/random.ts";
import { isAsynchronous, requiredAcksOf } from "../judge/observations.ts";
import { DEFAULT_FILES, type Directives } from "../server.ts";
import type { KeyType } from "./search/indexes.ts";

/**
 * What keeps an acknowledged write (see losses.ts).
 * - `everything`: no fault of the run may lose one.
 * - `lastProcess`: it survives while a running process has it, unless that process is an outdated replica.
 * - `idleDisk`: it survives unless its process ends while the disk is busy or failing.
 * - `none`: an automatic failover may lose it at any time.
 */
export type Guarantee = "everything" | "lastProcess" | "idleDisk" | "none";

export interface Profile {
  readonly name: string;
  readonly replicas: number;
  readonly directives: Directives;
  readonly guarantee: Guarantee;
  /**
   * Which nodes may crash. `any`: any number at any time. `none` rules out every fault that can cause an automatic
   * failover, but a master may still reboot quickly when a replica has all its writes.
   */
  readonly crashes: "any" | "none";
  /** Whether one node is dead, frozen or cut off for longer than every timeout, or for ever. */
  readonly outage: "none" | "long" | "permanent";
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

// A simulated cluster has no data files unless its directives ask for them.
const EVERYSEC = { appendonly: "yes", appendfsync: "everysec" };
const VOLATILE: readonly Directives[] = [{ save: "" }, { save: "2 1", appendonly: "no" }, EVERYSEC];

type Variant = Omit<
  Profile,
  "name" | "outage" | "migrationShare" | "fillsMemory" | "pinsDatabases" | "keyType"
>;

const defaults = (replicas: number): Variant => ({
  replicas,
  directives: DEFAULT_FILES,
  guarantee: "everything",
  crashes: "any",
  losesPower: true,
  hasBlackouts: true,
});

function writeAcks(random: Random): Variant {
  const isDurable = random.chance(0.4);
  return {
    ...defaults(random.pick([1, 2, 2])),
    directives: { ...(isDurable ? DEFAULT_FILES : random.pick(VOLATILE)), "cluster-write-acks": 1 },
    guarantee: isDurable ? "everything" : "lastProcess",
  };
}

const asynchronous = (random: Random): Variant => ({
  ...defaults(random.between(1, 2)),
  directives: { ...random.pick([...VOLATILE, DEFAULT_FILES]), "async-replication": "yes" },
  guarantee: "none",
});

const planned = (random: Random): Variant => ({
  ...asynchronous(random),
  replicas: 1,
  guarantee: "everything",
  crashes: "none",
  hasBlackouts: false,
});

const everysec = (): Variant => ({
  ...defaults(0),
  directives: EVERYSEC,
  guarantee: "idleDisk",
  losesPower: false,
  hasBlackouts: false,
});

const VARIANTS = {
  oneReplica: () => defaults(1),
  twoReplicas: () => defaults(2),
  noReplica: () => defaults(0),
  writeAcks,
  asynchronous,
  planned,
  everysec,
} satisfies Record<string, (random: Random) => Variant>;

/** Each variant twice: with occasional slot migrations, and with little else than slot migrations. */
const CHAOS_PROFILE_COUNT = 2 * Object.keys(VARIANTS).length;
/** The last two are rolling restarts of hosts. */
export const PROFILE_COUNT = CHAOS_PROFILE_COUNT + 2;

export const isRollingRestart = (seed: number): boolean => seed % PROFILE_COUNT >= CHAOS_PROFILE_COUNT;

/** One seed in this many fills memory. It is coprime with PROFILE_COUNT, so every profile gets such seeds. */
const SEEDS_PER_FILL = 5;

function outageOf(variant: Variant, random: Random): Profile["outage"] {
  const { crashes, replicas } = variant;
  const spareReplicas = replicas - requiredAcksOf(variant);
  if (crashes === "any" && spareReplicas > 0) return random.pick(["none", "long", "permanent"] as const);
  return random.chance(replicas === 0 ? 0.15 : 0.4) ? "long" : "none";
}

function timeoutsFor(variant: Variant, outage: Profile["outage"], random: Random): Directives {
  if (outage === "none") return {};
  // The longer timeout shows a shard that waits for `repl-timeout` before it gives up on a silent replica.
  const isShort = outage === "long" || isAsynchronous(variant) || random.chance(0.5);
  return {
    ...(isShort ? { "repl-timeout": 5, "repl-ping-replica-period": 1 } : { "repl-timeout": 40 }),
    // With the default, a replica gives up its candidacy if other faults delay the election.
    ...(isAsynchronous(variant) && { "cluster-replica-validity-factor": 0 }),
  };
}

/** Consecutive seeds get consecutive profiles. The seed must not be that of a rolling restart. */
export function profileOf(seed: number, random: Random): Profile {
  const index = seed % PROFILE_COUNT;
  const [name, create] = Object.entries(VARIANTS)[index >> 1]!;
  const variant = create(random);
  const fillsMemory = seed % SEEDS_PER_FILL === 0;
  const pinsDatabases = random.chance(0.8);
  const outage = outageOf(variant, random);
  const tuning: Directives = {
    ...timeoutsFor(variant, outage, random),
    ...(pinsDatabases && { "cluster-pinned-databases": "yes" }),
    // Below this size, the slot directories of the pinned and staging databases can fill a node without any ballast.
    ...(fillsMemory && { "memory-ceiling": "18mb" }),
    "busy-reply-threshold": 50,
    "cluster-fast-fail": variant.crashes === "none" ? "no" : random.pick(["crash", "crash", "no", "yes"]),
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
    outage,
    migrationShare: index % 2 === 0 ? 0.15 : 0.8,
    fillsMemory,
    pinsDatabases,
    keyType: random.pick(["HASH", "JSON"] as const),
  };
}
