// What CLUSTER SLOT-STATS tells. Requests are counted by request/slot-timer.ts, which is there only while
// somebody wants that; what comes to a slot in other ways is counted here. A slot that changes hands begins anew.
import { SLOT_COUNT } from "../../../assembly/abi.ts";
import type { ClusterNode } from "../../cluster/node.ts";
import type { SlotMetric, SlotStats } from "../../commands/cluster/slot-stats.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { SlotCount } from "../../config/lists.ts";
import type { Cluster } from "./cluster.ts";
import { BYTES_IN, BYTES_OUT, CPU_US, SlotCounters } from "../base/slot-counters.ts";
import { SlotMemory, type SlotMemoryParts } from "./slot-memory.ts";

export interface SlotStatsParts extends SlotMemoryParts {
  readonly cluster: Cluster | undefined;
}

/** Which word of the directive stands for a figure, and where it is counted. */
const METRIC_SOURCES = {
  "memory-bytes": ["mem", -1],
  "cpu-usec": ["cpu", CPU_US],
  "network-bytes-in": ["net", BYTES_IN],
  "network-bytes-out": ["net", BYTES_OUT],
} as const satisfies Record<Exclude<SlotMetric, "key-count">, readonly [SlotCount, number]>;

/** What a request that is answered later has cost so far. */
export interface BlockedRequestCost {
  readonly slot: number;
  readonly us: number;
  readonly bytesIn: number;
}

export class NodeSlotStats implements SlotStats {
  readonly #memory: SlotMemory;
  /** What is told beside the number of keys. */
  #enabled: readonly SlotCount[] = [];
  /** Undefined while no requests are counted. */
  #counters: SlotCounters | undefined;
  /** Who owned each slot when that was looked at last. */
  readonly #owners: (ClusterNode | undefined)[] = [];
  readonly #blockedCosts = new WeakMap<ClientConnection, BlockedRequestCost>();

  constructor(private readonly parts: SlotStatsParts) {
    this.#memory = new SlotMemory(parts);
  }

  has(metric: SlotMetric): boolean {
    return metric === "key-count" || this.#enabled.includes(METRIC_SOURCES[metric][0]);
  }

  value(metric: Exclude<SlotMetric, "memory-bytes">, slot: number): number {
    if (metric === "key-count") return this.parts.keys.countInSlot(slot, 0);
    return this.#counters?.get(slot, METRIC_SOURCES[metric][1]) ?? 0;
  }

  measureMemory(...args: Parameters<SlotStats["measureMemory"]>): void {
    this.#memory.weigh(...args);
  }

  /** Adds up some memory that was asked for; whether there is more. */
  step(): boolean {
    return this.#memory.step();
  }

  /** Where requests are counted; undefined = nowhere. */
  get counters(): SlotCounters | undefined {
    return this.#counters;
  }

  /** @returns whether `counters` are others now */
  enable(enabled: readonly SlotCount[]): boolean {
    const before = this.#counters;
    this.#enabled = enabled;
    const counts = this.parts.cluster !== undefined && enabled.some((count) => count !== "mem");
    this.#counters = counts ? (before ?? new SlotCounters()) : undefined;
    this.routesChanged();
    return this.#counters !== before;
  }

  /** CONFIG RESETSTAT. */
  reset(): void {
    this.#counters?.reset();
  }

  /** Slots may have changed hands. */
  routesChanged(): void {
    const { cluster } = this.parts;
    if (this.#counters === undefined || cluster === undefined) return;
    const { slots } = cluster.state;
    for (let slot = 0; slot < SLOT_COUNT; slot++) {
      const owner = slots.owner(slot);
      if (owner === this.#owners[slot]) continue;
      this.#owners[slot] = owner;
      this.#counters.reset(slot, slot + 1);
    }
  }

  /** A request is answered later, and is to be counted then. */
  postponed(client: ClientConnection, request: BlockedRequestCost): void {
    this.#blockedCosts.set(client, request);
  }

  /** A request that waited has been answered. */
  answered(client: ClientConnection, bytesOut: number): void {
    const request = this.#blockedCosts.get(client);
    if (request === undefined) return;
    this.#blockedCosts.delete(client);
    this.#counters?.add(request.slot, CPU_US, request.us);
    this.#counters?.add(request.slot, BYTES_IN, request.bytesIn);
    this.#counters?.add(request.slot, BYTES_OUT, bytesOut);
  }

  /** Subscribers of a sharded channel are sent a message, so many bytes in all. */
  published(slot: number, bytes: number): void {
    this.#counters?.add(slot, BYTES_OUT, bytes);
  }
}
