// Safety invariants of the cluster protocol. The simulator checks them after every event, under any
// combination of faults.
import { hasSlot, slotRanges, slotsIn } from "../../src/base/slot-bitmap.ts";
import type { BusMessage, NodeId } from "../../src/cluster/bus/message.ts";
import { decodeOwnMessage } from "../../src/cluster/bus/own-messages.ts";
import { mayBeReplaced } from "../../src/cluster/claims.ts";
import { isReplica } from "../../src/cluster/node.ts";
import { parseNodesConf } from "../../src/cluster/nodes-conf.ts";
import { route, type RouteRequest, servesAsking } from "../../src/cluster/route.ts";
import { firstDueAtMs } from "../../src/cluster/tick.ts";
import type { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";

/**
 * Returns "other" if the message carries a vote for another node, "self" if it carries its sender's vote for
 * itself, and undefined if it carries no vote.
 */
function voteIn({ header, body }: BusMessage): "other" | "self" | undefined {
  if (body.type === "authAck") return "other";
  const message = body.type === "module" ? decodeOwnMessage(body) : undefined;
  if (typeof message !== "object") return undefined;
  if (message.type === "grant") return "other";
  const hasVote = header.master === null && header.slots.some((byte) => byte !== 0);
  return message.type === "reserve" && hasVote ? "self" : undefined;
}

/** Returns a write request for one existing key of the slot. */
const writeTo = (slot: number): RouteRequest => ({
  slot,
  crossSlot: false,
  multipleKeys: false,
  write: true,
  asking: false,
  readonly: false,
  migrate: false,
  shardPubsub: false,
  countKeys: () => ({ present: 1, missing: 0 }),
});

export class Invariants {
  /** The slots whose routing is checked after every event. Checking all slots would be too slow. */
  readonly watched = new Set<number>();
  /**
   * Set to true if two masters may get the same config epoch. Normally a majority of the masters votes for an
   * epoch. As in Redis, `SETSLOT NODE` on an importing node, `BUMPEPOCH` and `FAILOVER TAKEOVER` take an epoch
   * without a vote, and so does the master with the smaller ID when it resolves a collision. Two nodes that
   * do so at the same time may pick the same epoch, and keep it until they exchange heartbeats.
   */
  allowsEpochCollisions = false;
  /** Set to true if a replaced master and its promoted replica may both vote. See two-majorities.test.ts. */
  allowsTwoWinners = false;
  /** Each master's vote in each epoch, keyed by "nodeId@epoch". */
  readonly #votes = new Map<string, "other" | "self">();
  readonly #winners = new Map<number, NodeId>();

  constructor(private readonly world: WorldContext) {}

  /**
   * Checks the messages from the last step of a node's state machine, just before they are sent. Any vote or
   * new epoch in the messages must be on disk by now.
   */
  onSend(node: SimNode): void {
    for (const message of node.outgoing.splice(0)) {
      this.#checkVote(node, message);
      this.#checkEpochSaved(node, message);
    }
  }

  /** Checks a node's state after a step of its state machine. */
  onStep(node: SimNode): void {
    const { state } = node.machine;
    const { currentEpoch, lastVoteEpoch, myself } = state;
    if (lastVoteEpoch > currentEpoch) this.world.fail(`${node.name}: lastVoteEpoch above currentEpoch`);
    if (myself.configEpoch > currentEpoch) this.world.fail(`${node.name}: configEpoch above currentEpoch`);
    if (node.epochSeen > currentEpoch) this.world.fail(`${node.name}: currentEpoch decreased`);
    node.epochSeen = currentEpoch;
    if (state.peersDueAtMs > firstDueAtMs(state, Infinity))
      this.world.fail(`${node.name}: peersDueAtMs would skip a peer that is due`);
    this.#checkCounts(node);
    this.#checkClaim(node);
    this.#checkOpen(node);
    this.#checkRoutes(node);
  }

  /** Records that a node won the vote for its config epoch. Each epoch may have only one winner. */
  onEpochWon(node: SimNode): void {
    const { configEpoch } = node.machine.state.myself;
    const other = this.#winners.get(configEpoch);
    if ((other ?? node.name) !== node.name && !this.allowsTwoWinners)
      this.world.fail(`${node.name} and ${other} both won epoch ${configEpoch}`);
    this.#winners.set(configEpoch, node.name);
  }

  /** Checks that a promoted replica has its master's data, unless an operator forced the failover. */
  onPromoted(promoted: SimNode, master: NodeId | undefined): void {
    const old = this.world.nodes.find((node) => node.id === master);
    if (old === undefined || promoted.machine.state.myself.slotCount === 0) return;
    if (promoted.origin !== old.origin && this.world.nowMs > promoted.forcedUntilMs)
      this.world.fail(`${promoted.name} replaced ${old.name} with the dataset of ${promoted.origin}`);
    promoted.origin = old.origin;
  }

  /**
   * Returns an error message if two nodes claim a watched slot with the same epoch. Such a collision is
   * allowed temporarily, because SETSLOT NODE takes an epoch without a vote. The nodes must resolve the
   * collision once they exchange heartbeats.
   */
  findCollision(): string | undefined {
    const claims = new Map<string, string>();
    for (const { name, running, machine } of this.world.nodes) {
      if (!running) continue;
      const { slots, myself } = machine.state;
      for (const slot of this.watched) {
        if (slots.owner(slot) !== myself) continue;
        const claim = `slot ${slot} at epoch ${myself.configEpoch}`;
        const other = claims.get(claim);
        if (other !== undefined) return `${name} and ${other} own ${claim}`;
        claims.set(claim, name);
      }
    }
    return undefined;
  }

  /**
   * Checks a node after it has processed a master's heartbeat. The node must not serve a slot that the sender
   * claims with a higher epoch. If both claim a slot with the same epoch, the node with the smaller ID must
   * have taken a new epoch.
   */
  onMessage(node: SimNode, { header, body }: BusMessage, deferredCollisions: boolean): void {
    if (this.watched.size === 0 || header.master !== null) return;
    if (body.type !== "ping" && body.type !== "pong") return;
    const { state } = node.machine;
    const { sender, configEpoch, slots } = header;
    const { myself } = state;
    if (sender === myself.id || configEpoch < myself.configEpoch) return;
    // Ignore a packet with an outdated epoch.
    if (state.nodes.get(sender)?.configEpoch !== configEpoch) return;
    if (configEpoch === myself.configEpoch) {
      if (myself.id > sender || state.saveError !== undefined) return; // the sender has the smaller ID, or this node cannot save a new epoch yet
      if (deferredCollisions || mayBeReplaced(state)) return; // a replica may have replaced this node, so it takes a new epoch only once its view is up to date
      for (const slot of this.watched)
        if (hasSlot(slots, slot) && state.slots.owner(slot) === myself)
          this.world.fail(
            `${node.name} did not resolve its collision with ${sender} on slot ${slot} at epoch ${configEpoch}`,
          );
      return;
    }
    for (const slot of this.watched) {
      if (!hasSlot(slots, slot) || state.slots.importing.has(slot)) continue;
      if (route(state, writeTo(slot)).type === "here")
        this.world.fail(`${node.name} serves slot ${slot}, which ${sender} owns at epoch ${configEpoch}`);
    }
  }

  /**
   * Checks that an outgoing vote is on the voter's disk, and that the voter has cast no other vote in that
   * epoch, even before a restart.
   */
  #checkVote(node: SimNode, message: BusMessage): void {
    const vote = voteIn(message);
    if (vote === undefined) return;
    const { state } = node.machine;
    if (!node.syncedDisk.includes(`lastVoteEpoch ${state.lastVoteEpoch}`))
      this.world.fail(`${node.name} sent a vote that it had not saved`);
    const key = `${node.id}@${state.lastVoteEpoch}`;
    const before = this.#votes.get(key);
    // A master that requests votes for an epoch also votes for itself. It sends that request to every peer,
    // so a repeated "self" vote is not a second vote.
    if (before !== undefined && (before === "other" || vote === "other"))
      this.world.fail(`${node.name} voted twice at epoch ${state.lastVoteEpoch}`);
    this.#votes.set(key, vote);
  }

  /** Checks that a message carries no epoch that its sender created and has not saved yet. */
  #checkEpochSaved(node: SimNode, { header, body }: BusMessage): void {
    const text = node.syncedDisk;
    if (node.parsed?.text !== text) node.parsed = { text, conf: parseNodesConf(text) };
    const saved = node.parsed.conf;
    const own = saved.nodes.find(({ id }) => id === header.sender);
    if (header.master === null && header.configEpoch > (own?.configEpoch ?? 0))
      this.world.fail(`${node.name} announced its epoch ${header.configEpoch}, which it had not saved`);
    if (body.type === "authRequest" && header.currentEpoch > saved.currentEpoch)
      this.world.fail(
        `${node.name} requested votes for epoch ${header.currentEpoch}, which it had not saved`,
      );
  }

  /** Checks that two masters with the same configEpoch do not serve the same slot. */
  #checkClaim(node: SimNode): void {
    const { myself, slots } = node.machine.state;
    const claim = isReplica(myself)
      ? ""
      : `${myself.configEpoch} ${myself.slotsVersion} ${slots.leaving.size}`;
    if (node.claim === claim) return;
    node.claim = claim;
    if (claim === "" || this.allowsEpochCollisions) return;
    for (const other of this.world.nodes) {
      if (other === node || !other.running) continue;
      const { myself: peer, slots: others } = other.machine.state;
      if (isReplica(peer) || peer.configEpoch !== myself.configEpoch) continue;
      for (const slot of slotsIn(slotRanges(myself.slots)))
        if (hasSlot(peer.slots, slot) && !slots.leaving.has(slot) && !others.leaving.has(slot))
          this.world.fail(
            `${node.name} and ${other.name} both serve slot ${slot} at epoch ${myself.configEpoch}`,
          );
    }
  }

  /** Checks that the per-node slot counts add up to the slot table's count. */
  #checkCounts(node: SimNode): void {
    let counted = 0;
    for (const seen of node.machine.state.nodes.values()) counted += seen.slotCount;
    if (counted !== node.machine.state.slots.assigned)
      this.world.fail(`${node.name}: slot counts do not add up`);
  }

  /**
   * Checks open (migrating or importing) slots. A replica must have none. The other node of the migration
   * must be known. A node must not import a slot that it owns, or migrate a slot that another node owns.
   */
  #checkOpen(node: SimNode): void {
    const { slots, myself, nodes } = node.machine.state;
    if (isReplica(myself) && slots.migrating.size + slots.importing.size > 0)
      this.world.fail(`${node.name} is a replica and has open slots`);
    for (const [slot, id] of slots.importing) {
      if (slots.owner(slot) === myself) this.world.fail(`${node.name} imports slot ${slot}, which it owns`);
      if (!nodes.has(id)) this.world.fail(`${node.name} imports slot ${slot} from an unknown node`);
    }
    for (const [slot, id] of slots.migrating) {
      if ((slots.owner(slot) ?? myself) !== myself)
        this.world.fail(`${node.name} migrates slot ${slot}, which another node owns`);
      if (!nodes.has(id)) this.world.fail(`${node.name} migrates slot ${slot} to an unknown node`);
    }
  }

  /**
   * Checks that the routing fast paths (`serveHere`, `servesAsking`) accept only requests that `route` would
   * serve. Also checks that, without ASKING, a cluster member serves only its own slots.
   */
  #checkRoutes(node: SimNode): void {
    const { state, serveHere } = node.machine;
    for (const slot of this.watched) {
      const verdict = route(state, writeTo(slot)).type;
      if (serveHere[slot] === 1 && verdict !== "here")
        this.world.fail(`${node.name}: the fast path serves slot ${slot}, but route returns ${verdict}`);
      const asked = route(state, { ...writeTo(slot), asking: true }).type;
      if (servesAsking(state, slot) && asked !== "here")
        this.world.fail(
          `${node.name}: the fast path serves slot ${slot} after ASKING, but route returns ${asked}`,
        );
      if (verdict === "here" && !state.solo && state.slots.owner(slot) !== state.myself)
        this.world.fail(`${node.name} serves slot ${slot}, which it does not own`);
    }
  }
}
