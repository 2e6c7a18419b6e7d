// Independent shards that the configuration lists, by address or by their master name in Sentinel.
import { isSameAddress } from "../../client/address.ts";
import { after, nowMs, type Timer } from "../../io/clock.ts";
import { md5 } from "../../io/hash.ts";
import { randomFraction } from "../../io/random.ts";
import type { Log } from "../../io/serving/log.ts";
import type { PoolSettings } from "../config/settings.ts";
import { Distribution } from "../routing/distribution.ts";
import type { ConnectionProfile } from "./profile.ts";
import { hasChanged } from "./reload.ts";
import { SentinelDiscovery } from "./sentinel-discovery.ts";
import { ShardClock } from "./shard-clock.ts";
import type { Links, ShardSet } from "./shard-set.ts";
import { ProxyShard } from "./shard.ts";

/** How long clients may keep using a shard set that has been replaced. */
export const RETIRED_MS = 60_000;

export class FixedShards implements ShardSet {
  readonly shards: readonly ProxyShard[];
  readonly revision = 0;
  readonly redirects = undefined;
  readonly slots = undefined;
  readonly #distribution: Distribution;
  /** By shard: the timer that readmits an ejected shard. */
  readonly #retries: (Timer | undefined)[];
  #discovery: SentinelDiscovery | undefined;
  readonly #clock = new ShardClock(() => {
    for (const shard of this.shards) shard.checkTimeout();
  });

  /** @param changed called when the mapping of keys to shards changes */
  constructor(
    public settings: PoolSettings,
    private readonly log: Log,
    private readonly changed: () => void,
  ) {
    const { shards, spread, sentinels, preconnects, database } = settings;
    this.#distribution = new Distribution(shards, spread, md5, randomFraction);
    this.#retries = shards.map(() => undefined);
    const now = (): number => this.#clock.nowMs;
    this.shards = shards.map((shard, i) => new ProxyShard(shard, settings, log, now, () => this.#eject(i)));
    for (const [i, shard] of this.shards.entries()) shard.masterChangeListeners.add(() => this.#readmit(i)); // the new master may be healthy
    this.#discovery = sentinels.length === 0 ? undefined : new SentinelDiscovery(settings, this.shards, log);
    // Sentinel can change the addresses.
    for (const shard of this.#discovery === undefined ? this.shards : [])
      shard.server = this.shards.find(({ address }) => isSameAddress(address!, shard.address!))!;
    if (preconnects) for (const shard of this.shards) shard.link({ protocol: 2, database }, 0).open();
  }

  get nodes(): readonly ProxyShard[] {
    return this.shards;
  }

  get refusedCount(): number {
    return this.shards.reduce((sum, { counts }) => sum + counts.refused, 0);
  }

  get isLocated(): boolean {
    return this.shards.every(({ address }) => address !== undefined);
  }

  partitionOf(bytes: Uint8Array, from: number, to: number): number {
    return this.#distribution.shardOf(bytes, from, to);
  }

  shardAt(partition: number): ProxyShard {
    return this.shards[partition]!;
  }

  linksOf(profile: ConnectionProfile, n: number): Links {
    const all = this.shards.map((shard) => shard.link(profile, n));
    return { all, writes: all, reads: all };
  }

  release(profile: ConnectionProfile): void {
    for (const shard of this.shards) shard.release(profile);
  }

  reconfigure(settings: PoolSettings): void {
    if (
      this.#discovery !== undefined &&
      hasChanged(this.settings, settings, "sentinelUser", "sentinelPassword")
    ) {
      this.#discovery.stop();
      this.#discovery = new SentinelDiscovery(settings, this.shards, this.log);
    }
    this.settings = settings;
    for (const shard of this.shards) shard.pool = settings;
  }

  retire(): void {
    this.#discovery?.stop();
    for (const shard of this.shards) shard.retire();
    after(RETIRED_MS, () => this.stop());
  }

  stop(): void {
    this.#clock.stop();
    for (const retry of this.#retries) retry?.stop();
    this.#discovery?.stop();
    for (const shard of this.shards) shard.close();
  }

  /** Temporarily routes the keys of a failing shard to the other shards. */
  #eject(index: number): void {
    const { ejectsShards, retryAfterMs } = this.settings;
    if (!ejectsShards || this.#retries[index] !== undefined) return;
    const shard = this.shards[index]!;
    const { name } = shard;
    shard.ejectionCount++;
    shard.ejectedAtMs = nowMs();
    this.log.warn(
      `Shard ${name} ejected after reaching its failure limit: its keys are routed to other shards for ${retryAfterMs} ms`,
    );
    this.#retries[index] = after(retryAfterMs, () => this.#readmit(index));
    this.#redistribute();
  }

  #readmit(index: number): void {
    const retry = this.#retries[index];
    if (retry === undefined) return;
    retry.stop();
    this.#retries[index] = undefined;
    this.log.notice(`Shard ${this.shards[index]!.name} added back to the pool`);
    this.#redistribute();
  }

  #redistribute(): void {
    this.#distribution.include(this.#retries.map((retry) => retry === undefined));
    this.changed();
  }
}
