// Manages the pools of a configuration file. A reload keeps a pool and its clients wherever possible.
import { Sequence } from "../io/clock.ts";
import type { Listener } from "../io/sockets.ts";
import type { StatsTree } from "./upstream/stats-tree.ts";
import type { PoolSettings } from "./config/settings.ts";
import { isSameAddress } from "../client/address.ts";
import type { Log } from "../io/serving/log.ts";
import { StartError } from "../io/serving/start-error.ts";
import { reloadChangedCertificates } from "./config/certificates.ts";
import { Pool } from "./pool.ts";

const usesTls = ({ listenerTls }: PoolSettings): boolean => listenerTls !== undefined;

export class Proxy {
  pools: readonly Pool[] = [];
  readonly #changes = new Sequence();

  /** @param workerCounters returns a pool's counters from the other worker processes */
  constructor(
    private readonly log: Log,
    private readonly workerCounters: (pool: string) => Promise<readonly StatsTree[]> = () =>
      Promise.resolve([]),
  ) {}

  counters(): Readonly<Record<string, StatsTree>> {
    return Object.fromEntries(this.pools.map((pool) => [pool.settings.name, pool.counters()]));
  }

  /** Calls run one at a time. On failure, rejects with a StartError and changes nothing. */
  apply(all: readonly PoolSettings[]): Promise<void> {
    return this.#changes.run(() => this.#apply(all));
  }

  async #apply(all: readonly PoolSettings[]): Promise<void> {
    const before = this.pools;
    const added: Pool[] = [];
    const moved = new Map<Pool, readonly Listener[]>();
    const pools: Pool[] = [];
    const listensAt = (pool: Pool, { listen }: PoolSettings): boolean =>
      isSameAddress(pool.settings.listen, listen);
    try {
      for (const settings of all) {
        const sameAddress = before.find((pool) => listensAt(pool, settings));
        const sameName = before.find(
          (pool) => pool.settings.name === settings.name && !all.some((other) => listensAt(pool, other)),
        );
        const known = sameAddress ?? sameName;
        if (known !== undefined && usesTls(known.settings) !== usesTls(settings))
          throw new StartError(`changing 'tls' of the pool ${settings.name} requires a restart`);
        if (sameAddress === undefined && sameName !== undefined)
          moved.set(sameName, await sameName.listenTo(settings.listen));
        const pool = known ?? new Pool(settings, this.log, this.workerCounters);
        pools.push(pool);
        if (known !== undefined) continue;
        added.push(pool);
        await pool.start();
      }
    } catch (error) {
      for (const pool of added) pool.stop();
      for (const listener of [...moved.values()].flat()) listener.stop();
      throw error;
    }
    this.pools = pools;
    for (const [pool, listeners] of moved) pool.replaceListeners(listeners);
    for (const pool of before) if (!pools.includes(pool)) pool.stop();
    await Promise.all(pools.map((pool, i) => pool.reconfigure(all[i]!)));
  }

  reloadChangedCertificates(): void {
    for (const { settings } of this.pools) reloadChangedCertificates(settings, this.log);
  }

  stop(): void {
    for (const pool of this.pools) pool.stop();
  }
}
