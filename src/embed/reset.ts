// Implements `cluster.reset()`, which returns an embedded cluster to its initial state. If possible, the
// nodes are reset in place (without a restart), which takes milliseconds and keeps idle clients connected.
// Otherwise all nodes restart with their initial nodes.conf.
import { slotRanges } from "../cluster/bus/slot-bitmap.ts";
import { pause } from "../io/clock.ts";
import { removeDirectory } from "../io/disk.ts";
import type { Node } from "../server/node.ts";
import type { Member } from "./cluster-handle.ts";
import type { Conditions } from "./conditions.ts";
import {
  disconnectStatefulClients,
  finishRequests,
  flushData,
  isBusy,
  loadScripts,
  releaseRequests,
  resetStatistics,
  restoreDebugSettings,
  restoreSettings,
  restoreUsers,
  type Settings,
  settingsOf,
  unblockClients,
} from "./nodes/node-reset.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { READY_TIMEOUT_MS } from "./nodes/readiness.ts";
import { UsersSnapshot } from "./nodes/users.ts";

/** If the cluster is not healthy within this time after an in-place reset, all nodes are restarted. */
const IN_PLACE_TIMEOUT_MS = 10_000;

interface InitialState {
  readonly node: EmbeddedNode;
  readonly nodesConf: string;
  readonly settings: Settings;
  readonly users: UsersSnapshot;
}

export class ClusterReset {
  readonly #initial: readonly InitialState[];
  #topology: string;
  #epochs: string;

  /**
   * @param members the cluster's own member array, not a copy; a reset removes the nodes that were added
   * after startup
   * @param untilOk waits until the cluster is healthy and replicas have caught up
   */
  constructor(
    private readonly members: Member[],
    private readonly conditions: Conditions,
    private readonly untilOk: (timeoutMs: number) => Promise<void>,
  ) {
    this.#initial = members.map(({ node }) => ({
      node,
      nodesConf: node.cluster.nodesConf,
      settings: settingsOf(node.running.config),
      users: new UsersSnapshot(node.running.layers.access.acl.users),
    }));
    this.#topology = this.#describeTopology();
    this.#epochs = this.#describeEpochs();
  }

  /** @param keepsSetup true to undo only writes to keys, injected faults and topology changes */
  async run(keepsSetup: boolean): Promise<void> {
    for (const { node } of this.members) node.resume();
    for (const node of this.#running) releaseRequests(node);
    await pause(1); // let postponed and in-flight requests run before the data is deleted
    if (!keepsSetup) await Promise.all(this.#running.map(unblockClients));
    if (!(await this.#resetInPlace(keepsSetup))) await this.#resetByRestart(keepsSetup);
    if (keepsSetup) return;
    for (const { node } of this.members) node.files.removeUnmaintainedSnapshot();
    for (const node of this.#running) resetStatistics(node);
  }

  /** @returns false if the nodes have to restart */
  async #resetInPlace(keepsSetup: boolean): Promise<boolean> {
    if (!this.#isIntact) return false;
    if (!keepsSetup && !this.#undoSetup()) return false;
    for (const node of this.#running) flushData(node, keepsSetup ? undefined : []);
    try {
      await this.untilOk(IN_PLACE_TIMEOUT_MS);
    } catch {
      return false;
    }
    return this.#isIntact; // check again: an election that was in progress may have changed the topology
  }

  /** @returns false if the nodes have to restart */
  #undoSetup(): boolean {
    if (this.#describeEpochs() !== this.#epochs) return false;
    if (this.#initial.some(({ node, users }) => users.needsRestart(node.running.layers.access.acl.users)))
      return false;
    if (!this.#initial.every(({ node, settings }) => restoreSettings(node.running, settings))) return false;
    const ports = this.members.map(({ node }) => node.port);
    for (const { node, users } of this.#initial) {
      const { running } = node;
      disconnectStatefulClients(running, ports);
      restoreUsers(running, users);
      restoreDebugSettings(running);
    }
    return true;
  }

  async #resetByRestart(keepsSetup: boolean): Promise<void> {
    if (keepsSetup) await Promise.all(this.#running.map(unblockClients));
    const states = this.#initial.map(({ node, users }) => ({ node, users, ...node.code }));
    await this.#restartAll();
    for (const { node, users, libraries, scripts } of states) {
      if (!keepsSetup) restoreUsers(node.running, users);
      flushData(node.running, keepsSetup ? libraries : []);
      loadScripts(node.running, scripts);
    }
    await this.untilOk(READY_TIMEOUT_MS);
    this.#topology = this.#describeTopology();
    this.#epochs = this.#describeEpochs();
  }

  async #restartAll(): Promise<void> {
    await Promise.all(this.#running.map(finishRequests));
    const nodes = this.members.map(({ node }) => node);
    const added = nodes.slice(this.#initial.length);
    await Promise.all(nodes.map((node) => node.halt()));
    this.members.splice(this.#initial.length);
    for (const node of added) {
      await node.close();
      removeDirectory(node.dir);
    }
    await Promise.all(
      this.#initial.map(({ node, nodesConf }) =>
        node.restartAfter(() => {
          node.files.removeMaintainedData();
          node.cluster.rewind(nodesConf);
        }),
      ),
    );
  }

  get #running(): readonly Node[] {
    return this.members.filter(({ node }) => node.isRunning).map(({ node }) => node.running);
  }

  /** True if all nodes are running, no long operation is in progress, and the topology is the initial one. */
  get #isIntact(): boolean {
    return (
      this.members.every(({ node }) => node.isRunning && !node.isChanging && !isBusy(node.running)) &&
      this.conditions.checkNoMigration() === undefined &&
      this.#describeTopology() === this.#topology
    );
  }

  /** Serializes each master's own configEpoch for comparison. */
  #describeEpochs(): string {
    const nodes = this.members.map(({ node }) => node.cluster.state.myself);
    return nodes.map(({ masterId, configEpoch }) => (masterId === null ? configEpoch : "")).join();
  }

  /** Serializes each node's view of the cluster for comparison: the known nodes with their masters and slots. */
  #describeTopology(): string {
    const views = this.members.map(({ node }) => {
      const { nodes } = node.cluster.state;
      const known = [...nodes.values()].map(({ id, masterId, slots }) =>
        JSON.stringify([id, masterId, slotRanges(slots)]),
      );
      return known.toSorted().join();
    });
    return views.join("\n");
  }
}
