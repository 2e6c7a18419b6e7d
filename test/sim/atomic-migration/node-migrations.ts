// Manages the atomic slot migrations of one simulated node, as source and as target. This is the simulator's
// counterpart of src/server/migration/atomic/slot-migrations.ts.
import {
  outcomeOf,
  checkCanExport,
  checkCanImport,
} from "../../../src/cluster/requests/ownership-transfer.ts";
import { isMaster } from "../../../src/cluster/node.ts";
import type { ImportEvent } from "../../../src/migration/slot-import.ts";
import type { Change } from "../replication.ts";
import type { SimNode } from "../sim-node.ts";
import type { World } from "../world.ts";
import type { MigrationMessage } from "./messages.ts";
import { MigrationSource } from "./source.ts";
import type { StreamEnd } from "./streams.ts";
import { MigrationTarget } from "./target.ts";

export class NodeMigrations {
  readonly sources = new Set<MigrationSource>();
  readonly targets = new Set<MigrationTarget>();
  #lastId = 0;

  constructor(
    private readonly world: World,
    private readonly node: SimNode,
  ) {}

  get isBusy(): boolean {
    return this.sources.size + this.targets.size > 0;
  }

  /** Runs CLUSTER MIGRATESLOTS. Returns the migration, or an error message. */
  migrate(slots: readonly number[], target: string): MigrationSource | string {
    const refusal = checkCanExport(this.node.machine.state, slots, target);
    if (refusal !== undefined) return refusal.error;
    for (const other of this.sources)
      if (!other.machine.isOver && other.slots.some((slot) => slots.includes(slot)))
        return "ERR one of the slots is already being migrated";
    return this.#begin(new MigrationSource(this.world, this.node, this.#nextId(), slots, target));
  }

  #nextId(): string {
    return `${this.node.name}/${this.node.incarnation}/${++this.#lastId}`;
  }

  #begin(source: MigrationSource): MigrationSource {
    this.sources.add(source);
    source.begin();
    return source;
  }

  accept(end: StreamEnd<MigrationMessage>): void {
    end.handler = {
      received: (item) => {
        if (item.type !== "request")
          this.world.fail(`${this.node.name} received a ${item.type} outside a migration`);
        const [what, id, ...rest] = item.words;
        if (what === "BEGIN") this.#startImport(end, String(id), String(rest[0]), rest.slice(1).map(Number));
        else if (what === "OUTCOME")
          end.send({ type: "line", line: this.#outcome(String(rest[0]), rest.slice(1).map(Number)) });
        else this.world.fail(`${this.node.name} received ${what} outside a migration`);
      },
      closed: () => {},
    };
  }

  onWrite(change: Change): void {
    for (const source of this.sources) source.onWrite(change);
  }

  tick(): void {
    for (const party of [...this.sources, ...this.targets]) {
      party.tick();
      if (party.machine.isOver) this.#forget(party);
    }
  }

  /**
   * Recovers interrupted migrations after a start or a promotion. An import stores its keys in a separate
   * staging database. Those keys move to the main dataset if this node owns their slot, and are deleted
   * otherwise. An export is resumed if this node does not know whether the target took the slots.
   */
  recover(): void {
    const { node, world } = this;
    const { slots, myself } = node.machine.state;
    if (!isMaster(myself)) return;
    const { replication } = world;
    for (const slot of node.staged.slots) {
      if (slots.owner(slot) === myself) replication.note(node, { note: "arrived", slots: [slot] });
      else
        for (const key of node.staged.in(slot))
          replication.write(node, { slot, key, version: undefined, staged: true });
    }
    const inDoubt = new Map(slots.leaving);
    for (const [slot, target] of node.leaving) {
      const owner = slots.owner(slot);
      if (owner === myself) inDoubt.set(slot, target);
      else if (owner !== undefined)
        for (const key of node.keys.in(slot)) replication.write(node, { slot, key, version: undefined });
    }
    if (node.leaving.size > 0) replication.note(node, { note: "staying", slots: [...node.leaving.keys()] });
    const byTarget = Map.groupBy(inDoubt.keys(), (slot) => inDoubt.get(slot)!);
    const { incarnation } = node;
    // Wait until the current step of the cluster state machine has finished.
    world.later(0, () => {
      if (node.incarnation === incarnation) for (const [id, some] of byTarget) this.#resolveInDoubt(some, id);
    });
  }

  /**
   * Resumes an export whose outcome is unknown because its source crashed. Freezes the slots, so that
   * requests for them are postponed. Then asks the target whether it took ownership of the slots.
   */
  #resolveInDoubt(slots: readonly number[], target: string): void {
    const { node, world } = this;
    const { leaving } = node.machine.state.slots;
    if (!slots.every((slot) => leaving.has(slot))) {
      const answer = world.ask(node.name, {
        type: "freezeSlots",
        slots,
        node: target,
      });
      if ("error" in answer) return;
    }
    world.replication.note(node, { note: "leaving", slots, target });
    this.#begin(new MigrationSource(world, node, this.#nextId(), slots, target, "unconfirmed"));
  }

  #forget(party: MigrationSource | MigrationTarget): void {
    if (party instanceof MigrationSource) this.sources.delete(party);
    else this.targets.delete(party);
  }

  #startImport(end: StreamEnd<MigrationMessage>, id: string, source: string, slots: readonly number[]): void {
    const refusal = checkCanImport(this.node.machine.state, slots, source);
    if (refusal !== undefined) return end.send({ type: "line", line: `-${refusal.error}` });
    this.#abortImports(slots, { type: "closed", reason: "the source started a new migration" });
    this.targets.add(new MigrationTarget(this.world, this.node, id, source, slots, end));
  }

  /**
   * Handles an OUTCOME request, with which a source asks whether this node took the slots. Aborts any import
   * of the slots first, so that the answer cannot change later.
   */
  #outcome(source: string, slots: readonly number[]): string {
    this.#abortImports(slots, { type: "outcomeRequested" });
    const outcome = outcomeOf(this.node.machine.state, slots, source);
    return outcome === undefined ? "-ERR a third node owns the slots" : `+${outcome}`;
  }

  #abortImports(slots: readonly number[], event: ImportEvent): void {
    for (const target of this.targets)
      if (target.slots.some((slot) => slots.includes(slot))) target.feed(event);
  }
}
