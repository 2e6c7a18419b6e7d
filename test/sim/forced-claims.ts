// Tracks forced slot claims, so that the data checker (ledger.ts) can allow the data loss that such claims
// are documented to cause.
//
// A forced claim comes from an operator command or from an epoch that no majority voted for. It starts a
// contest: two masters claim one slot, or a master claims a slot whose keys are on another master. The master
// with the higher config epoch wins, even if its data is older.
import { isMaster } from "../../src/cluster/node.ts";
import type { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";

interface Contest {
  readonly masters: Set<SimNode>;
  /**
   * Masters that were down, paused, partitioned or replaced during the contest. Only these masters may delete
   * their keys of the slot when they lose the contest. Any other master must keep its keys, so that
   * `redis-cli --cluster fix` can move them to the winner.
   */
  readonly stale: Set<SimNode>;
}

/** True if the node is a master that owns the slot in its own view, running or not. */
export const claims = ({ machine: { state } }: SimNode, slot: number): boolean =>
  isMaster(state.myself) && state.slots.owner(slot) === state.myself;

export class ForcedClaims {
  readonly #contests = new Map<number, Contest>();

  constructor(private readonly world: WorldContext) {}

  /**
   * Records that an operator gave a master a slot or a new epoch. The final SETSLOT NODE of a migration
   * starts no contest, because the source has no keys left.
   * @param isNewOwner true if the master did not own the slot before the command
   * @returns true if another master contests the slot
   */
  noteCommand(node: SimNode, slot: number, isNewOwner: boolean): boolean {
    const competitors = this.#masters().filter((other) => {
      if (other === node) return false;
      const hasKeys = other.keys.countIn(slot) > 0;
      if (!claims(other, slot)) return isNewOwner && hasKeys;
      return hasKeys || other.machine.state.slots.migrating.get(slot) !== node.id;
    });
    if (competitors.length > 0) this.#open(slot, [node, ...competitors]);
    return competitors.length > 0;
  }

  /**
   * Records that the replica `promoted` replaced the master `old`. Normally `promoted` has the higher config
   * epoch. But `old` may have taken an even higher epoch without a vote, and failed before announcing it. In
   * that case a contest starts. `promoted` also joins every contest of `old` for `slots`.
   */
  notePromotion(promoted: SimNode, old: SimNode, slots: Iterable<number>): void {
    const isOutranked = old.machine.state.myself.configEpoch > promoted.machine.state.myself.configEpoch;
    for (const slot of slots) {
      if (isOutranked && claims(old, slot) && claims(promoted, slot)) this.#open(slot, [promoted, old]);
      const contest = this.#contests.get(slot);
      if (contest?.masters.has(old) !== true) continue;
      contest.masters.add(promoted);
      contest.stale.add(promoted).add(old);
    }
  }

  /**
   * Marks the node as stale in every contest if its cluster view is not up to date. Called after each step of
   * the node's state machine.
   */
  noteStep(node: SimNode): void {
    if (node.machine.state.isCurrent) return;
    for (const { stale } of this.#contests.values()) stale.add(node);
  }

  /** Ends a slot's contest once a single master claims the slot or holds its keys. */
  closeIfDecided(slot: number): void {
    if (!this.#contests.has(slot)) return;
    const involved = this.#masters().filter((node) => claims(node, slot) || node.keys.countIn(slot) > 0);
    if (involved.length <= 1) this.#contests.delete(slot);
  }

  isParty(node: SimNode, slot: number): boolean {
    return this.#contests.get(slot)?.masters.has(node) === true;
  }

  /** True if the master may delete its keys of the slot. */
  mayDiscard(node: SimNode, slot: number): boolean {
    const contest = this.#contests.get(slot);
    return contest !== undefined && contest.masters.has(node) && contest.stale.has(node);
  }

  /**
   * Removes a master that became a replica from all contests. Returns true if the node was in a contest.
   * Losing its last slot in that contest may explain why the node became a replica.
   */
  leave(node: SimNode): boolean {
    let wasParty = false;
    for (const { masters } of this.#contests.values()) if (masters.delete(node)) wasParty = true;
    return wasParty;
  }

  #open(slot: number, parties: readonly SimNode[]): void {
    const contest = this.#contests.get(slot) ?? { masters: new Set(), stale: new Set() };
    this.#contests.set(slot, contest);
    for (const node of parties) {
      contest.masters.add(node);
      if (!node.isResponsive || !node.machine.state.isCurrent) contest.stale.add(node);
    }
  }

  #masters(): SimNode[] {
    return this.world.nodes.filter((node) => isMaster(node.machine.state.myself));
  }
}
