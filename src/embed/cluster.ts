// An embedded cluster, which runs in the caller's process. Implements the operations behind the public
// `EmbeddedCluster` handle.
import { copyFunctions } from "../admin/functions.ts";
import { bitmapOf, isSubset, rangeWords, slotsIn } from "../base/slot-bitmap.ts";
import { CommandLink, withLink } from "../client/command-link.ts";
import { causeOf } from "../client/errors.ts";
import { isReplica } from "../cluster/node.ts";
import { removeDirectory } from "../io/disk.ts";
import { reasonOf } from "../io/reason.ts";
import { PINNED_DIRECTIVE } from "../local-cluster/pinned-marker.ts";
import type { Part } from "../resp/encode.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import type {
  ClusterCondition,
  ClusterEvent,
  ClusterMember,
  ClusterPredicate,
  EmbeddedCluster,
  ProxyEndpoint,
  SlotRange,
} from "./api.ts";
import { changesSince, snapshotOf } from "./changes.ts";
import { Conditions } from "./conditions.ts";
import { fill } from "./fill.ts";
import type { Member } from "./member.ts";
import { ClusterNetwork } from "./network.ts";
import { inDomain } from "./nodes/node-reset.ts";
import type { EmbeddedNode } from "./nodes/node.ts";
import { type UnmetCondition, READY_TIMEOUT_MS, untilMet } from "./nodes/readiness.ts";
import { masterOfSlot, slotOfKey } from "./placement.ts";
import type { EmbeddedProxy } from "./proxy.ts";
import { trackCall } from "./requests/calls.ts";
import { requireCapacity } from "./reshard-capacity.ts";
import { Services } from "./services.ts";
import { ClusterTopology } from "./state/cluster-topology.ts";
import { State } from "./state/state.ts";

export class Cluster {
  /** The public `nodes` array. It mirrors `members`, but is a separate array because callers may sort it. */
  readonly handles: ClusterMember[];
  readonly services = new Services(() => this.#requireStarted());
  readonly state: State;
  readonly #conditions: Conditions;
  readonly #network = new ClusterNetwork(() => this.members);
  #proxy: EmbeddedProxy | undefined;
  #resetCount = 0;
  #isStopped = false;

  /**
   * @param startExtraNode starts a new node that has not met any other node yet
   * @param end stops all nodes; rejects if a node could not save its data
   */
  constructor(
    readonly members: Member[],
    private readonly startExtraNode: () => Promise<Member>,
    private readonly end: () => Promise<void>,
  ) {
    this.#conditions = new Conditions(() => this.#nodes);
    this.state = new State(
      new ClusterTopology(
        members,
        this.#conditions,
        (from, to) => this.#network.isPartitioned(from, to),
        (reset, keepsSetup) => this.#reset(reset, keepsSetup),
      ),
    );
    this.handles = members.map(({ handle }) => handle);
  }

  ownerOf(slot: number): Member {
    const master = masterOfSlot(slot, this.#nodes);
    const owner = this.members.find(({ handle }) => handle.id === master?.id);
    if (owner?.node.isRunning === true) return owner;
    const reason = master === undefined ? "no node" : `port ${master.port}, which is not running,`;
    throw new Error(`${reason} serves slot ${slot}`);
  }

  replicaOf(slot: number): Member | undefined {
    const master = masterOfSlot(slot, this.#nodes);
    return this.members.find(
      ({ node }) =>
        node.isRunning && master !== undefined && node.cluster.state.myself.masterId === master.id,
    );
  }

  /** @param handle the public handle, which is passed to a predicate */
  async until(
    what: ClusterCondition | ClusterPredicate,
    handle: EmbeddedCluster,
    timeoutMs: number,
  ): Promise<void> {
    if (typeof what === "string") return this.#untilCondition(what, timeoutMs);
    await this.#wait(() => checkPredicate(what, handle), `timed out after ${timeoutMs} ms`, timeoutMs);
  }

  async #untilCondition(condition: ClusterCondition, timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    await this.#wait(
      this.#conditions.createCheck(condition),
      `timed out after ${timeoutMs} ms waiting for "${condition}"`,
      timeoutMs,
    );
    if (condition === "failed over") this.#conditions.forgetFailovers();
    await this.#proxy?.catchUp();
  }

  async failover(node: EmbeddedNode): Promise<void> {
    await ask(node, "CLUSTER", "FAILOVER");
    const check = (): UnmetCondition => {
      const { manual, myself } = node.cluster.state;
      if (!isReplica(myself)) return this.#conditions.checkPromotionKnown(node);
      if (manual.phase === "idle") throw new Error(`the failover to port ${node.port} failed: see its log`);
      return "it is still a replica";
    };
    await this.#wait(check, `the failover to port ${node.port} timed out`);
    this.#conditions.forgetFailovers();
  }

  fill(count: number): Promise<readonly string[]> {
    return trackCall(this.members[0]!.node, (call) =>
      fill(count, (key) => this.ownerOf(slotOfKey(key)), call),
    );
  }

  async proxy(): Promise<ProxyEndpoint> {
    const loaded = await import("./proxy.ts");
    this.#proxy = await this.services.open("proxy", () => loaded.EmbeddedProxy.start(() => this.#nodes));
    return this.#proxy.endpoint;
  }

  async #reset(resetNodes: () => Promise<void>, keepsSetup: boolean): Promise<void> {
    if (!keepsSetup) this.#proxy?.disconnectStatefulClients();
    this.#resetCount++;
    this.heal();
    await resetNodes().finally(() => this.#updateHandles());
    this.#conditions.forgetFailovers();
    await this.#proxy?.catchUp();
  }

  /** @param master the master that the new node replicates; undefined adds a master without slots */
  async addNode(master: EmbeddedNode | undefined): Promise<ClusterMember> {
    const resetCount = await this.state.inTurn(async () => this.#resetCount); // waits for a reset in progress
    this.#requireStarted();
    if (master !== undefined && isReplica(master.cluster.state.myself))
      throw new Error(`port ${master.port} is a replica: replicaOf must be a master`);
    const member = await this.startExtraNode();
    if (resetCount !== this.#resetCount) {
      await member.node.stopPermanently();
      removeDirectory(member.node.dir);
      throw new Error("the cluster was reset while the node was being added");
    }
    // Register the node before CLUSTER MEET, so that a later `reset` removes the node even if joining fails.
    this.members.push(member);
    this.#updateHandles();
    // CONFIG SET may have enabled the directive, without which the node could not take a pinned database.
    const { running } = member.node;
    if (this.#nodes.some((node) => node.isRunning && node.running.keys.pinned.isOn))
      inDomain(running, () => running.config.set([[PINNED_DIRECTIVE, "yes"]], true));
    await this.#join(member.node);
    await this.#untilCondition("ok");
    if (master === undefined) await this.#copyFunctionsTo(member);
    else {
      await ask(member.node, "CLUSTER", "REPLICATE", master.cluster.id);
      await this.#untilCondition("ok");
    }
    return member.handle;
  }

  /** Waits until a new node knows another node. Repeats CLUSTER MEET whenever all handshakes have expired. */
  #join(added: EmbeddedNode): Promise<void> {
    const meet = ({ node }: Member): Promise<ReplyValue> =>
      ask(added, "CLUSTER", "MEET", node.host, node.port, node.running.busPort);
    const check = async (): Promise<UnmetCondition> => {
      const { peerCount, handshakeCount } = added.cluster.state;
      if (peerCount > 0 || !added.isRunning) return undefined;
      const others = this.members.filter(({ node }) => node.isRunning && node !== added);
      if (handshakeCount === 0) await Promise.all(others.map(meet));
      return "no node has replied to CLUSTER MEET";
    };
    return this.#wait(check, `port ${added.port} timed out joining the cluster`);
  }

  async reshard(slots: readonly SlotRange[], node: EmbeddedNode, allowEviction: boolean): Promise<void> {
    await requireCapacity(this.#nodes, slotsIn(slots), node, allowEviction);
    const id = await ask(node, "CLUSTER", "MIGRATION", "IMPORT", ...rangeWords(slots));
    const wanted = bitmapOf(slotsIn(slots));
    const check = (): UnmetCondition => {
      const jobs = this.members.flatMap((each) =>
        each.node.isRunning ? each.node.running.layers.migration.slotMigrations.jobs : [],
      );
      const failed = jobs.find((job) => job.id === id && ["failed", "cancelled"].includes(job.phase));
      if (failed !== undefined) throw new Error(`the slot migration failed: ${failed.message}`);
      return isSubset(wanted, node.cluster.state.myself.slots)
        ? this.#conditions.checkResharded()
        : `port ${node.port} does not own the slots yet`;
    };
    // The target first indexes the keys for search, which can take minutes. The time limit starts again meanwhile.
    for (let lastWork = 0; ;)
      try {
        return await this.#wait(check, "the slot migration timed out");
      } catch (error) {
        const work = this.#countImportWork();
        if (work === lastWork) throw error;
        lastWork = work;
      }
  }

  #countImportWork(): number {
    const nodes = this.members.flatMap(({ node }) => (node.isRunning ? node.running : []));
    return nodes.reduce((sum, { layers }) => sum + (layers.search.maintenance.countImportWork() ?? 0), 0);
  }

  /** The network fault injector. Throws an Error if the cluster has been stopped. */
  get network(): ClusterNetwork {
    this.#requireStarted();
    return this.#network;
  }

  heal(): void {
    this.#network.heal();
  }

  events(): AsyncIterableIterator<ClusterEvent> {
    return changesSince(snapshotOf(this.members), () =>
      this.#isStopped ? undefined : snapshotOf(this.members),
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.state.stop();
    this.heal(); // otherwise injected network faults would keep connections from closing
    await this.services.stop();
    await this.end();
  }

  #updateHandles(): void {
    this.handles.splice(0, Infinity, ...this.members.map(({ handle }) => handle));
  }

  #wait(
    check: () => UnmetCondition | Promise<UnmetCondition>,
    failure: string,
    timeoutMs = READY_TIMEOUT_MS,
  ): Promise<void> {
    const checkUnlessStopped = (): UnmetCondition | Promise<UnmetCondition> => {
      this.#requireStarted();
      return check();
    };
    return untilMet(checkUnlessStopped, timeoutMs, failure);
  }

  #requireStarted(): void {
    if (this.#isStopped) throw new Error("the cluster was stopped");
  }

  /** Copies the function libraries of the first running master to a new master. */
  async #copyFunctionsTo(to: Member): Promise<void> {
    const from = this.members.find(({ node, handle }) => node.isRunning && handle.role === "master")!;
    const open = ({ node }: Member): Promise<CommandLink> => CommandLink.open(node.target, READY_TIMEOUT_MS);
    await withLink(open(from), (source) =>
      withLink(open(to), (target) => copyFunctions(source, target)),
    ).catch((error: unknown) => Promise.reject(causeOf(error)));
  }

  get #nodes(): readonly EmbeddedNode[] {
    return this.members.map(({ node }) => node);
  }
}

/** Sends one command to a node over a new client connection. Rejects with a ReplyError on an error reply. */
const ask = ({ target }: EmbeddedNode, ...request: readonly Part[]): Promise<ReplyValue> =>
  withLink(CommandLink.open(target, READY_TIMEOUT_MS), (link) => link.ask(...request)).catch(
    (error: unknown) => Promise.reject(causeOf(error)),
  );

/**
 * Returns undefined if the predicate is true, otherwise a text that describes the unmet condition. An
 * exception counts as false, because a client that the predicate uses may get errors while the topology
 * changes.
 */
async function checkPredicate(
  predicate: ClusterPredicate,
  cluster: EmbeddedCluster,
): Promise<UnmetCondition> {
  try {
    return (await predicate(cluster)) ? undefined : `${predicate} is not met`;
  } catch (error) {
    return `${predicate} is not met: ${reasonOf(error)}`;
  }
}
