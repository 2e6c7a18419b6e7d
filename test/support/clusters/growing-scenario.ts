// A scale-out and scale-in scenario under load, driven by redis-cli. A six-node cluster gains a seventh node
// that takes slots from every master, then a replica of that node, and finally shrinks back to six nodes.
// Each step records the topology and the redis-cli output, so that two clusters can be compared.
//
// The nodes are named 8001 to 8008, regardless of their actual ports.
import { expect } from "bun:test";
import type { Scope } from "../cleanup.ts";
import { ClusterLoad, type Report } from "./cluster-load.ts";
import { type RemovedNode, GrowingCluster, type Kind, type Step } from "./growing.ts";
import { subjectIsRedis } from "../servers.ts";

const SIX = ["8001", "8002", "8003", "8004", "8005", "8006"];
const SEVEN = [...SIX, "8007"];
const EIGHT = [...SEVEN, "8008"];

/**
 * Number of hot slots in each moved range. The hot slots hold half of the workload's keys, so they migrate
 * slowly enough to cause ASK redirections.
 */
const HOT_SLOTS_PER_RANGE = 2;
const KEYS_PER_CLIENT = 320;
/** Requests per second for each of the workload's eight clients. */
const RATE = 60;

/** A slot range in CLUSTER NODES format. */
type Range = `${number}-${number}`;

/** The initial slot ranges of 8001, 8002 and 8003. */
const OWNED = [
  [0, 5460],
  [5461, 10_922],
  [10_923, 16_383],
] as const;

/**
 * Splits each master's range into its lowest slots, which move to 8007, and the slots that the master keeps.
 * 8002 owns one slot more than the other masters, so it gives up one slot more.
 */
function shares(movingSlots: number): { moved: Range[]; kept: Range[] } {
  const ends = OWNED.map(([first], i) => first + Math.floor(movingSlots / 3) + (i === 1 ? 1 : 0));
  return {
    moved: OWNED.map(([first], i): Range => `${first}-${ends[i]! - 1}`),
    kept: OWNED.map(([, last], i): Range => `${ends[i]!}-${last}`),
  };
}

export const STEPS = [
  "six nodes",
  "8007 joined",
  "its slots given to 8007",
  "8008 replicates 8007",
  "8008 deleted",
  "the slots given to 8003",
  "8007 deleted",
] as const;
type StepName = (typeof STEPS)[number];

/** Picks the hot slots, evenly spaced within the moved ranges. */
function hotSlots(moved: readonly Range[]): number[] {
  return moved.flatMap((range) => {
    const [first = 0, last = first] = range.split("-").map(Number);
    const step = Math.floor((last - first + 1) / HOT_SLOTS_PER_RANGE);
    return Array.from({ length: HOT_SLOTS_PER_RANGE }, (_, i) => first + i * step);
  });
}

/**
 * Returns the expected role, configEpoch and slots of each node after each step. Replicas report their
 * master's epoch.
 * @param movingSlots a multiple of three, plus one
 */
export function tables(movingSlots: number): Record<StepName, string[]> {
  const { moved, kept } = shares(movingSlots);
  const masters = (...slots: string[]): string[] =>
    slots.map((text, i) => `800${i + 1} master ${i + 1} ${text}`);
  const replicas = ["8004 slave of 8001 1", "8005 slave of 8002 2", "8006 slave of 8003 3"];
  const split = [...masters(...kept), ...replicas, `8007 master 7 ${moved.join(" ")}`];
  const six = [
    ...masters(...kept.slice(0, 2)),
    `8003 master 8 ${moved[0]} ${moved[1]} 10923-16383`,
    "8004 slave of 8001 1",
    "8005 slave of 8002 2",
    "8006 slave of 8003 8",
  ];
  const whole = [...masters("0-5460", "5461-10922", "10923-16383"), ...replicas];
  return {
    "six nodes": whole,
    "8007 joined": [...whole, "8007 master 0"],
    "its slots given to 8007": split,
    "8008 replicates 8007": [...split, "8008 slave of 8007 7"],
    "8008 deleted": split,
    // A master that loses its last slot becomes a replica of the slot's new owner.
    "the slots given to 8003": [...six, "8007 slave of 8003 8"],
    "8007 deleted": six,
  };
}

export interface ScenarioResult {
  /** True if the six original nodes are redis-server processes. */
  readonly isRedis: boolean;
  readonly steps: Readonly<Record<StepName, Step>>;
  readonly keyCount: number;
  /**
   * Differences between the replicas' keys and the written data. Checked with eight nodes and again at the
   * end.
   */
  readonly replicaChanges: readonly string[];
  readonly load: Report;
  /** The state of the two removed nodes. */
  readonly deleted: readonly RemovedNode[];
}

/** Runs the scenario on a new cluster. `movingSlots` must be a multiple of three, plus one. */
export async function runScenario(
  scope: Scope,
  kinds: readonly Kind[],
  movingSlots: number,
): Promise<ScenarioResult> {
  const cluster = new GrowingCluster(scope, kinds);
  const at = (name: string): string => cluster.address(name);
  const id = (name: string): string => cluster.id(name);
  /** Answers to the interactive prompts of `reshard`. */
  const answers = [
    ["How many slots do you want to move (from 1 to 16384)? ", String(movingSlots)],
    ["Do you want to proceed with the proposed reshard plan (yes/no)? ", "yes"],
  ] as const;

  const created = await cluster.create();
  await cluster.write();
  const load = new ClusterLoad({
    ports: cluster.ports,
    slots: hotSlots(shares(movingSlots).moved),
    keysPerClient: KEYS_PER_CLIENT,
    rate: RATE,
  });
  scope.defer(() => load.close());
  await load.start();

  await cluster.startClone("8007");
  const joined = await cluster.run(["add-node", at("8007"), at("8006")], SEVEN);
  const all = ["8001", "8002", "8003"].map(id).join(",");
  const away = ["reshard", at("8003"), "--cluster-from", all, "--cluster-to", id("8007")];
  const given = await cluster.run(away, SEVEN, answers);
  await cluster.startClone("8008");
  const asReplica = ["--cluster-slave", "--cluster-master-id", id("8007")];
  const replicated = await cluster.run(["add-node", at("8008"), at("8001"), ...asReplica], EIGHT);
  const replicaChanges = await cluster.replicaChanges();
  const withoutReplica = await cluster.run(["del-node", at("8001"), id("8008")], SEVEN);
  const back = ["reshard", at("8003"), "--cluster-from", id("8007"), "--cluster-to", id("8003")];
  const gathered = await cluster.run(back, SEVEN, answers);
  // Make every client read all its keys, to refresh its slot map. Otherwise a client could contact 8007 after
  // its removal.
  await load.pause();
  await load.verify();
  load.resume();
  const over = await cluster.run(["del-node", at("8001"), id("8007")], SIX);
  return {
    isRedis: kinds[0] === "redis" || subjectIsRedis(),
    steps: {
      "six nodes": created,
      "8007 joined": joined,
      "its slots given to 8007": given,
      "8008 replicates 8007": replicated,
      "8008 deleted": withoutReplica,
      "the slots given to 8003": gathered,
      "8007 deleted": over,
    },
    keyCount: cluster.keyCount,
    load: await load.stop(),
    replicaChanges: [...replicaChanges, ...(await cluster.replicaChanges())],
    deleted: [await cluster.inspectRemoved("8007"), await cluster.inspectRemoved("8008")],
  };
}

export const kinds = (six: Kind, seventh: Kind, eighth: Kind): Kind[] => [
  ...SIX.map(() => six),
  seventh,
  eighth,
];

/**
 * An error that is tolerated from redis-server. A redis-server may learn that 8007 is a replica before it
 * learns the new owner of 8007's last slot. It then briefly treats that slot as unassigned and replies
 * CLUSTERDOWN.
 */
const REDIS_CLUSTERDOWN = /^\w+: CLUSTERDOWN The cluster is down$/;

export function expectNothingLost({
  isRedis,
  steps,
  keyCount,
  replicaChanges,
  load,
  deleted,
}: ScenarioResult): void {
  expect(keyCount).toBeGreaterThan(500);
  for (const step of STEPS) expect(steps[step].changes).toEqual([]);
  expect(replicaChanges).toEqual([]);
  expect(load).toMatchObject({ lost: 0, stale: 0, wrong: 0 });
  expect(Object.keys(load.errorTexts).filter((text) => !isRedis || !REDIS_CLUSTERDOWN.test(text))).toEqual(
    [],
  );
  expect(load.requests).toBeGreaterThan(500);
  expect(load.moved).toBeGreaterThan(0);
  expect(load.asked).toBeGreaterThan(0);
  // `del-node` performs a soft reset, which keeps the node's configEpoch. 8007 got epoch 7 when it received
  // the slots.
  expect(deleted).toEqual([
    { nodes: ["master 7"], keys: 0 },
    { nodes: ["master 0"], keys: 0 },
  ]);
}
