// The statistics of CLUSTER SLOT-STATS. slot-timer.ts counts ordinary requests; this file counts blocked
// requests and shard messages. The counters of a slot are reset when its owner changes.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { SlotMetric, SlotStats } from "../../commands/administration.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { SlotCount } from "../../config/lists.ts";
import type { ClusterState } from "../../cluster/state.ts";
import { BYTES_IN, BYTES_OUT, COMMANDS, CPU_US, SlotCounters } from "../base/slot-counters.ts";
import { SlotMemory, type SlotMemoryParts } from "./slot-memory.ts";

/** For each metric, its word in `cluster-slot-stats-enabled` and its counter. */
const METRIC_SOURCES = {
  "memory-bytes": ["mem", -1],
  "command-count": ["cpu", COMMANDS],
  "cpu-usec": ["cpu", CPU_US],
  "network-bytes-in": ["net", BYTES_IN],
  "network-bytes-out": ["net", BYTES_OUT],
} as const satisfies Record<Exclude<SlotMetric, "key-count">, readonly [SlotCount, number]>;

/** The cost of a request up to the moment at which it blocked. */
export interface BlockedRequestCost {
  readonly slot: number;
  readonly us: number;
  readonly bytesIn: number;
}

export class NodeSlotStats implements SlotStats {
  readonly #memory: SlotMemory;
  #enabled: readonly SlotCount[] = [];
  #counters: SlotCounters | undefined;
  /** The owner of each slot at the last `routesChanged`. */
  readonly #owners: (ClusterNode | undefined)[] = [];
  readonly #blockedCosts = new WeakMap<ClientConnection, BlockedRequestCost>();

  constructor(private readonly parts: SlotMemoryParts) {
    this.#memory = new SlotMemory(parts);
  }

  has(metric: SlotMetric): boolean {
    return metric === "key-count" || this.#enabled.includes(METRIC_SOURCES[metric][0]);
  }

  value(metric: Exclude<SlotMetric, "memory-bytes">, slot: number): number {
    if (metric === "key-count") return this.parts.keys.pinned.countKeysInSlot(slot);
    return this.#counters?.get(slot, METRIC_SOURCES[metric][1]) ?? 0;
  }

  measureMemory(...args: Parameters<SlotStats["measureMemory"]>): void {
    this.#memory.measure(...args);
  }

  /** Advances the memory measurements. Returns true if work remains. */
  step(): boolean {
    return this.#memory.step();
  }

  /** Undefined while requests are not counted. */
  get counters(): SlotCounters | undefined {
    return this.#counters;
  }

  /**
   * Returns true if `counters` has changed.
   * @param state undefined if cluster mode is off
   */
  enable(enabled: readonly SlotCount[], state: Readonly<ClusterState> | undefined): boolean {
    const before = this.#counters;
    this.#enabled = enabled;
    const counts = state !== undefined && enabled.some((count) => count !== "mem");
    this.#counters = counts ? (before ?? new SlotCounters()) : undefined;
    if (state !== undefined) this.routesChanged(state);
    return this.#counters !== before;
  }

  /** CONFIG RESETSTAT. */
  reset(): void {
    this.#counters?.reset();
  }

  routesChanged({ slots }: Readonly<ClusterState>): void {
    if (this.#counters === undefined) return;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owner = slots.owner(slot);
      if (owner === this.#owners[slot]) continue;
      this.#owners[slot] = owner;
      this.#counters.reset(slot, slot + 1);
    }
  }

  /** Stores the cost of a blocked request, which counts when the request is answered. */
  postponed(client: ClientConnection, request: BlockedRequestCost): void {
    this.#blockedCosts.set(client, request);
  }

  answered(client: ClientConnection, bytesOut: number): void {
    const request = this.#blockedCosts.get(client);
    if (request === undefined) return;
    this.#blockedCosts.delete(client);
    this.#counters?.add(request.slot, COMMANDS, 1);
    this.#counters?.add(request.slot, CPU_US, request.us);
    this.#counters?.add(request.slot, BYTES_IN, request.bytesIn);
    this.#counters?.add(request.slot, BYTES_OUT, bytesOut);
  }

  /** Counts the bytes sent to all subscribers of a shard channel. */
  published(slot: number, bytes: number): void {
    this.#counters?.add(slot, BYTES_OUT, bytes);
  }
}
