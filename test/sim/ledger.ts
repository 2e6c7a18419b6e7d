// The simulator's data checker. Every client write gives its key a unique version. For each key, the checker
// tracks the set of versions that the key may have at the end of a run. Normally that is only the last
// version written on the slot's owner.
//
// The set changes where data loss is by design. For example, replication is asynchronous, so a failover loses
// the writes that the promoted replica had not received. That replica's versions then become the allowed
// versions. Another cause is a forced claim: a master takes a slot without a migration or a vote, while
// another master still claims the slot or has its keys (see forced-claims.ts).
import type { NodeId } from "../../src/cluster/bus/message.ts";
import { isMaster } from "../../src/cluster/node.ts";
import type { ClusterRequest } from "../../src/cluster/requests/request.ts";
import { claims, ForcedClaims } from "./forced-claims.ts";
import type { Version } from "./keys.ts";
import type { SimNode } from "./sim-node.ts";
import type { WorldContext } from "./world-context.ts";

/** A key's version at the end of a run. Undefined means that the key is absent. */
type FinalVersion = Version | undefined;

export class Ledger {
  readonly #allowedVersions = new Map<number, Map<string, Set<FinalVersion>>>();
  /** Masters that were replaced and have not learned of the failover yet. */
  readonly #replaced = new Set<SimNode>();
  /**
   * Promoted replicas whose master completed an atomic import and crashed before any node learned that it
   * owned the slots. These replicas have the imported keys but do not own the slots.
   */
  readonly uninformed = new Set<SimNode>();
  /**
   * For each promoted replica, the slots that its master was importing. The importing state is not
   * replicated, so the replica does not know that it must keep the keys of those slots.
   */
  readonly #inheritedImports = new Map<SimNode, Set<number>>();
  #lastVersion = 0;

  readonly forcedClaims: ForcedClaims;

  constructor(private readonly world: WorldContext) {
    this.forcedClaims = new ForcedClaims(world);
  }

  nextVersion(): Version {
    return ++this.#lastVersion;
  }

  /** Returns the mutable set of versions that a key may have at the end of the run. */
  allowedVersions(slot: number, key: string): Set<FinalVersion> {
    let keys = this.#allowedVersions.get(slot);
    if (keys === undefined) this.#allowedVersions.set(slot, (keys = new Map()));
    let allowedVersions = keys.get(key);
    if (allowedVersions === undefined) keys.set(key, (allowedVersions = new Set([undefined])));
    return allowedVersions;
  }

  /** Records a client write. If two nodes accept writes to the same key, either version may survive. */
  onWrite(node: SimNode, slot: number, key: string, version: FinalVersion, asking: boolean): void {
    this.forcedClaims.closeIfDecided(slot);
    this.#inheritedImports.get(node)?.delete(slot);
    const allowedVersions = this.allowedVersions(slot, key);
    const owner = this.ownerOf(slot);
    const { migrating } = owner?.machine.state.slots ?? {};
    const isAuthoritative = asking
      ? owner !== undefined && migrating?.get(slot) === node.id && !owner.keys.has(slot, key)
      : owner === node;
    // A replaced master may still accept writes. Those writes are lost when the master learns of the
    // failover.
    const isReplaced = asking ? this.#replaced.has(node) : this.#isReplacedOwner(node, slot);
    if (isAuthoritative && !isReplaced) allowedVersions.clear();
    allowedVersions.add(version);
    // The code below applies only to deletions. When the source of a migration fails over, its promoted
    // replica does not know of the migration. A key that a client deletes on that replica may therefore still
    // exist on the target, and may reappear.
    if (version !== undefined) return;
    for (const master of this.mastersWithKey(slot, key))
      if (master !== node && !this.#isReplacedOwner(master, slot))
        allowedVersions.add(master.keys.get(slot, key));
  }

  /**
   * Records that MIGRATE stored a key on the target. If a failover has already replaced the target, the key
   * may be lost, like any other write to that node.
   */
  onKeyMigrated(target: SimNode, slot: number, key: string): void {
    if (this.#replaced.has(target)) this.allowedVersions(slot, key).add(undefined);
  }

  /**
   * Records that a node starts to replicate from a master. The master's dataset will replace the node's
   * dataset.
   */
  onReplicate(node: SimNode): void {
    if (this.forcedClaims.leave(node))
      for (const slot of this.#allowedVersions.keys()) this.#discard(node, slot);
    for (const slot of this.#inheritedImports.get(node) ?? []) this.onClearForImport(node, slot);
    this.#inheritedImports.delete(node);
    this.#replaced.delete(node);
    this.uninformed.delete(node);
  }

  /** Runs an operator's request on a node. Records each slot for which the request causes a forced claim. */
  watchRequest<T>(node: SimNode, { type }: ClusterRequest, run: () => T): T {
    if (type !== "addSlots" && type !== "setSlot" && type !== "bumpEpoch") return run();
    const { configEpoch } = node.machine.state.myself;
    const owned = new Set([...this.#allowedVersions.keys()].filter((slot) => claims(node, slot)));
    const result = run();
    const hasNewEpoch = node.machine.state.myself.configEpoch > configEpoch;
    for (const slot of this.#allowedVersions.keys()) {
      if (!claims(node, slot) || (owned.has(slot) && !hasNewEpoch)) continue;
      if (this.forcedClaims.noteCommand(node, slot, !owned.has(slot))) this.#reviveDeleted(slot);
    }
    return result;
  }

  /**
   * Allows deleted keys of the slot to reappear after a forced claim. `redis-cli --cluster fix` merges the
   * keys of all competing masters, so a replaced master can bring back a key that a client has deleted on
   * another master.
   */
  #reviveDeleted(slot: number): void {
    for (const [key, allowedVersions] of this.#allowedVersions.get(slot) ?? []) {
      if (!allowedVersions.has(undefined)) continue;
      for (const node of this.mastersWithKey(slot, key))
        if (this.#replaced.has(node) && this.forcedClaims.isParty(node, slot))
          allowedVersions.add(node.keys.get(slot, key));
    }
  }

  /** Records that a master is about to delete its keys of a slot that it lost. */
  onDeleteSlotKeys(node: SimNode, slot: number): void {
    if (this.forcedClaims.mayDiscard(node, slot)) this.#discard(node, slot);
  }

  /**
   * Records that a node is about to replace its keys of a slot with the keys from an atomic migration or a
   * full sync.
   */
  onClearForImport(node: SimNode, slot: number): void {
    const isUnprotected = this.#inheritedImports.get(node)?.delete(slot) === true;
    if (isUnprotected && node.keys.countIn(slot) > 0) this.#discard(node, slot);
  }

  /**
   * Records that a master drops its keys of a slot in a documented case of data loss. If the master had an
   * allowed version of a key, the other masters' versions of that key become allowed too. If no other master
   * has the key, its absence becomes allowed.
   */
  #discard(loser: SimNode, slot: number): void {
    for (const [key, allowedVersions] of this.#allowedVersions.get(slot) ?? []) {
      const own = loser.keys.get(slot, key);
      if (!allowedVersions.has(own)) continue;
      const others = this.mastersWithKey(slot, key).filter((node) => node !== loser);
      for (const node of others) allowedVersions.add(node.keys.get(slot, key));
      if (others.length === 0) allowedVersions.add(undefined);
    }
  }

  /** Returns the running node that claims the slot with the highest config epoch. */
  ownerOf(slot: number): SimNode | undefined {
    let owner: SimNode | undefined;
    for (const node of this.world.nodes) {
      if (!node.running) continue;
      const { slots, myself } = node.machine.state;
      if (slots.owner(slot) !== myself) continue;
      if (owner === undefined || myself.configEpoch > owner.machine.state.myself.configEpoch) owner = node;
    }
    return owner;
  }

  /**
   * Records a promotion. The promoted replica's versions become the allowed versions of the keys in its
   * slots.
   */
  onPromoted(promoted: SimNode, master: NodeId | undefined): void {
    const old = this.world.nodes.find((node) => node.id === master);
    if (old === undefined) return;
    const { myself, slots: table } = promoted.machine.state;
    const hasLost = promoted.keys.slots.some((slot) => old.taken.has(slot) && table.owner(slot) !== myself);
    if (hasLost || this.uninformed.has(old)) this.uninformed.add(promoted);
    if (isMaster(old.machine.state.myself)) this.#replaced.add(old);
    this.forcedClaims.notePromotion(promoted, old, this.#allowedVersions.keys());
    const inherited = new Set<number>();
    this.#inheritedImports.set(promoted, inherited);
    const { slots } = promoted.machine.state;
    for (const [slot, keys] of this.#allowedVersions) {
      const isOwner = slots.owner(slot) === promoted.machine.state.myself;
      // True if the old master was the target of a migration of this slot. The last condition covers an
      // import that the old master completed but did not announce before it failed.
      const wasTarget =
        old.machine.state.slots.importing.has(slot) ||
        this.#inheritedImports.get(old)?.has(slot) === true ||
        (claims(old, slot) && !old.machine.state.slots.leaving.has(slot));
      if (wasTarget && !isOwner) inherited.add(slot);
      for (const [key, allowedVersions] of keys) {
        const oldVersion = old.keys.get(slot, key);
        if (!isOwner && !wasTarget && oldVersion === undefined) continue;
        const own = promoted.keys.get(slot, key);
        const others = this.mastersWithKey(slot, key).filter(
          // Find the other masters whose copy of the key may survive. Normally such a master is importing the
          // slot. But the importing state is not replicated, so a target's promoted replica has the keys
          // without that state. Any master with an allowed version therefore counts too.
          (node) =>
            node !== promoted &&
            node !== old &&
            !this.#isReplacedOwner(node, slot) &&
            (node.machine.state.slots.importing.has(slot) || allowedVersions.has(node.keys.get(slot, key))),
        );
        const versions = others.map((node) => node.keys.get(slot, key));
        const mayBeAbsent = allowedVersions.has(undefined);
        if (isOwner) allowedVersions.clear();
        for (const version of [own, oldVersion, ...versions])
          if (version !== undefined) allowedVersions.add(version);
        // The rest of the loop handles a key that the promoted replica should have but lacks. The key may end
        // up absent if that was already allowed, or if every other copy is on a master that may delete it (a
        // replaced or `uninformed` master).
        if (own !== undefined || (!isOwner && oldVersion === undefined)) continue;
        if (mayBeAbsent || others.every((node) => this.uninformed.has(node) || this.#replaced.has(node)))
          allowedVersions.add(undefined);
      }
    }
  }

  /**
   * Returns true for a replaced master that still claims the slot and is not part of a forced claim. Such a
   * master must discard its keys of the slot when it learns of the failover.
   */
  #isReplacedOwner(node: SimNode, slot: number): boolean {
    return this.#replaced.has(node) && claims(node, slot) && !this.forcedClaims.isParty(node, slot);
  }

  /** Returns the masters that have the key, including masters that are down. */
  mastersWithKey(slot: number, key: string): SimNode[] {
    return this.world.nodes.filter((node) => isMaster(node.machine.state.myself) && node.keys.has(slot, key));
  }

  /**
   * Checks the final state, after repairs. Returns an error message if a key is duplicated, is not on its
   * slot's owner or has a disallowed version.
   */
  findViolation(): string | undefined {
    for (const [slot, keys] of this.#allowedVersions) {
      const owner = this.ownerOf(slot);
      for (const [key, allowedVersions] of keys) {
        const mastersWithKey = this.mastersWithKey(slot, key);
        const at = mastersWithKey.map(({ name }) => name).join(" and ");
        if (mastersWithKey.length > 1) return `${key} of slot ${slot} is duplicated on ${at}`;
        if (mastersWithKey.length === 1 && mastersWithKey[0] !== owner)
          return `${key} of slot ${slot} is on ${at}, but the slot's owner is ${owner?.name}`;
        const version = owner?.keys.get(slot, key);
        if (!allowedVersions.has(version))
          return `${key} of slot ${slot} is ${version ?? "absent"}, expected ${[...allowedVersions].join(" or ")}`;
      }
    }
    return undefined;
  }
}
