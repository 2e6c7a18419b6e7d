// The cluster state machine. It implements gossip, failure detection and failover, and uses no socket, clock
// or disk. The server passes in events and gets back "effects", which are actions for the server to execute
// (see events.ts). Handling one event or request is a "step". A "link" is one cluster bus connection.
//
// Contract for the server that drives the state machine:
// - Startup: create the state machine from nodes.conf (`parseNodesConf`; no nodes = a new node) and call
//   `start` once. Then call `step` with a `tick` every 100 ms, and with every other event as it happens.
//   `nowMs` is steady time (see clock.ts).
// - Loading: send `loaded` once the data set is in memory. If the node starts before that, send `loading`
//   before `start`.
// - Effects: execute all effects of a step, in order, before the next event.
// - Saving: `persist` writes `formatNodesConf(machine.state)` and is always the first effect of its step.
//   With `sync`, the file must be on disk (temporary file, fsync, rename) before the next effect runs. With
//   both `sync` and `brief`, the file must be written first, but the fsync may follow later. Without `sync`,
//   the save may be deferred to the next tick.
// - Failed saves: send `saveFailed` immediately. If the `persist` had `sync`, discard the step's other
//   effects, and reply to the step's request with `saveFailedError`. Retry periodically, and send `saved` on
//   success.
// - Outbound links: `connect` gives a link id and the peer's bus address. Send `linked` when the link is up,
//   and `unlinked` once when it fails or closes.
// - Inbound links: give each accepted connection a negative id that is never reused. Send `accepted` before
//   any of its data, and `unlinked` when it closes.
// - After `disconnect`, close the socket, discard its buffered data and send no more events for that id.
// - Messages: use one LinkCodec per link to encode `send` effects and to decode input. Send each decoded
//   message as `received`, in order, and then any decoding error as `malformed`. Send `partialData` if a
//   chunk completed no message.
// - Requests: commands that change the cluster go through `ask`, which returns the reply immediately. Execute
//   its effects before the client sees the reply. Read-only CLUSTER subcommands are in requests/replies.ts
//   and nodes-conf.ts. Routing reads `serveHere`, then calls `route`.
// - Replication: `replicateFrom` and `promote` set this node's role. Send `replication` when the link to the
//   master goes up or down, and before each tick to update the offset. Also send it as soon as writes are
//   paused after `pauseWrites` (with the final offset and `writesPaused`), and whenever a replica's offset
//   changes during a manual failover.
import { stepChecks } from "../base/invariant.ts";
import { slotsIn } from "../base/slot-bitmap.ts";
import { noteRejectedLink, startAddressCheck } from "./address-check.ts";
import {
  FLAG_FAIL,
  FLAG_HANDSHAKE,
  FLAG_MIGRATE_TO,
  FLAG_MYSELF,
  type BusMessage,
  type LinkId,
} from "./bus/message.ts";
import { encodeOwnMessage } from "./bus/own-messages.ts";
import { addSubscription } from "./bus/pubsub.ts";
import { RunningClock } from "./clock.ts";
import type { ClusterEffect, ClusterEvent } from "./events.ts";
import { ageElection, driveElection } from "./failover/election.ts";
import { ageManual, checkCaughtUp, pingSuccessor } from "./failover/manual-failover.ts";
import { ageShardChange, restoreShardChange } from "./failover/successor.ts";
import { driveList } from "./failover/in-sync/list-changes.ts";
import { ownRecord } from "./failover/in-sync/records.ts";
import { attributesForRemoved } from "./gossip/attributes.ts";
import { broadcastPong, sendHeartbeat, sendNews } from "./gossip/heartbeats.ts";
import { onResolved } from "./gossip/hostnames.ts";
import { sendProbe } from "./gossip/probes.ts";
import { Health } from "./health.ts";
import { intern } from "./interning.ts";
import { checkInvariants } from "./invariants.ts";
import { connectOrWait, onLinkUp, onLinkLost, openLink } from "./links.ts";
import { addFlags, type ClusterNode, hasFailed, isMaster, isReplica, setAddress } from "./node.ts";
import type { NodesConf, SavedNode } from "./nodes-conf.ts";
import { applyLoggedClaim } from "./open-slots.ts";
import type { ClusterOptions, KeyspaceView, Random } from "./options.ts";
import { validatePacket } from "./packet-validation.ts";
import { handlePacket } from "./packets.ts";
import { answerRequest } from "./requests/handlers.ts";
import type { Answer, ClusterRequest } from "./requests/request.ts";
import { replicateFromMaster } from "./roles.ts";
import { RouteTable } from "./route.ts";
import { UNFILLED } from "./slot-table.ts";
import { endSolo, isAlone, settleSlotsWithKeys, settleWhenDue } from "./solo.ts";
import {
  noteReplicatedImports,
  noteResync,
  markMovedSlotsUnverified,
  verifyMovedSlots,
} from "./stale-keys.ts";
import { ClusterState, randomId, type ReplicationFacts } from "./state.ts";
import { recovering } from "./state/in-sync.ts";
import { StepContext, UNSOLICITED_PONGS_PER_TICK } from "./step-context.ts";
import { tick } from "./tick.ts";
import { restoreUnconfirmed } from "./unconfirmed-imports.ts";

export interface ClusterMachine {
  /** The current state, read by CLUSTER replies and by routing. */
  readonly state: Readonly<ClusterState>;
  /** One entry per slot: 1 = serve any request locally, 0 = call `route`. The array is updated in place. */
  readonly serveHere: Uint8Array;
  /**
   * Connects to the nodes from nodes.conf. Call it before the first tick.
   * @param addressWaitMs how long a new solo node postpones keys (see address-check.ts). Default: 0, for no check.
   */
  start(nowMs: number, addressWaitMs?: number): readonly ClusterEffect[];
  step(event: ClusterEvent, nowMs: number): readonly ClusterEffect[];
  ask(
    request: ClusterRequest,
    nowMs: number,
  ): { readonly answer: Answer; readonly effects: readonly ClusterEffect[] };
}

/**
 * Creates the state machine.
 * @param saved the contents of nodes.conf; without nodes, a new node with a random id is created
 * @param random the state machine's only source of randomness
 * @param wallOffsetMs returns how far the wall clock is ahead of `nowMs`. Default: 0.
 */
export function createMachine(
  saved: NodesConf,
  random: Random,
  options: ClusterOptions,
  keyspace: KeyspaceView,
  nowMs: number,
  wallOffsetMs?: () => number,
): ClusterMachine {
  return new Machine(saved, random, options, keyspace, nowMs, new RunningClock(nowMs, wallOffsetMs));
}

/**
 * Delay, in ticks, before an announcement is repeated. An announcement is an unsolicited PONG that reports a
 * change of this node's state.
 *
 * Some peers, such as redis-server, have two connections with this node. Such a peer may read the
 * announcement on one connection before an older PONG on the other. The older PONG then undoes the
 * announcement. Or the peer needs the older PONG to recognize this node, and so ignores the announcement.
 * These peers therefore get the announcement once more, 100 to 200 ms later.
 */
const REPEAT_TICKS = 2;

const MAX_LOGGED_WARNINGS = 100;

/**
 * Number of ticks after `start` during which this node assumes that its peers may be starting too, and may be
 * about to connect (see links.ts).
 */
const START_TICKS = 3;

class Machine implements ClusterMachine {
  readonly state: ClusterState;
  readonly #step: StepContext;
  readonly #routes = new RouteTable();
  readonly #clock: RunningClock;
  readonly #health: Health;
  /** True if the node has started without nodes.conf, or its first run ended during the address check. */
  readonly #isNew: boolean;
  #ticks = 0;
  #healthPending = false;
  /**
   * Set if the last step requested a synchronous save, and used if that save fails. `effects` are the step's
   * effects, and `rollback` undoes the step's changes.
   */
  #unsaved:
    { readonly effects: readonly ClusterEffect[]; readonly rollback: StepContext["rollback"] } | undefined;
  /**
   * The tick at which the last announcement is repeated, or a delayed announcement is first sent; 0 = none is
   * due.
   */
  #repeatAtTick = 0;
  /** Warnings already logged about rejected links. */
  readonly #loggedWarnings = new Set<string>();
  /**
   * True if nothing may be announced before `#repeatAtTick`. A master that becomes a replica waits like this,
   * so that the peers first learn who now owns its slots (see `becomeReplicaOf`).
   */
  #isAnnouncementDelayed = false;

  constructor(
    saved: NodesConf,
    random: Random,
    options: ClusterOptions,
    keyspace: KeyspaceView,
    nowMs: number,
    clock: RunningClock,
  ) {
    const self = saved.nodes.find((node) => (node.flags & FLAG_MYSELF) !== 0);
    this.state = restoreState(saved, self, random, options, nowMs, clock);
    this.#clock = clock;
    this.#step = new StepContext(this.state, keyspace);
    const wasServing = isMaster(this.state.myself) && this.state.myself.slotCount > 0;
    this.#health = new Health(nowMs, wasServing && this.state.nodes.size > 1);
    this.state.configure(options);
    this.state.solo = isAlone(this.state);
    this.#isNew = self === undefined || saved.isAddressUnchecked === true;
    if (this.state.solo && saved.conflictPort === options.port)
      this.state.addressCheck = { phase: "conflict" };
    // A replica can attach before nodes.conf has it, so even a master without a record asks.
    const mayLackWrites = (wasServing && this.state.nodes.size > 1) || ownRecord(this.state) !== undefined;
    if (isMaster(this.state.myself) && mayLackWrites) this.state.status = recovering(nowMs);
    this.#routes.refresh(this.state);
    if (this.#isNew) this.#step.saveNow();
  }

  get serveHere(): Uint8Array {
    return this.#routes.serveHere;
  }

  start(nowMs: number, addressWaitMs = 0): readonly ClusterEffect[] {
    return this.#run(nowMs, () => {
      this.#step.isStarting = true;
      startAddressCheck(this.#step, this.#isNew, addressWaitMs);
      for (const node of this.state.peers()) {
        const hadReplied = node.pongReceivedAtMs !== 0;
        if (hadReplied) openLink(this.#step, node);
        else connectOrWait(this.#step, node);
      }
      replicateFromMaster(this.#step);
    });
  }

  step(event: ClusterEvent, nowMs: number): readonly ClusterEffect[] {
    return this.#run(nowMs, () => {
      this.#handle(event);
      if (!this.state.isLoading) driveElection(this.#step);
      if (this.#step.pending.routes) driveList(this.#step);
    });
  }

  ask(request: ClusterRequest, nowMs: number): { answer: Answer; effects: readonly ClusterEffect[] } {
    let answer: Answer = { error: "ERR" };
    const effects = this.#run(nowMs, () => {
      answer = answerRequest(this.#step, request);
    });
    return { answer, effects };
  }

  #handle(event: ClusterEvent): void {
    const step = this.#step;
    const { state } = this;
    switch (event.type) {
      case "tick":
        if (event.facts !== undefined) this.#onReplication(event.facts);
        step.pongBudget = UNSOLICITED_PONGS_PER_TICK;
        if (this.#healthPending) step.pending.health = true;
        step.isStarting &&= this.#ticks < START_TICKS;
        tick(step, ++this.#ticks);
        if (state.isLoading) return;
        verifyMovedSlots(step);
        return ageShardChange(step);
      case "linked":
        if (state.links.get(event.link)?.probe !== undefined) return sendProbe(step, event.link);
        return onLinkUp(step, event.link, event.localIp);
      case "accepted":
        return this.#accept(event.link, event.localIp, event.remoteIp);
      case "unlinked":
        return onLinkLost(step, event.link, event.isRefused);
      case "partialData": {
        const link = state.links.get(event.link);
        if (link?.node === undefined) return; // only a complete message keeps an unknown peer's link alive
        link.lastReceivedAtMs = step.nowMs;
        if (link.node.dataReceivedAtMs !== 0) link.node.dataReceivedAtMs = step.nowMs;
        return;
      }
      case "received":
        return this.#receive(event.link, event.message);
      case "malformed":
        return this.#refuseLink(event.link, event.reason);
      case "resolved":
        return onResolved(step, event.name, event.ips);
      case "configured": {
        const changesMasterPort = event.options.replicatesOverTls !== state.options.replicatesOverTls;
        state.configure(event.options);
        if (!event.options.solo) endSolo(step);
        for (const link of state.links.values())
          if (attributesForRemoved(state, link) !== undefined) sendHeartbeat(step, link, "pong", undefined);
        if (changesMasterPort) replicateFromMaster(step);
        step.saveSoon();
        step.markTopologyChanged();
        step.pending.announce = true;
        return driveList(step);
      }
      case "saveFailed":
        return this.#onSaveFailed(event.reason, event.ofStep);
      case "saved":
        if (state.saveError === undefined) return;
        state.saveError = undefined;
        return step.log("notice", "The cluster configuration file can be saved again.");
      case "shutdown":
        if (state.term !== undefined) step.broadcast(encodeOwnMessage({ type: "shutdown" }));
        return;
      case "used":
        state.addressCheck = undefined;
        return;
      case "subscribed":
        return addSubscription(step, event.key);
      case "replication":
        return this.#onReplication(event.facts);
      case "imported":
        this.#onReplication(event.facts);
        return noteReplicatedImports(step, event.slots);
      case "claimLogged":
        return applyLoggedClaim(step, event.claim);
      case "loading":
        state.isLoading = true;
        return;
      case "loaded":
        return this.#onLoaded();
      default:
        event satisfies never;
    }
  }

  #onReplication(facts: ReplicationFacts): void {
    const step = this.#step;
    const { state } = this;
    // CLUSTER SLOTS omits replicas with offset 0. So when this replica's offset changes from or to 0, notify
    // the peers immediately.
    const hasData = facts.offset > 0;
    if (isReplica(state.myself) && hasData !== state.replication.offset > 0) step.pending.announce = true;
    if (facts.masterLinkUp && !state.replication.masterLinkUp) noteResync(step);
    const masterLastSeenAtMs =
      facts.masterLastSeenAtMs === 0 ? 0 : this.#clock.fromSteady(facts.masterLastSeenAtMs);
    const haveIndexesChanged = facts.indexes !== state.replication.indexes;
    state.replication = { ...facts, masterLastSeenAtMs };
    // Siblings that disagree about their order would split the vote.
    const master = haveIndexesChanged ? state.masterOf(state.myself) : undefined;
    if (master !== undefined) broadcastPong(step, [master, ...state.replicasOf(master)]);
    checkCaughtUp(step);
    driveList(step);
    if (facts.writesPaused) pingSuccessor(step);
  }

  /**
   * Handles `loaded`. A long load is treated like a restart: a master waits for its peers before it serves.
   */
  #onLoaded(): void {
    const step = this.#step;
    const { state } = this;
    if (state.isLoading) {
      state.isLoading = false;
      this.#health.onResume(step);
      if (state.unsettledSinceMs !== undefined) state.unsettledSinceMs = step.nowMs;
    }
    if (state.status.kind === "recovering") state.status = recovering(step.nowMs);
    restoreUnconfirmed(step);
    markMovedSlotsUnverified(step);
    if (state.slots.unverified.size > 0) step.markTopologyChanged(); // a master announces them as stale
    if (state.unsettledSinceMs === undefined) settleSlotsWithKeys(step, state.nodes.size === 1);
  }

  #accept(id: LinkId, localIp: string, remoteIp: string): void {
    const { nowMs } = this.#step;
    const times = { createdAtMs: nowMs, lastReceivedAtMs: nowMs };
    this.state.links.set(id, { id, inbound: true, node: undefined, ...times, remoteIp, localIp });
  }

  #receive(link: LinkId, message: BusMessage): void {
    if (!this.state.links.has(link)) return; // the link was closed before this message was processed
    const problem = validatePacket(this.state, message);
    if (problem === undefined) handlePacket(this.#step, link, message);
    else this.#refuseLink(link, problem);
  }

  /**
   * Handles `saveFailed`. If the failed save was the last step's synchronous save (`ofStep`), the server has
   * executed none of that step's other effects. The changes that the step made after taking its checkpoint
   * are rolled back, and their effects are dropped. The effects from before the checkpoint are emitted again.
   */
  #onSaveFailed(reason: string, ofStep: boolean): void {
    const step = this.#step;
    const { state } = this;
    const last = ofStep ? this.#unsaved : undefined;
    last?.rollback?.undo();
    step.effects.push(...(last?.effects.slice(0, last.rollback?.effectsBefore) ?? []));
    step.saveSoon();
    if (state.saveError === undefined) {
      const consequence =
        "until it can be saved, this node does not vote and rejects changes to the cluster configuration";
      step.log("warning", `Cannot save the cluster configuration file: ${reason}; ${consequence}.`);
    }
    state.saveError = reason;
  }

  #refuseLink(id: LinkId, reason: string): void {
    const link = this.state.links.get(id);
    if (link === undefined) return;
    this.state.malformed++;
    const { node, remoteIp } = link;
    const peer = node === undefined ? remoteIp : `${node.ip}:${node.port}`;
    this.#warnOnce(`Closing cluster bus link with ${peer}: ${reason}`);
    noteRejectedLink(this.#step, link, reason);
    onLinkLost(this.#step, id);
    this.#step.do({ type: "disconnect", link: id });
  }

  /** Logs each distinct warning once, because a rejected peer reconnects ten times per second. */
  #warnOnce(text: string): void {
    if (this.#loggedWarnings.has(text)) return;
    if (this.#loggedWarnings.size === MAX_LOGGED_WARNINGS) this.#loggedWarnings.clear();
    this.#loggedWarnings.add(text);
    this.#step.log("warning", text);
  }

  // --- End of a step: pending work becomes effects ---

  #run(steadyMs: number, work: () => void): readonly ClusterEffect[] {
    const step = this.#step;
    step.nowMs = this.#clock.advance(steadyMs, this.state.options.nodeTimeoutMs);
    step.effects = [];
    step.rollback = undefined;
    if (this.#clock.stalledMs > this.state.options.nodeTimeoutMs) {
      this.state.resumedAtMs = step.nowMs;
      this.#health.onResume(step);
    }
    if (this.#clock.stalledMs > 0) {
      this.state.reservations.clear(); // the clock stopped while the process was not running, so epochs reserved for slot migrations may have expired unnoticed
      this.state.delayedFails.clear(); // the failed nodes may have recovered while the process was not running
      ageElection(step, this.#clock.stalledMs);
      ageManual(step, this.#clock.stalledMs);
    }
    this.#refreshOffset();
    work();
    settleWhenDue(step);
    this.#updateHealth();
    this.#announce();
    this.#updateRoutes();
    const effects = this.#save();
    if (stepChecks.areOn) checkInvariants(this.state, effects);
    return effects;
  }

  #refreshOffset(): void {
    const { state } = this;
    const offset = isMaster(state.myself) ? this.#step.keyspace.replicationOffset?.() : undefined;
    if (offset !== undefined && offset !== state.replication.offset)
      state.replication = { ...state.replication, offset };
  }

  #updateHealth(): void {
    const { pending } = this.#step;
    if (!pending.health) return;
    pending.health = false;
    this.#healthPending = this.#health.update(this.#step);
  }

  /**
   * Sends a PONG to the peers if this node's state has changed (an announcement), or if they have not been
   * notified of newly met nodes (news). An announcement also carries the news, so each peer gets at most one
   * PONG.
   */
  #announce(): void {
    const step = this.#step;
    const { pending } = step;
    if (step.pongBudget <= 0) return;
    if (pending.announceLater) {
      pending.announceLater = false;
      this.#isAnnouncementDelayed = true;
      this.#repeatAtTick = this.#ticks + REPEAT_TICKS;
    }
    // A failover cannot wait: the voters must know the candidate's role, and clients wait for its promotion.
    // A node is also a master again after a change of role that could not be saved, which must send nothing.
    const { myself, manual, saveError } = this.state;
    const isFailingOver = saveError === undefined && (isMaster(myself) || manual.phase !== "idle");
    if (this.#isAnnouncementDelayed && isFailingOver) {
      this.#isAnnouncementDelayed = false;
      pending.announce = true;
    }
    if (pending.announce && !this.#isAnnouncementDelayed) {
      pending.announce = false;
      this.#repeatAtTick = this.#ticks + REPEAT_TICKS;
      broadcastPong(step);
    } else if (this.#repeatAtTick !== 0 && this.#ticks >= this.#repeatAtTick) {
      pending.announce = false;
      broadcastPong(step, this.#isAnnouncementDelayed ? undefined : withTwoLinks(this.state));
      this.#isAnnouncementDelayed = false;
      this.#repeatAtTick = 0;
    } else if (pending.news) sendNews(step);
    pending.news = false;
  }

  #updateRoutes(): void {
    const step = this.#step;
    if (!step.pending.routes) return;
    step.pending.routes = false;
    this.#routes.refresh(this.state);
    step.do({ type: "routesChanged" });
  }

  #save(): readonly ClusterEffect[] {
    const { pending, effects, rollback } = this.#step;
    const { save } = pending;
    pending.save = "no";
    const sync = save === "sync" || save === "brief";
    this.#unsaved = sync ? { effects, rollback } : undefined;
    if (save === "no") return effects;
    return [
      save === "brief" ? { type: "persist", sync, brief: true } : { type: "persist", sync },
      ...effects,
    ];
  }
}

const withTwoLinks = (state: ClusterState): ClusterNode[] =>
  state.peers().filter(({ link, inbound }) => link !== inbound);

// --- Restoring state from nodes.conf ---

function restoreState(
  saved: NodesConf,
  self: SavedNode | undefined,
  random: Random,
  options: ClusterOptions,
  nowMs: number,
  clock: RunningClock,
): ClusterState {
  const id = self?.id ?? randomId(random);
  const state = new ClusterState(id, options, random, nowMs, clock);
  for (const node of saved.nodes) restoreNode(state, node, node === self, nowMs);
  for (const node of saved.nodes) {
    const master = node.masterId === null ? undefined : state.nodes.get(node.masterId);
    if (master !== undefined) addFlags(master, FLAG_MIGRATE_TO);
  }
  if (self !== undefined) {
    const { slots, myself } = state;
    // A file written by redis-server may list a slot as migrating or importing although its owner has changed
    // since.
    for (const [slot, other] of self.migrating)
      if (other === UNFILLED || (slots.owner(slot) ?? myself) === myself) slots.migrating.set(slot, other);
    for (const [slot, other] of self.importing)
      if (slots.owner(slot) !== myself) slots.importing.set(slot, other);
    for (const [slot, other] of saved.leaving)
      if (slots.owner(slot) === myself) slots.leaving.set(slot, other);
  }
  for (const { start, end } of saved.disowned ?? [])
    for (let slot = start; slot <= end; slot++) state.slots.disown(slot);
  for (const slot of slotsIn(saved.departed ?? [])) state.slots.departed.add(slot);
  if (saved.shardChange !== undefined) restoreShardChange(state, saved.shardChange, nowMs);
  (state.shardMasterOf(state.myself) ?? state.myself).shardId ??= saved.shardId;
  for (const node of state.nodes.values()) node.shardId ??= saved.peerShardIds?.get(node.id);
  for (const [shardId, stored] of saved.shards ?? []) state.shards.set(shardId, stored);
  state.lastVoteEpoch = saved.lastVoteEpoch;
  state.currentEpoch = saved.currentEpoch;
  for (const node of saved.nodes) state.currentEpoch = Math.max(state.currentEpoch, node.configEpoch);
  for (const { record, promisedEpoch } of state.shards.values())
    state.currentEpoch = Math.max(state.currentEpoch, record.epoch, promisedEpoch);
  return state;
}

function restoreNode(state: ClusterState, saved: SavedNode, isSelf: boolean, nowMs: number): void {
  if ((saved.flags & FLAG_HANDSHAKE) !== 0) return;
  const node = isSelf ? state.myself : state.addNode(saved.id, 0, nowMs);
  node.flags = isSelf ? FLAG_MYSELF | (saved.flags & ~FLAG_FAIL) : saved.flags;
  setAddress(node, { ...saved, otherPort: 0 });
  node.hostname = saved.hostname;
  node.shardId = saved.shardId;
  node.knownSinceMs = 0;
  node.masterId = isReplica(node) && saved.masterId !== null ? intern(saved.masterId) : null;
  node.configEpoch = saved.configEpoch;
  node.pongReceivedAtMs = Math.min(state.clock.fromWall(saved.pongReceivedAtMs), nowMs - 1);
  if (hasFailed(node)) node.failedAtMs = nowMs;
  for (const range of saved.slots) state.slots.assignRun(range, node);
}
