// Fault injection during atomic slot migration. Six real nodes with AOF enabled run under a self-checking
// workload. In a random phase of a migration, one node is killed, suspended or partitioned. When all nodes
// are back, the test checks that:
//
// 1. The migration has succeeded or failed without intervention, and no slot is left importing or migrating.
// 2. `redis-cli --cluster check` passes without a run of `redis-cli --cluster fix`.
// 3. Every key has its last acknowledged version or, after a failover, the newest version on a surviving
//    node.
// 4. Every key is only on the owner of its slot, and replicas match their masters.
import { expect } from "bun:test";
import { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import type { KeyVersions } from "../clusters/cluster-load.ts";
import { type NodeLine, nodesOf } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import {
  HOT_SLOTS,
  isMaster,
  LIMIT_MS,
  LoadedCluster,
  pickSourceAndTarget,
} from "../clusters/loaded-cluster.ts";
import { slotOf, tagsFor } from "../load/slots.ts";
import { run } from "../process.ts";
import type { Random } from "../random.ts";
import { type Flags, startSlotmesh } from "../servers.ts";
import { isInProgress, ownsSlot, rangesOf, slotMigrations } from "./atomic-migration.ts";

export const VICTIMS = ["source", "target", "replica of the source", "replica of the target"] as const;
export type Victim = (typeof VICTIMS)[number];

/**
 * "Stopped" means SIGSTOP, and "cut off" means partitioned from all other nodes. With "and replaced", the
 * fault lasts longer than the node timeout, so a master fails over.
 */
export const FAULTS = [
  "killed",
  "killed and replaced",
  "stopped",
  "stopped and replaced",
  "cut off",
  "cut off and replaced",
] as const;
export type Fault = (typeof FAULTS)[number];

export interface FaultResult {
  /** The migration state that the source reported just before the fault. */
  readonly phase: string;
  readonly hasMoved: boolean;
  /** Time from the end of the fault to the end of the migration. */
  readonly endedAfterMs: number;
  /** Number of keys whose last acknowledged write had not reached any surviving node. */
  readonly unreplicated: number;
}

/** Migration states in order, as the source reports them. */
const PHASES = ["connecting", "snapshotting", "replicating", "failover-paused", "success"];
/**
 * Values of `cluster-node-timeout`. The long timeout prevents a failover during a fault, and the short
 * timeout causes a quick failover.
 */
const LONG_NODE_TIMEOUT_MS = 15_000;
const SHORT_NODE_TIMEOUT_MS = 1500;
const LONGEST_STOP_MS = 4000;
/** Time after which clients abandon their requests to a suspended node. */
const HUNG_MS = 1000;
/** Extra data that makes the snapshot transfer take some time. */
const BALLAST = { keys: 100, bytes: 50_000 };
const FLAGS: Flags = {
  "cluster-enabled": "yes",
  "cluster-node-timeout": LONG_NODE_TIMEOUT_MS,
  "repl-diskless-sync-delay": 0,
  appendonly: "yes",
  // A killed node must have written every acknowledged write. `everysec` postpones writes during an fsync.
  appendfsync: "no",
};

export class MigrationFaults {
  private constructor(private readonly cluster: LoadedCluster) {}

  /** Starts six nodes and the workload. */
  static async begin(scope: Scope, random: Random): Promise<MigrationFaults> {
    const cluster = await LoadedCluster.create(scope, startSlotmesh, random, FLAGS);
    const { source } = pickSourceAndTarget(await cluster.untilHealthy(), random);
    const client = await Client.open(source.port);
    const [tag] = tagsFor([0]);
    for (let i = 0; i < BALLAST.keys; i++)
      await client.ok("SET", `{${tag}}:ballast:${i}`, crypto.getRandomValues(new Uint8Array(BALLAST.bytes)));
    client.close();
    return new MigrationFaults(cluster);
  }

  /** Starts one migration and injects one fault. Returns when the cluster is healthy again. */
  async injectFault(victim: Victim, fault: Fault, random: Random): Promise<FaultResult> {
    const scope = new Scope();
    try {
      return await this.cluster.withDiagnostics(`the ${victim} is ${fault}`, () =>
        this.#injectFault(scope, victim, fault, random),
      );
    } finally {
      await scope.close();
    }
  }

  /**
   * Checks that no node still has keys from an aborted import in its staging database, which clients cannot
   * see. DBSIZE does not count such keys, but a redis-server that loads the node's RDB file does count them.
   */
  async expectNoStagedKeys(): Promise<void> {
    const { cluster } = this;
    const scope = new Scope();
    await cluster.load.pause();
    for (const { port } of cluster.servers) {
      const found = { port, keys: await cluster.countInFile(scope, port) };
      const client = await Client.open(port);
      expect(found).toEqual({ port, keys: Number(await client.ask("DBSIZE")) });
      client.close();
    }
    await scope.close();
    await cluster.resumeLoad();
  }

  async #injectFault(scope: Scope, victim: Victim, fault: Fault, random: Random): Promise<FaultResult> {
    const { cluster } = this;
    const { load } = cluster;
    const nodes = await cluster.spreadReplicas();
    const { source, target } = pickSourceAndTarget(nodes, random);
    const victimNode = {
      source,
      target,
      "replica of the source": nodes.find(({ master }) => master === source.id)!,
      "replica of the target": nodes.find(({ master }) => master === target.id)!,
    }[victim];
    const isReplaced = fault.endsWith("replaced");
    const isKilled = fault.startsWith("killed");
    const isCutOff = fault.startsWith("cut off");
    const candidate = isReplaced ? nodes.find(({ master }) => master === victimNode.id) : undefined;
    await this.#setTimeout(isReplaced ? SHORT_NODE_TIMEOUT_MS : LONG_NODE_TIMEOUT_MS);

    const phase = await this.#migrateUntilPhase(scope, source, target, random.below(PHASES.length));
    const server = cluster.serverAt(victimNode.port);
    const from = [source, target].map(({ port }) => port);
    cluster.notes.push(`migration from ${from.join(" to ")}: fault on ${victimNode.port} in state ${phase}`);
    const snapshots: KeyVersions[] = [];
    if (isKilled) await server.stop("SIGKILL");
    else if (isCutOff) await cluster.network!.cutOff(victimNode.port);
    else server.child.kill("SIGSTOP");
    try {
      if (candidate !== undefined) {
        await load.pause(HUNG_MS);
        const living = nodes.filter((node) => node === candidate || (isMaster(node) && node !== victimNode));
        // Load the RDB files with slotmesh, which discards the staged keys of an unfinished import.
        for (const { port } of living) snapshots.push(await cluster.readVersions(scope, port, startSlotmesh));
        const isAlive = async (): Promise<boolean> =>
          isMaster((await nodesOf(candidate.port)).find(({ id }) => id === candidate.id)!);
        await eventually(isAlive, LIMIT_MS, "the replica is promoted");
      } else if (!isKilled) await Bun.sleep(random.below(LONGEST_STOP_MS)); // duration of the fault
    } finally {
      if (isCutOff) await cluster.network!.heal();
      else server.child.kill("SIGCONT");
    }
    if (isKilled) await cluster.restart(victimNode.port);

    const backAtMs = performance.now();
    const hasEnded = async (): Promise<boolean> => !(await this.#isMigrating());
    await eventually(hasEnded, "the migration has ended and no slot is open");
    const endedAfterMs = performance.now() - backAtMs;
    const masters = (await cluster.untilHealthy()).filter(isMaster);
    const check = await run(["redis-cli", "--cluster", "check", `127.0.0.1:${source.port}`], {}, LIMIT_MS);
    expect(check).toMatchObject({ code: 0 });
    await load.pause();
    const unreplicated = await load.verify(snapshots.length === 0 ? undefined : snapshots);
    cluster.expectClean();
    await eventually(() => this.#expectInPlace(masters), "every key is on the owner of its slot");
    await cluster.resumeLoad();
    const owner = masters.find((node) => ownsSlot(node, 0))!;
    const hasMoved = owner.id === target.id || (victim === "target" && owner.id === candidate?.id);
    return { phase, hasMoved, endedAfterMs, unreplicated };
  }

  async #setTimeout(ms: number): Promise<void> {
    for (const { port } of this.cluster.servers) {
      const client = await Client.open(port);
      await client.ok("CONFIG", "SET", "cluster-node-timeout", ms);
      client.close();
    }
  }

  /**
   * Starts a migration of the source's hot slots, which hold half of the workload's keys. Waits until the
   * migration reaches `PHASES[wanted]` or a later state, and returns that state.
   */
  async #migrateUntilPhase(
    scope: Scope,
    source: NodeLine,
    target: NodeLine,
    wanted: number,
  ): Promise<string> {
    const [mover, watcher] = [await Client.open(source.port), await Client.open(source.port)];
    scope.defer(() => mover.close());
    const slots = Array.from({ length: HOT_SLOTS }, (_, slot) => slot).filter((slot) =>
      ownsSlot(source, slot),
    );
    const known = (await slotMigrations(watcher)).length;
    mover.ask("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", ...rangesOf(slots), "NODE", target.id).then(
      (reply) => this.cluster.notes.push(`MIGRATESLOTS: ${JSON.stringify(reply)}`),
      () => {}, // the fault hit the source before it replied
    );
    try {
      for (;;) {
        const jobs = await slotMigrations(watcher);
        const state = jobs.length > known ? String(jobs[0]!["state"]) : "";
        if (PHASES.indexOf(state) >= wanted) return state;
        if (state === "failed")
          throw new Error(`the migration failed before the fault: ${jobs[0]!["message"]}`);
      }
    } finally {
      watcher.close();
    }
  }

  async #isMigrating(): Promise<boolean> {
    for (const { port } of this.cluster.servers) {
      const client = await Client.open(port);
      const jobs = await slotMigrations(client);
      client.close();
      if (jobs.some(isInProgress)) return true;
      if ((await nodesOf(port)).some(({ slots }) => slots.some((text) => text.startsWith("[")))) return true;
    }
    return false;
  }

  /** Throws unless every key is on the owner of its slot and all replicas match their masters. */
  async #expectInPlace(masters: readonly NodeLine[]): Promise<true> {
    const places = await this.cluster.locateKeys(masters.map(({ port }) => port));
    const strays = [...places].filter(
      ([name, port]) =>
        !ownsSlot(
          masters.find((node) => node.port === port)!,
          slotOf(name),
        ),
    );
    expect(strays).toEqual([]);
    await this.cluster.expectReplicasInSync();
    return true;
  }
}
