// Drives the production export state machine (`SlotExport`) on the simulated source of an atomic slot
// migration. This is the simulator's counterpart of src/server/migration/atomic/slot-source.ts.
import { transferStatusOf, checkCanExport } from "../../../src/cluster/requests/ownership-transfer.ts";
import { isMaster } from "../../../src/cluster/node.ts";
import {
  SlotExport,
  type ExportEffect,
  type ExportEvent,
  type ExportPhase,
} from "../../../src/migration/slot-export.ts";
import type { Change } from "../replication.ts";
import type { SimNode } from "../sim-node.ts";
import type { World } from "../world.ts";
import type { MigrationMessage } from "./messages.ts";
import type { StreamEnd } from "./streams.ts";

/**
 * Simulated size of one write. The source transfers ownership only once the target lags by few enough bytes.
 * This size is large, so that a few pending writes already delay that transfer.
 */
const CHANGE_BYTES = 30_000;
/** Interval between two keys of the snapshot. */
const PACE_MS = 2;

export class MigrationSource {
  readonly machine: SlotExport;
  readonly #incarnation: number;
  #link: StreamEnd<MigrationMessage> | undefined;
  /** Number of the latest connection attempt. Results of earlier attempts are ignored. */
  #attempt = 0;
  /** Snapshot keys that have not been sent yet. */
  #snapshot: MigrationMessage[] = [];
  /**
   * Writes and requests to send after the snapshot. Undefined before the snapshot is taken and after the
   * migration ends.
   */
  #log: MigrationMessage[] | undefined;
  #changes = 0;
  #changesAtMark = 0;
  #isSnapshotSent = false;
  #isScheduled = false;
  readonly #events: ExportEvent[] = [];
  #isFeeding = false;

  constructor(
    private readonly world: World,
    readonly node: SimNode,
    readonly id: string,
    readonly slots: readonly number[],
    readonly target: string,
    phase?: ExportPhase,
  ) {
    this.#incarnation = node.incarnation;
    this.machine = new SlotExport(id, node.id, slots, world.nowMs, phase);
  }

  begin(): void {
    this.#execute(this.machine.begin());
  }

  stop(as: "failed" | "cancelled", reason: string): void {
    this.#feed({ type: "stop", as, reason });
  }

  tick(): void {
    const { state } = this.node.machine;
    if (this.machine.canStop) {
      const refusal = checkCanExport(state, this.slots, this.target);
      if (refusal !== undefined) return this.stop("failed", refusal.error);
    }
    this.#feed({ type: "tick", fate: transferStatusOf(state, this.slots, this.target) });
  }

  /** Queues a write on this node for the target, if the write is to a migrating slot. */
  onWrite(change: Change): void {
    if (this.#log === undefined || change.staged === true || !this.slots.includes(change.slot)) return;
    this.#changes++;
    this.#log.push({ type: "change", change });
    this.#schedule(0);
  }

  #feed(event: ExportEvent): void {
    this.#events.push(event);
    if (this.#isFeeding) return;
    this.#isFeeding = true;
    for (let next = this.#events.shift(); next !== undefined; next = this.#events.shift())
      this.#execute(this.machine.step(next, this.world.nowMs));
    this.#isFeeding = false;
  }

  #execute(effects: readonly ExportEffect[]): void {
    const { world, node, slots, target } = this;
    for (const effect of effects) {
      switch (effect.type) {
        case "connect":
          this.#connect();
          break;
        case "disconnect":
          this.#attempt++;
          this.#link?.close();
          this.#link = undefined;
          break;
        case "send":
          this.#send({ type: "request", words: effect.words });
          break;
        case "copy":
          this.#takeSnapshot();
          break;
        case "announce":
          world.replication.note(node, { note: "leaving", slots, target });
          break;
        case "hold": {
          const answer = world.ask(node.name, {
            type: "freezeSlots",
            slots,
            node: target,
            epoch: effect.epoch,
          });
          if ("error" in answer) this.stop("failed", answer.error);
          else this.#feed({ type: "held" });
          break;
        }
        case "release": {
          const { isInDoubt } = effect;
          const answer = world.ask(node.name, { type: "releaseSlots", slots, isInDoubt });
          if (!isInDoubt || "error" in answer) break;
          world.invariants.onSlotsTaken(node);
          this.#feed({ type: "released" });
          break;
        }
        case "give":
          world.ask(node.name, { type: "giveSlots", slots, node: target, epoch: effect.epoch });
          this.tick();
          break;
        case "ended":
          this.#log = undefined;
          this.#snapshot = [];
          if (isMaster(node.machine.state.myself)) world.replication.note(node, { note: "staying", slots });
          break;
        default:
          effect satisfies never;
      }
    }
  }

  #connect(): void {
    const { world, node } = this;
    const seen = node.machine.state.nodes.get(this.target);
    const peer = world.nodes.find(({ ip, port }) => ip === seen?.ip && port === seen.port);
    const attempt = ++this.#attempt;
    world.streams.connect(node, peer, node.machine.state.options.nodeTimeoutMs, (end) => {
      if (this.#attempt !== attempt) return end?.close();
      if (end === undefined) return this.#feed({ type: "closed", reason: "the connection failed" });
      this.#link = end;
      end.handler = {
        received: (item) => {
          if (item.type !== "line" || this.#link !== end) return;
          const lagBytes = (this.#changes - this.#changesAtMark) * CHANGE_BYTES;
          this.#feed({ type: "answered", line: item.line, lagBytes });
        },
        closed: () => {
          if (this.#link !== end) return;
          this.#link = undefined;
          this.#feed({ type: "closed", reason: "the connection was closed" });
        },
      };
      this.#feed({ type: "connected" });
    });
  }

  #send(item: MigrationMessage): void {
    if (this.#log === undefined || this.machine.phase === "unconfirmed") return this.#link?.send(item);
    this.#log.push(item);
    this.#changesAtMark = this.#changes;
    this.#pump();
  }

  #takeSnapshot(): void {
    this.#log = [];
    for (const slot of this.slots) {
      for (const key of this.node.keys.in(slot))
        this.#snapshot.push({ type: "key", slot, key, version: this.node.keys.get(slot, key)! });
    }
    this.#schedule(PACE_MS);
  }

  #schedule(afterMs: number): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.world.later(afterMs, () => {
      if (this.node.incarnation !== this.#incarnation) return;
      this.world.dispatch(this.node, () => {
        this.#isScheduled = false;
        this.#pump();
      });
    });
  }

  #pump(): void {
    const link = this.#link;
    if (link === undefined || this.#log === undefined || this.machine.phase === "unconfirmed") return;
    if (!link.isFree) return this.#schedule(PACE_MS);
    this.machine.onProgress(this.world.nowMs);
    const piece = this.#snapshot.shift();
    if (piece !== undefined) {
      link.send(piece);
      return this.#schedule(PACE_MS);
    }
    if (!this.#isSnapshotSent) {
      this.#isSnapshotSent = true;
      return this.#feed({ type: "copied" });
    }
    for (const item of this.#log.splice(0)) link.send(item);
  }
}
