// What must hold after every event, whatever went wrong.
import type { BusMessage, NodeId } from "../../src/cluster/bus/message.ts";
import { mayBeReplaced } from "../../src/cluster/claims.ts";
import { isOurs, KINDS } from "../../src/cluster/failover/heirs/messages.ts";
import { isReplica } from "../../src/cluster/node.ts";
import { parseNodesConf } from "../../src/cluster/nodes-conf.ts";
import { route, servesAsking } from "../../src/cluster/route.ts";
import { hasSlot, slotRanges, slotsIn } from "../../src/cluster/bus/slot-bitmap.ts";
import { firstDueAtMs } from "../../src/cluster/tick.ts";
import { plainRequest } from "./requests.ts";
import type { SimNode } from "./sim-node.ts";
import type { Surroundings } from "./surroundings.ts";

/** Whom the sender of a message votes for in it. */
function voteIn({ header, body }: BusMessage): "other" | "self" | undefined {
  if (body.type === "authAck") return "other";
  if (body.type !== "module" || !isOurs(body)) return undefined;
  if (body.kind === KINDS.grant) return "other";
  const hasVote = header.master === null && header.slots.some((byte) => byte !== 0);
  return body.kind === KINDS.reserve && hasVote ? "self" : undefined;
}

export class Invariants {
  /** Slots looked at after every event; the others cost too much. */
  readonly watched = new Set<number>();
  /**
   * A slot has one owner in each epoch, for a majority of the masters votes for an epoch before a replica takes over with it, or a node
   * takes slots whole, or takes them back (src/cluster/requests/reservations.ts). Set this where a node may come by an epoch alone, as Redis's protocol has it:
   *
   * 1. `SETSLOT NODE` at the target of an import, `BUMPEPOCH` and `FAILOVER TAKEOVER`. Their client is answered at once, and the last two are
   *    there for when no majority is.
   * 2. Slots that move whole where most of the other masters are redis-servers, which vote for replicas alone.
   * 3. The master with the smaller id, of two that hear that they have the same epoch. Only 1. and 2. bring them there.
   *
   * Two that do so at a time may draw the same one, and keep it until they hear of each other.
   */
  allowsTwins = false;
  /** Set this where a master that was replaced votes beside its successor: see two-majorities.test.ts. */
  allowsTwoWinners = false;
  /** What each master has voted for in each epoch: another node, or itself. */
  readonly #votes = new Map<string, "other" | "self">();
  readonly #winners = new Map<number, NodeId>();

  constructor(private readonly world: Surroundings) {}

  /** What the last step of a node says is on its way to the wire, and all that had to be saved before is. */
  speaks(node: SimNode): void {
    for (const message of node.speaking.splice(0)) {
      this.#noteVote(node, message);
      this.#checkPromise(node, message);
    }
  }

  /** A node's step is carried out. */
  stepped(node: SimNode): void {
    const { state } = node.machine;
    const { currentEpoch, lastVoteEpoch, myself } = state;
    if (lastVoteEpoch > currentEpoch) this.world.fail(`${node.name}: lastVoteEpoch above currentEpoch`);
    if (myself.configEpoch > currentEpoch) this.world.fail(`${node.name}: configEpoch above currentEpoch`);
    if (node.epochSeen > currentEpoch) this.world.fail(`${node.name}: currentEpoch fell`);
    node.epochSeen = currentEpoch;
    if (state.peersDueAtMs > firstDueAtMs(state, Infinity))
      this.world.fail(`${node.name}: ticks pass over a peer that is due`);
    this.#checkCounts(node);
    this.#checkClaim(node);
    this.#checkOpen(node);
    this.#checkRoutes(node);
  }

  /** Slots were taken, or taken back, under an epoch of the node's own. */
  took(node: SimNode): void {
    if (!this.allowsTwins) this.won(node);
  }

  /** An epoch was voted for: a replica was elected with it, for one. */
  won(node: SimNode): void {
    const { configEpoch } = node.machine.state.myself;
    const other = this.#winners.get(configEpoch);
    if ((other ?? node.name) !== node.name && !this.allowsTwoWinners)
      this.world.fail(`${node.name} and ${other} both won epoch ${configEpoch}`);
    this.#winners.set(configEpoch, node.name);
  }

  /** Nobody is elected to slots whose data it never had, unless somebody wants it so. */
  tookOver(heir: SimNode, master: NodeId | undefined): void {
    const old = this.world.nodes.find((node) => node.id === master);
    if (old === undefined || heir.machine.state.myself.slotCount === 0) return;
    if (heir.origin !== old.origin && this.world.nowMs > heir.forcedUntilMs)
      this.world.fail(`${heir.name} took over from ${old.name} with data of ${heir.origin}`);
    heir.origin = old.origin;
  }

  /**
   * Two nodes that say they own a slot under the same epoch, if there are such. An import is closed without a vote, so
   * two that close one slot's move at a time may draw the same epoch; but once they hear each other one goes higher.
   */
  collision(): string | undefined {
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
   * A node took a heartbeat in: once a master claimed a slot under a greater epoch, the node does not serve it; and if
   * both own it under one epoch, the one with the smaller id has gone higher.
   */
  heard(node: SimNode, { header, body }: BusMessage, deferredCollisions: boolean): void {
    if (this.watched.size === 0 || header.master !== null) return;
    if (body.type !== "ping" && body.type !== "pong") return;
    const { state } = node.machine;
    const { sender, configEpoch, slots } = header;
    const { myself } = state;
    if (sender === myself.id || configEpoch < myself.configEpoch) return;
    // What an old packet says of the past binds nobody.
    if (state.nodes.get(sender)?.configEpoch !== configEpoch) return;
    if (configEpoch === myself.configEpoch) {
      if (myself.id > sender || state.saveFault !== undefined) return; // the sender goes higher, or this node once it can save
      if (deferredCollisions || mayBeReplaced(state)) return; // this node goes higher once it has heard from the cluster
      for (const slot of this.watched)
        if (hasSlot(slots, slot) && state.slots.owner(slot) === myself)
          this.world.fail(
            `${node.name} and ${sender} own slot ${slot} at epoch ${configEpoch}, and it heard so`,
          );
      return;
    }
    for (const slot of this.watched) {
      if (!hasSlot(slots, slot) || state.slots.importing.has(slot)) continue;
      if (route(state, plainRequest(node, slot)).type === "here")
        this.world.fail(`${node.name} serves slot ${slot}, which ${sender} has at epoch ${configEpoch}`);
    }
  }

  /** A vote on the wire must be on the voter's disk, and the only one it gave at that epoch, restarts included. */
  #noteVote(node: SimNode, message: BusMessage): void {
    const vote = voteIn(message);
    if (vote === undefined) return;
    const { state } = node.machine;
    if (!node.syncedDisk.includes(`lastVoteEpoch ${state.lastVoteEpoch}`))
      this.world.fail(`${node.name} spoke a vote it had not saved`);
    const key = `${node.id}@${state.lastVoteEpoch}`;
    const before = this.#votes.get(key);
    // It asks each of the others on the ground of its own vote.
    if (before !== undefined && (before === "other" || vote === "other"))
      this.world.fail(`${node.name} voted twice at epoch ${state.lastVoteEpoch}`);
    this.#votes.set(key, vote);
  }

  /** An epoch of a node's own making is on its disk before anybody hears of it. */
  #checkPromise(node: SimNode, { header, body }: BusMessage): void {
    const text = node.syncedDisk;
    if (node.parsed?.text !== text) node.parsed = { text, conf: parseNodesConf(text) };
    const saved = node.parsed.conf;
    const own = saved.nodes.find(({ id }) => id === header.sender);
    if (header.master === null && header.configEpoch > (own?.configEpoch ?? 0))
      this.world.fail(`${node.name} speaks of its epoch ${header.configEpoch}, which it had not saved`);
    if (body.type === "authRequest" && header.currentEpoch > saved.currentEpoch)
      this.world.fail(`${node.name} asks for votes at epoch ${header.currentEpoch}, which it had not saved`);
  }

  /** Of two masters with one configEpoch none serves a slot that the other serves. */
  #checkClaim(node: SimNode): void {
    const { myself, slots } = node.machine.state;
    const claim = isReplica(myself)
      ? ""
      : `${myself.configEpoch} ${myself.slotsVersion} ${slots.leaving.size}`;
    if (node.claim === claim) return;
    node.claim = claim;
    if (claim === "" || this.allowsTwins) return;
    for (const other of this.world.nodes) {
      if (other === node || !other.running) continue;
      const { myself: twin, slots: others } = other.machine.state;
      if (isReplica(twin) || twin.configEpoch !== myself.configEpoch) continue;
      for (const slot of slotsIn(slotRanges(myself.slots)))
        if (hasSlot(twin.slots, slot) && !slots.leaving.has(slot) && !others.leaving.has(slot))
          this.world.fail(
            `${node.name} and ${other.name} both serve slot ${slot} at epoch ${myself.configEpoch}`,
          );
    }
  }

  /** The slot table and the nodes' own sets say the same. */
  #checkCounts(node: SimNode): void {
    let counted = 0;
    for (const seen of node.machine.state.nodes.values()) counted += seen.slotCount;
    if (counted !== node.machine.state.slots.assigned)
      this.world.fail(`${node.name}: slot counts do not add up`);
  }

  /** What is open is open to somebody known; a replica moves nothing, and nobody imports what it owns. */
  #checkOpen(node: SimNode): void {
    const { slots, myself, nodes } = node.machine.state;
    if (isReplica(myself) && slots.migrating.size + slots.importing.size > 0)
      this.world.fail(`${node.name} is a replica and has open slots`);
    for (const [slot, id] of slots.importing) {
      if (slots.owner(slot) === myself) this.world.fail(`${node.name} imports slot ${slot}, which it owns`);
      if (!nodes.has(id)) this.world.fail(`${node.name} imports slot ${slot} from a stranger`);
    }
    for (const [slot, id] of slots.migrating) {
      if ((slots.owner(slot) ?? myself) !== myself)
        this.world.fail(`${node.name} hands over slot ${slot}, which another owns`);
      if (!nodes.has(id)) this.world.fail(`${node.name} hands over slot ${slot} to a stranger`);
    }
  }

  /** The hot path's table lets nothing through that `route` would not serve; what it serves is the node's own. */
  #checkRoutes(node: SimNode): void {
    const { state, serveHere } = node.machine;
    for (const slot of this.watched) {
      const verdict = route(state, plainRequest(node, slot)).type;
      if (serveHere[slot] === 1 && verdict !== "here")
        this.world.fail(`${node.name}: slot ${slot} is served without a look, but is ${verdict}`);
      const asked = route(state, { ...plainRequest(node, slot), asking: true }).type;
      if (servesAsking(state, slot) && asked !== "here")
        this.world.fail(`${node.name}: slot ${slot} is served after ASKING without a look, but is ${asked}`);
      if (verdict === "here" && !state.solo && state.slots.owner(slot) !== state.myself)
        this.world.fail(`${node.name} serves slot ${slot}, which it does not own`);
    }
  }
}
