// Implements `reset()`, which returns a server, a cluster or a Sentinel set to its initial state. If possible,
// the nodes are reset in place (without a restart), which takes milliseconds and keeps idle clients connected.
// Otherwise all nodes restart in their initial roles.
import { pause } from "../../io/clock.ts";
import type { Node } from "../../server/node.ts";
import {
  disconnectStatefulClients,
  finishRequests,
  flushData,
  inDomain,
  isBusy,
  loadScripts,
  releaseRequests,
  resetStatistics,
  restoreDebugSettings,
  restoreSettings,
  restoreUsers,
  unblockClients,
} from "../nodes/node-reset.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { untilMet, READY_TIMEOUT_MS } from "../nodes/readiness.ts";
import type { Setup } from "./setup.ts";
import type { Topology } from "./topology.ts";
import { definitionsOf, IndexReplacement } from "./indexes.ts";
import type { CatalogEntries } from "../../search/catalog.ts";

/** If the nodes are not healthy within this time after an in-place reset, they are restarted. */
const IN_PLACE_TIMEOUT_MS = 10_000;

/** One call of `reset`. */
export class Reset {
  /**
   * @param initial the setup of each initial node at startup
   * @param keepsSetup true to undo only writes to keys, injected faults and topology changes
   * @param requireStarted throws an Error once the handle has been stopped
   */
  constructor(
    private readonly topology: Topology,
    private readonly initial: ReadonlyMap<EmbeddedNode, Setup>,
    private readonly keepsSetup: boolean,
    private readonly requireStarted: () => void,
  ) {}

  async run(): Promise<void> {
    for (const node of this.#all) node.resume();
    for (const node of running(this.#all)) releaseRequests(node);
    await pause(1); // let postponed and in-flight requests run before the data is deleted
    this.requireStarted();
    if (!this.keepsSetup) await Promise.all(this.#running.map(unblockClients));
    if (!(await this.#resetInPlace())) await this.#resetByRestart();
    // Otherwise the keys would return if the node were killed before its next write to the AOF.
    for (const node of this.#running) inDomain(node, () => node.aof.finish());
    if (this.keepsSetup) return;
    for (const node of this.topology.nodes) node.files.removeUnmaintainedSnapshot();
    for (const node of this.#running) resetStatistics(node);
  }

  /** @returns false if the nodes have to restart */
  async #resetInPlace(): Promise<boolean> {
    if (!this.#isIntact) return false;
    if (!this.keepsSetup && !this.#undoSetup()) return false;
    const indexesOf = this.#planIndexes();
    for (const node of this.topology.nodes)
      this.#flush(node.running, indexesOf(node), this.keepsSetup ? undefined : []);
    try {
      await this.#untilReady(IN_PLACE_TIMEOUT_MS);
    } catch {
      return false;
    }
    return this.#isIntact; // check again: an election that was in progress may have changed the topology
  }

  /** @returns false if the nodes have to restart */
  #undoSetup(): boolean {
    const initial = [...this.initial];
    if (this.topology.hasChangedSetup()) return false;
    if (initial.some(([node, { users }]) => users.needsRestart(node.running.layers.access.acl.users)))
      return false;
    if (!initial.every(([node, { settings }]) => restoreSettings(node.running, settings))) return false;
    const ports = this.topology.nodes.map(({ port }) => port);
    for (const [{ running: node }, { users }] of initial) {
      disconnectStatefulClients(node, ports);
      restoreUsers(node, users);
      restoreDebugSettings(node);
    }
    return true;
  }

  async #resetByRestart(): Promise<void> {
    const { keepsSetup, topology } = this;
    if (keepsSetup) await Promise.all(this.#running.map(unblockClients));
    const states = [...this.initial].map(([node, { users }]) => ({ node, users, code: node.code }));
    const indexesOf = this.#planIndexes();
    await Promise.all(this.#running.map((node) => finishRequests(node, `the ${topology.name} was reset`)));
    this.requireStarted();
    await Promise.all(this.#all.map((node) => node.killIncludingRestarts()));
    this.requireStarted();
    await topology.startAgain();
    for (const { node, users, code } of states) {
      if (!keepsSetup) restoreUsers(node.running, users);
      this.#flush(node.running, indexesOf(node), keepsSetup ? code.libraries : []);
      loadScripts(node.running, code.scripts);
    }
    await this.#untilReady(READY_TIMEOUT_MS);
    topology.markInitial();
  }

  /** Reads the search indexes of all nodes. The result returns the entries that a node has after the reset. */
  #planIndexes(): (node: EmbeddedNode) => CatalogEntries {
    const { name, nodes } = this.topology;
    const replacement = new IndexReplacement(nodes);
    const keptOf = (node: EmbeddedNode) =>
      this.keepsSetup ? definitionsOf(name === "cluster" ? nodes : [node]) : new Map<number, never>();
    const kept = new Map(nodes.map((node) => [node, keptOf(node)]));
    return (node) => replacement.entriesFor(node.running, kept.get(node)!);
  }

  #flush(node: Node, indexes: CatalogEntries, libraries: readonly Uint8Array[] | undefined): void {
    if (this.topology.hasForeignMaster !== true) flushData(node, indexes, libraries);
  }

  #untilReady(timeoutMs: number): Promise<void> {
    const check = this.topology.createReadyCheck();
    const failure = `timed out after ${timeoutMs} ms waiting for "ok"`;
    return untilMet(() => (this.requireStarted(), check()), timeoutMs, failure);
  }

  get #all(): readonly EmbeddedNode[] {
    return [...(this.topology.sentinels ?? []), ...this.topology.nodes];
  }

  /** The running masters and replicas. */
  get #running(): readonly Node[] {
    return running(this.topology.nodes);
  }

  /** True if all nodes are running, no long operation is in progress, and the topology is the initial one. */
  get #isIntact(): boolean {
    const isIdle = (node: EmbeddedNode): boolean =>
      node.isRunning && !node.isChanging && !isBusy(node.running);
    return this.#all.every(isIdle) && this.topology.isIntact();
  }
}

const running = (nodes: readonly EmbeddedNode[]): readonly Node[] =>
  nodes.filter(({ isRunning }) => isRunning).map((node) => node.running);
