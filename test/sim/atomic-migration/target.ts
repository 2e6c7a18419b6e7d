// Drives the production import state machine (`SlotImport`) on the simulated target of an atomic slot
// migration. This is the simulator's counterpart of src/server/migration/atomic/slot-target.ts.
import { checkCanImport } from "../../../src/cluster/requests/ownership-transfer.ts";
import { SlotImport, type ImportEffect, type ImportEvent } from "../../../src/migration/slot-import.ts";
import type { SimNode } from "../sim-node.ts";
import type { World } from "../world.ts";
import type { MigrationMessage } from "./messages.ts";
import type { StreamEnd } from "./streams.ts";

export class MigrationTarget {
  readonly machine: SlotImport;

  constructor(
    private readonly world: World,
    readonly node: SimNode,
    readonly id: string,
    readonly source: string,
    readonly slots: readonly number[],
    private readonly end: StreamEnd<MigrationMessage>,
  ) {
    const { nodeTimeoutMs } = node.machine.state.options;
    this.machine = new SlotImport(nodeTimeoutMs / 2, world.nowMs);
    for (const slot of slots) {
      world.ledger.onClearForImport(node, slot);
      for (const key of node.keys.in(slot)) world.replication.write(node, { slot, key, version: undefined });
      this.#deleteStaged(slot);
    }
    end.handler = {
      received: (item) => this.#received(item),
      closed: () => this.feed({ type: "closed", reason: "the source closed the connection" }),
    };
    this.#reply("+OK");
  }

  tick(): void {
    const { phase } = this.machine;
    const refusal =
      phase === "taken" ? undefined : checkCanImport(this.node.machine.state, this.slots, this.source);
    if (refusal !== undefined) this.feed({ type: "closed", reason: refusal.error });
    this.feed({ type: "tick" });
  }

  feed(event: ImportEvent): void {
    this.#execute(this.machine.step(event, this.world.nowMs));
  }

  #received(item: MigrationMessage): void {
    const { world, node, machine } = this;
    machine.onData(world.nowMs);
    if (machine.isOver) return;
    if (item.type === "key") {
      const { slot, key, version } = item;
      return world.replication.write(node, { slot, key, version, staged: true });
    }
    if (machine.phase === "snapshot") this.feed({ type: "copied" });
    if (item.type === "change") return world.replication.write(node, { ...item.change, staged: true });
    if (item.type !== "request") return;
    const [what, value] = item.words;
    if (what === "MARK") this.feed({ type: "marked", mark: Number(value) });
    else if (what === "TAKE") this.feed({ type: "takeRequested", epoch: Number(value) });
    else world.fail(`${node.name} received an unexpected ${what} during a migration`);
  }

  #execute(effects: readonly ImportEffect[]): void {
    const { world, node, slots, source } = this;
    for (const effect of effects) {
      switch (effect.type) {
        case "send":
          this.#reply(effect.line);
          break;
        case "waitForReplicas":
          world.replication.whenReplicated(node, effect.withinMs, () =>
            this.feed({ type: "replicasCaughtUp" }),
          );
          break;
        case "reserve": {
          const answer = world.ask(node.name, { type: "reserveEpoch", slots, from: source });
          this.feed({ type: "reserved", epoch: "error" in answer ? undefined : Number(answer.status) });
          break;
        }
        case "take": {
          const answer = world.ask(node.name, { type: "takeSlots", slots, source, epoch: effect.epoch });
          if (!("error" in answer)) world.invariants.onSlotsTaken(node);
          this.feed({ type: "answered", refusal: "error" in answer ? answer.error : undefined });
          break;
        }
        case "adopt":
          world.replication.note(node, { note: "arrived", slots });
          break;
        case "discard":
          for (const slot of slots) this.#deleteStaged(slot);
          world.ask(node.name, { type: "cancelReservations", slots, from: source });
          break;
        case "ended":
          this.end.close();
          break;
        default:
          effect satisfies never;
      }
    }
  }

  #deleteStaged(slot: number): void {
    for (const key of this.node.staged.in(slot))
      this.world.replication.write(this.node, { slot, key, version: undefined, staged: true });
  }

  #reply(line: string): void {
    this.end.send({ type: "line", line });
  }
}
