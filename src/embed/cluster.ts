// A cluster inside the caller's process: the operations behind its handle.
import { Sequence } from "../io/clock.ts";
import { bitmapOf, isSubset, rangeWords, slotsIn } from "../cluster/bus/slot-bitmap.ts";
import { type ClusterNode, isReplica } from "../cluster/node.ts";
import { reasonOf } from "../io/reason.ts";
import { CommandLink } from "../launch/command-link.ts";
import { copyFunctions } from "../launch/functions.ts";
import type { Part } from "../resp/encode.ts";
import type { ReplyValue } from "../resp/reply-reader.ts";
import type {
  AddedNode,
  ClusterCondition,
  ClusterEvent,
  ClusterMember,
  ClusterPredicate,
  EmbeddedCluster,
  SlotMove,
} from "./api.ts";
import { changesSince, pictureOf } from "./changes.ts";
import type { Member } from "./cluster-handle.ts";
import { Conditions } from "./conditions.ts";
import { fill } from "./fill.ts";
import { FirstLayout } from "./first-layout.ts";
import { ClusterNetwork, type Group, type Members } from "./network.ts";
import type { EmbeddedNode } from "./node.ts";
import { masterOfSlot, slotOfKey } from "./placement.ts";
import { type Lack, READY_TIMEOUT_MS, untilNothingLacks } from "./readiness.ts";

export class Cluster {
  /** The public `nodes` array. It follows `members`, and is separate because callers may sort it. */
  readonly handles: ClusterMember[];
  readonly #conditions: Conditions;
  readonly #network = new ClusterNetwork(() => this.members);
  readonly #first: FirstLayout;
  readonly #resets = new Sequence();
  #isStopped = false;

  /**
   * @param addStranger starts one more node, which knows nobody yet
   * @param end ends all nodes; rejects when one of them lost data
   */
  constructor(
    readonly members: Member[],
    private readonly addStranger: () => Promise<Member>,
    private readonly end: () => Promise<void>,
  ) {
    this.#conditions = new Conditions(() => this.members.map(({ node }) => node));
    this.#first = new FirstLayout(members);
    this.handles = members.map(({ handle }) => handle);
  }

  ownerOf(key: string | Uint8Array): Member {
    const slot = slotOfKey(key);
    const master = this.#masterOf(slot);
    const owner = this.members.find(({ handle }) => handle.id === master?.id);
    if (owner?.node.isRunning === true) return owner;
    const why = master === undefined ? "no node" : `port ${master.port}, which does not run,`;
    throw new Error(`${why} serves slot ${slot}`);
  }

  replicaOf(key: string | Uint8Array): Member | undefined {
    const master = this.#masterOf(slotOfKey(key));
    return this.members.find(
      ({ node }) =>
        node.isRunning && master !== undefined && node.cluster.state.myself.masterId === master.id,
    );
  }

  /** @param handle the argument of a predicate */
  async until(
    what: ClusterCondition | ClusterPredicate,
    handle: EmbeddedCluster,
    timeoutMs = READY_TIMEOUT_MS,
  ): Promise<void> {
    if (typeof what === "string") return this.#untilCondition(what, timeoutMs);
    await this.#wait(() => lackOfPredicate(what, handle), `not so within ${timeoutMs} ms`, timeoutMs);
  }

  async #untilCondition(condition: ClusterCondition, timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    await this.#wait(
      this.#conditions.lookFor(condition),
      `not "${condition}" within ${timeoutMs} ms`,
      timeoutMs,
    );
    if (condition === "failed over") this.#conditions.forgetFailovers();
  }

  async failover(replica: ClusterMember): Promise<void> {
    const node = this.#nodeOf(replica);
    await ask(node, "CLUSTER", "FAILOVER");
    const look = (): Lack => {
      const { manual, myself } = node.cluster.state;
      if (!isReplica(myself)) return this.#conditions.unaware(node);
      if (manual.phase === "idle") throw new Error(`port ${node.port} could not take over: see its log`);
      return "it is a replica still";
    };
    await this.#wait(look, `port ${node.port} has not taken over`);
    this.#conditions.forgetFailovers();
  }

  fill(count: number): Promise<readonly string[]> {
    return fill(count, (key) => this.ownerOf(key));
  }

  reset(): Promise<void> {
    return this.#resets.run(() => this.#reset());
  }

  async #reset(): Promise<void> {
    this.#requireStarted();
    this.heal();
    for (const { node } of this.members) node.resume();
    if (!this.#first.isKept || this.#conditions.moving() !== undefined) await this.#first.restore();
    this.#updateHandles();
    for (const { node } of this.members) node.answerAsEver();
    const masters = this.members.filter(({ handle }) => handle.role === "master");
    await Promise.all(masters.map(({ node }) => ask(node, "FLUSHALL")));
    await this.#untilCondition("ok");
    this.#conditions.forgetFailovers();
  }

  async addNode({ replicaOf }: AddedNode = {}): Promise<ClusterMember> {
    this.#requireStarted();
    if (replicaOf !== undefined && isReplica(this.#nodeOf(replicaOf).cluster.state.myself))
      throw new Error(`port ${replicaOf.port} is a replica, and only masters can have one`);
    const member = await this.addStranger();
    const meet = ({ handle: { host, port }, node }: Member): Promise<ReplyValue> =>
      ask(member.node, "CLUSTER", "MEET", host, port, node.running.busPort);
    await Promise.all(this.members.filter(({ node }) => node.isRunning).map(meet));
    this.members.push(member);
    this.#updateHandles();
    await this.#untilCondition("ok");
    if (replicaOf === undefined) await this.#bringFunctions(member);
    else {
      await ask(member.node, "CLUSTER", "REPLICATE", replicaOf.id);
      await this.#untilCondition("ok");
    }
    return member.handle;
  }

  async reshard({ slots, to }: SlotMove): Promise<void> {
    const node = this.#nodeOf(to);
    const id = await ask(node, "CLUSTER", "MIGRATION", "IMPORT", ...rangeWords(slots));
    const wanted = bitmapOf(slotsIn(slots));
    const look = (): Lack => {
      const jobs = this.members.flatMap((each) =>
        each.node.isRunning ? each.node.running.slotMigrations.jobs : [],
      );
      const failed = jobs.find((job) => job.id === id && ["failed", "cancelled"].includes(job.phase));
      if (failed !== undefined) throw new Error(`the slots were not moved: ${failed.message}`);
      return isSubset(wanted, node.cluster.state.myself.slots)
        ? this.#conditions.resharded()
        : `port ${node.port} does not have them yet`;
    };
    await this.#wait(look, "the slots were not moved in time");
  }

  partition(...groups: readonly Group[]): void {
    this.#requireStarted();
    this.#network.partition(groups);
  }

  heal(): void {
    this.#network.heal();
  }

  delay(from: Members, to: Members, ms: number): void {
    this.#requireStarted();
    this.#network.delay(from, to, ms);
  }

  drop(rate: number): void {
    this.#requireStarted();
    this.#network.drop(rate);
  }

  events(): AsyncIterableIterator<ClusterEvent> {
    return changesSince(pictureOf(this.members), () =>
      this.#isStopped ? undefined : pictureOf(this.members),
    );
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.heal(); // or connections would wait for it
    return this.end();
  }

  #updateHandles(): void {
    this.handles.splice(0, Infinity, ...this.members.map(({ handle }) => handle));
  }

  #wait(look: () => Lack | Promise<Lack>, failure: string, timeoutMs = READY_TIMEOUT_MS): Promise<void> {
    const lookWhileThere = (): Lack | Promise<Lack> => {
      this.#requireStarted();
      return look();
    };
    return untilNothingLacks(lookWhileThere, timeoutMs, failure);
  }

  #requireStarted(): void {
    if (this.#isStopped) throw new Error("the cluster was stopped");
  }

  /** Gives a new master those of the first one. */
  async #bringFunctions(to: Member): Promise<void> {
    const from = this.members.find(({ node, handle }) => node.isRunning && handle.role === "master")!;
    const asked = ({ node }: Member) => ({ ask: (...request: readonly Part[]) => ask(node, ...request) });
    await copyFunctions(asked(from), asked(to), (why) => {
      throw new Error(why);
    });
  }

  #nodeOf(member: ClusterMember): EmbeddedNode {
    const own = this.members.find(({ handle }) => handle === member);
    if (own === undefined) throw new Error(`port ${member.port} is no node of this cluster`);
    return own.node;
  }

  #masterOf(slot: number): ClusterNode | undefined {
    const nodes = this.members.map(({ node }) => node);
    return masterOfSlot(slot, nodes);
  }
}

/** Asks a node as a client does. Rejects with a ReplyError when it refuses. */
async function ask({ target }: EmbeddedNode, ...request: readonly Part[]): Promise<ReplyValue> {
  const link = await CommandLink.open(target, READY_TIMEOUT_MS);
  try {
    return await link.ask(...request);
  } finally {
    link.close();
  }
}

/** A predicate that throws is not met yet: a client in it may be refused while things change. */
async function lackOfPredicate(predicate: ClusterPredicate, cluster: EmbeddedCluster): Promise<Lack> {
  try {
    return (await predicate(cluster)) ? undefined : `${predicate} is not met`;
  } catch (error) {
    return `${predicate} is not met: ${reasonOf(error)}`;
  }
}
