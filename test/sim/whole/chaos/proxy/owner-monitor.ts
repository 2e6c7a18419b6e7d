// Records when the shard that owns a slot has a fault or changes its master. The monitor never consults the proxy.
import type { Cluster, Shard } from "../../cluster.ts";
import { Router } from "../../router.ts";
import type { Server } from "../../server.ts";
import type { Faults } from "../faults.ts";
import type { TagHistory } from "../history.ts";
import { stateOf } from "../sync-monitor.ts";
import { type Interval, MAX_DELAY_MS, type ProxyHistory } from "./history.ts";

const POLL_INTERVAL_MS = 10;
const PROBE_INTERVAL_MS = 150;
/** A MIGRATE that takes longer than this counts as stalled. */
const STALLED_MIGRATE_MS = 150;
/** Time that the proxy gets to notice the end of a fault, or a new owner. */
const GRACE_MS = 1500;

function extend(intervals: Interval[], fromMs: number, toMs: number): void {
  const last = intervals.at(-1);
  if (last !== undefined && last.fromMs <= fromMs && fromMs <= last.toMs)
    last.toMs = Math.max(last.toMs, toMs);
  else intervals.push({ fromMs, toMs });
}

export class OwnerMonitor {
  /** The shards that the proxy may regard as the owner, and until when. */
  readonly #ownersUntilMs = new Map<Shard, number>();
  readonly #masterStates = new Map<Shard, string>();
  readonly #resumeTimes = new Map<Shard, string>();
  readonly #powerLosses = new Map<Server, number>();
  /** The last poll at which each server had no MIGRATE in progress. */
  readonly #withoutMigrateAtMs = new Map<Server, number>();
  #ownerIds = "";
  #starts: string | undefined;
  #busDelayedAtMs = -Infinity;
  #isStopped = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly place: TagHistory,
    private readonly history: ProxyHistory,
    private readonly faults: Faults,
  ) {}

  /** Runs until the simulation ends, because a takeover can lose writes after the clients have stopped. */
  async watch(): Promise<never> {
    const { sim } = this.cluster;
    for (;;) {
      const sinceMs = sim.nowMs;
      await sim.sleep(this.#isStopped ? 10 * POLL_INTERVAL_MS : POLL_INTERVAL_MS);
      this.#poll(sinceMs);
    }
  }

  /** Writes to the owner directly. This finds what outlasts a fault, such as paused writes or missing replicas. */
  async probe(): Promise<void> {
    const { sim } = this.cluster;
    const { slot, database } = this.place;
    const router = new Router(this.cluster, PROBE_INTERVAL_MS);
    while (!this.#isStopped) {
      const sinceMs = sim.nowMs;
      await sim.sleep(PROBE_INTERVAL_MS);
      const reply = await router.send(slot, [["SET", this.place.key("probe"), 1]], database);
      if (reply !== "OK") this.#disturb(sinceMs);
    }
    router.close();
  }

  stopProbing(): void {
    this.#isStopped = true;
  }

  #disturb(sinceMs: number): void {
    extend(this.history.disturbances, sinceMs, this.cluster.sim.nowMs + GRACE_MS);
  }

  #poll(sinceMs: number): void {
    const { servers, shards, sim } = this.cluster;
    const { nowMs } = sim;
    const ownerIds = new Set(
      servers.map(({ node }) => node?.cluster!.state.slots.owner(this.place.slot)?.id),
    );
    this.#recordMove(sinceMs, [...ownerIds].filter(Boolean).toSorted().join());
    for (const shard of shards) {
      const masters = shard.filter(({ isMaster }) => isMaster);
      const state = stateOf(masters);
      const isTakeover = masters.length !== 1 || state !== (this.#masterStates.get(shard) ?? state);
      this.#masterStates.set(shard, state);
      // A master takes a forward step of its clock for a suspension. It can be down and up again between two polls.
      const resumeTimes = masters.map(({ node }) => node?.cluster!.state.resumedAtMs).join();
      const hasResumed = resumeTimes !== (this.#resumeTimes.get(shard) ?? resumeTimes);
      this.#resumeTimes.set(shard, resumeTimes);
      const hasLostPower = shard.filter((server) => this.#pollPower(server)).length > 0;
      const hasStalledMigrate = shard.filter((server) => this.#pollMigrate(server)).length > 0;
      if (shard.some(({ id }) => ownerIds.has(id))) this.#ownersUntilMs.set(shard, nowMs + GRACE_MS);
      if (nowMs > (this.#ownersUntilMs.get(shard) ?? 0)) continue;
      if (isTakeover) extend(this.history.takeovers, sinceMs, nowMs);
      if (hasLostPower) extend(this.history.powerLosses, sinceMs, nowMs);
      if (hasStalledMigrate) this.#disturb(sinceMs - STALLED_MIGRATE_MS);
      if (masters.length > 1) extend(this.history.splits, sinceMs, nowMs + POLL_INTERVAL_MS);
      if (!isTakeover && !hasResumed && !shard.some((server) => this.#isImpaired(server))) continue;
      this.#disturb(sinceMs);
      // Requests that went to a former owner wait there until its fault ends.
      this.#ownersUntilMs.set(shard, nowMs + GRACE_MS);
    }
  }

  #recordMove(sinceMs: number, ownerIds: string): void {
    const { nowMs } = this.cluster.sim;
    // A node that has just started may not have sent its marker yet.
    const starts = this.cluster.servers.map((server) => server.starts).join();
    if (this.faults.mayDelayBus || starts !== (this.#starts ?? starts)) this.#busDelayedAtMs = nowMs;
    this.#starts = starts;
    if (ownerIds !== this.#ownerIds && nowMs <= this.#busDelayedAtMs + MAX_DELAY_MS)
      extend(this.history.movesWithSlowPeer, sinceMs, nowMs + POLL_INTERVAL_MS);
    this.#ownerIds = ownerIds;
  }

  /** Returns true if the server has lost power since the last poll. */
  #pollPower(server: Server): boolean {
    const known = this.#powerLosses.get(server) ?? 0;
    this.#powerLosses.set(server, server.powerLosses);
    return server.powerLosses > known;
  }

  /** Returns true if a fault stalls a MIGRATE of the server. Every script on that server waits meanwhile. */
  #pollMigrate(server: Server): boolean {
    const { servers, sim } = this.cluster;
    if (server.node?.layers.migration.migration.inFlight.isEmpty ?? true)
      this.#withoutMigrateAtMs.set(server, sim.nowMs);
    const isLate = sim.nowMs - (this.#withoutMigrateAtMs.get(server) ?? sim.nowMs) > STALLED_MIGRATE_MS;
    return isLate && servers.some((one) => this.#isImpaired(one));
  }

  #isImpaired(server: Server): boolean {
    const isBusy = server.process!.localMs > this.cluster.sim.nowMs + 4 * POLL_INTERVAL_MS;
    return isBusy || server.node?.cluster!.state.ok !== true || this.faults.affects(server);
  }
}
