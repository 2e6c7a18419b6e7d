// Kills a node during `redis-cli --cluster reshard`, under a self-checking workload. The same checks apply to
// redis-server and to slotmesh.
//
// The cluster has three masters with one replica each. While redis-cli moves slots that hold the workload's
// keys, the source or the target is killed with SIGKILL at a random point. Then:
//
// 1. The workload pauses, and the keys on the surviving nodes are read from their RDB files.
// 2. The dead node's replica is promoted.
// 3. `redis-cli --cluster fix` runs until `--cluster check` passes.
// 4. Every key must be on exactly one master, have the newest version that a surviving node had, and be
//    readable and writable.
// 5. The dead node restarts from its directory, and the checks must still hold.
//
// redis-server has one exception. A slot has no owner if the target dies after it takes the slot and before its
// replica learns of that. `fix` assigns the slot to that replica, but Redis 7.0 then deletes the slot's keys
// when the old target returns. After such a kill, a new redis-server cluster replaces step 5.
import { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import type { KeyVersions } from "../clusters/cluster-load.ts";
import { type NodeLine, nodesOf, untilOk } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import {
  HOT_SLOTS,
  countHotSlots,
  isMaster,
  LIMIT_MS,
  LoadedCluster,
  pickSourceAndTarget,
} from "../clusters/loaded-cluster.ts";
import { type Child, run, spawn } from "../process.ts";
import { type Random } from "../random.ts";
import { type Flags, type startSlotmesh, startRedis7 } from "../servers.ts";

export type Victim = "source" | "target";

export interface Killed {
  /** Number of runs of `redis-cli --cluster fix` before `redis-cli --cluster check` passed. */
  readonly fixes: number;
  /** Number of migrated keys on the target when the node was killed. */
  readonly arrived: number;
  /** Number of keys whose last acknowledged write had not reached any surviving node. */
  readonly unreplicated: number;
  readonly failoverMs: number;
}

/** Keys per MIGRATE. A small batch makes the reshard slow enough to be interrupted at any point. */
const PIPELINE = 3;
/**
 * Time after which `fix` runs although the nodes still disagree, provided that a slot is broken. The nodes may
 * never agree otherwise: a redis-server keeps treating the dead node as the owner of a slot that it imports, or
 * that the dead node's replica has not learned of.
 */
const BROKEN_SLOT_GRACE_MS = 10_000;
/** What `check` prints for a slot that is migrating or importing, or has no owner. */
const BROKEN_SLOT = /slots are open|Not all 16384 slots are covered/;
/** What `fix` prints when it assigns a slot that has no owner. */
const ASSIGNED_SLOT = /Covering slot \d+/;
const FIXES_LIMIT = 12;
/**
 * Values of `cluster-node-timeout`. The short timeout applies after the kill. The long timeout applies during
 * the reshard, to prevent unwanted failovers on a busy machine.
 */
const [SHORT_NODE_TIMEOUT_MS, LONG_NODE_TIMEOUT_MS] = [1500, 15_000];
const FLAGS: Flags = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": SHORT_NODE_TIMEOUT_MS,
  "repl-diskless-sync-delay": 0,
};

export class Reshards {
  /** Number of ASK redirections that the workload received, over all kills. */
  asked = 0;
  private cluster!: LoadedCluster;
  private clusterScope = new Scope();

  private constructor(
    private readonly start: typeof startSlotmesh,
    private readonly random: Random,
  ) {}

  /** Starts six nodes and the workload. */
  static async begin(scope: Scope, start: typeof startSlotmesh, random: Random): Promise<Reshards> {
    const reshards = new Reshards(start, random);
    scope.defer(() => reshards.clusterScope.close());
    await reshards.#renewCluster();
    return reshards;
  }

  /** Starts one reshard and kills one node. Returns when the cluster is healthy again. */
  async kill(victim: Victim): Promise<Killed> {
    const scope = new Scope();
    try {
      return await this.cluster.withDiagnostics(`the ${victim} is killed`, () => this.#kill(scope, victim));
    } finally {
      await scope.close();
    }
  }

  /** Stops the workload. Throws if the workload saw an error or an inconsistency. */
  end(): Promise<void> {
    return this.cluster.end();
  }

  async #renewCluster(): Promise<void> {
    await this.clusterScope.close();
    this.clusterScope = new Scope();
    this.cluster = await LoadedCluster.create(this.clusterScope, this.start, this.random, FLAGS);
  }

  async #kill(scope: Scope, victim: Victim): Promise<Killed> {
    const { cluster } = this;
    const { load } = cluster;
    const nodes = await cluster.spreadReplicas();
    await this.#checkAgreed(nodes.find(isMaster)!.port); // redis-cli refuses to reshard while the nodes disagree
    const masters = nodes.filter(isMaster);
    const { source, target } = pickSourceAndTarget(nodes, this.random); // redis-cli first moves the lowest slots, which hold half of the keys
    const dying = victim === "source" ? source : target;
    const candidate = nodes.find((node) => node.master === dying.id)!;

    await cluster.setNodeTimeout(LONG_NODE_TIMEOUT_MS);
    const moving = await countKeysInHotSlots(source.port);
    const flags = { from: source.id, to: target.id, slots: countHotSlots(source), pipeline: PIPELINE };
    const reshard = spawn(scope, [
      "redis-cli",
      "--cluster",
      "reshard",
      `127.0.0.1:${source.port}`,
      "--cluster-yes",
      ...Object.entries(flags).flatMap(([flag, value]) => [`--cluster-${flag}`, String(value)]),
    ]);
    const arrived = await this.#untilRandomProgress(target.port, moving, reshard);
    await cluster.serverAt(dying.port).stop("SIGKILL");
    const diedAtMs = performance.now();
    await cluster.setNodeTimeout(SHORT_NODE_TIMEOUT_MS);
    await load.pause();
    await reshard.exited;
    cluster.notes.push(
      `reshard from ${source.port} to ${target.port}: ${arrived} of ${moving} keys had moved; the failover candidate is ${candidate.port}`,
      reshard.output.slice(-500),
    );

    const living = nodes.filter(({ port }) => port !== dying.port).map(({ port }) => port);
    const others = masters.filter((node) => node !== dying).map(({ port }) => port);
    const snapshots: KeyVersions[] = [];
    let failoverMs = 0;
    const takesOver = async (): Promise<boolean> => {
      if (!isMaster(await lineOf(candidate.port, candidate.id))) return false;
      failoverMs = performance.now() - diedAtMs;
      return true;
    };
    const readSnapshots = async (): Promise<void> => {
      for (const port of [candidate.port, ...others])
        snapshots.push(await cluster.readVersions(scope, port, startRedis7));
    };
    await Promise.all([eventually(takesOver, LIMIT_MS, "the replica is promoted"), readSnapshots()]);
    const fixes = await this.#fix(candidate.port);
    await untilOk(living);
    const unreplicated = await load.verify(snapshots);
    cluster.expectClean();
    const places = await cluster.locateKeys([candidate.port, ...others]);

    const losesSlot = this.start === startRedis7 && cluster.notes.some((note) => ASSIGNED_SLOT.test(note));
    if (losesSlot) await this.#renewCluster();
    else await this.#restart(dying.port, places);
    return { fixes, arrived, unreplicated, failoverMs };
  }

  /** Restarts the dead node and resumes the workload. `places` maps each key to the port of its master. */
  async #restart(port: number, places: ReadonlyMap<string, number>): Promise<void> {
    const { cluster } = this;
    const { load } = cluster;
    await cluster.restart(port);
    // If the restarted node is still a master, it must not have stale copies of keys that other masters now
    // serve.
    const masterPorts = (await cluster.untilHealthy()).filter(isMaster).map((node) => node.port);
    const isAsBefore = async (): Promise<boolean> =>
      Bun.deepEquals(await cluster.locateKeys(masterPorts), places);
    await eventually(isAsBefore, "every key is still on the same master after the restart");
    await load.verify();
    cluster.expectClean();
    this.asked += load.report.asked;
    await cluster.resumeLoad();
  }

  /**
   * Picks a random number below `moving`, the number of keys to migrate. Waits until that many keys have
   * reached the target on `port`, and returns the number that arrived.
   */
  async #untilRandomProgress(port: number, moving: number, reshard: Child): Promise<number> {
    const client = await Client.open(port);
    try {
      const before = Number(await client.ask("DBSIZE"));
      const wanted = this.random.below(moving);
      for (;;) {
        const arrived = Number(await client.ask("DBSIZE")) - before;
        if (arrived >= wanted) return arrived;
        if (!reshard.isRunning)
          throw new Error(`the reshard exited before the kill:\n${reshard.output.slice(-2000)}`);
      }
    } finally {
      client.close();
    }
  }

  /** Runs `fix` until `check` passes, as an operator would. Returns the number of runs. */
  async #fix(port: number): Promise<number> {
    let replace: readonly string[] = [];
    for (let fixes = 0; fixes < FIXES_LIMIT; fixes++) {
      const check = await this.#checkAgreed(port);
      if (check.code === 0) return fixes;
      const command = ["redis-cli", "--cluster", "fix", `127.0.0.1:${port}`, "--cluster-yes"];
      const flags = ["--cluster-fix-with-unreachable-masters", ...replace];
      // Assigning a slot without an owner needs a typed answer, even with --cluster-yes.
      const { output } = await run([...command, ...flags], { stdin: "yes\n".repeat(3) }, LIMIT_MS);
      this.cluster.notes.push(output);
      // redis-cli suggests --cluster-replace when a key has different values on two nodes, because a client
      // wrote the key after it was copied. Retry with that option, so that the owner's value wins.
      if (output.includes("--cluster-replace")) replace = ["--cluster-replace"];
    }
    throw new Error(`the cluster is still broken after ${FIXES_LIMIT} runs of fix`);
  }

  /**
   * Repeats `redis-cli --cluster check` until the nodes agree, and returns the result. Changes from the last
   * `fix` need some heartbeats to propagate. Stops waiting after `BROKEN_SLOT_GRACE_MS` if a slot is broken.
   */
  async #checkAgreed(port: number): Promise<{ code: number | null; output: string }> {
    const sinceMs = performance.now();
    return eventually(async () => {
      const check = await run(["redis-cli", "--cluster", "check", `127.0.0.1:${port}`], {}, LIMIT_MS);
      this.cluster.notes.push(check.output);
      const needsFix = BROKEN_SLOT.test(check.output) && performance.now() - sinceMs > BROKEN_SLOT_GRACE_MS;
      return check.output.includes("Nodes don't agree") && !needsFix ? undefined : check;
    }, "the nodes agree");
  }
}

async function countKeysInHotSlots(port: number): Promise<number> {
  const client = await Client.open(port);
  let sum = 0;
  for (let slot = 0; slot < HOT_SLOTS; slot++)
    sum += Number(await client.ask("CLUSTER", "COUNTKEYSINSLOT", slot));
  client.close();
  return sum;
}

async function lineOf(port: number, id: string): Promise<NodeLine> {
  return (await nodesOf(port)).find((node) => node.id === id)!;
}
