// `maxmemory-clients`: limits the total memory of pending requests and unsent replies. Above the limit, the
// clients that use the most memory are closed first.
import type { Config } from "../../config/config.ts";
import type { Stats } from "../base/stats.ts";
import type { ClientConnection } from "./client.ts";

const MIN_LIMIT_BYTES = 131_072;

export class ClientEviction {
  #limitBytes = Infinity;

  constructor(
    config: Config,
    private readonly stats: Stats,
  ) {
    const updateLimit = (): void => {
      const limit = config.number("maxmemory-clients");
      const bytes = limit < 0 ? (config.number("maxmemory") * -limit) / 100 : limit;
      this.#limitBytes = bytes === 0 ? Infinity : Math.max(bytes, MIN_LIMIT_BYTES);
    };
    config.watch("maxmemory-clients", updateLimit);
    config.watch("maxmemory", updateLimit);
  }

  get isEnabled(): boolean {
    return this.#limitBytes !== Infinity;
  }

  /** One pipeline could exhaust the memory before the cron runs. */
  checkOutput(client: ClientConnection): void {
    if (client.outputBytes > this.#limitBytes) this.evictIfNeeded([client]);
  }

  /** Called by the cron. */
  evictIfNeeded(clients: Iterable<ClientConnection>): void {
    if (!this.isEnabled) return;
    const counted = [...clients]
      .filter(({ isMemoryCounted }) => isMemoryCounted)
      .map((client) => ({ client, bytes: client.memoryBytes }));
    let total = counted.reduce((sum, { bytes }) => sum + bytes, 0);
    if (total <= this.#limitBytes) return;
    for (const { client, bytes } of counted.toSorted((a, b) => b.bytes - a.bytes)) {
      if (!client.isEvictable) continue;
      client.close(
        `Evicting client with the highest memory use: all clients use ${total} bytes, above maxmemory-clients`,
      );
      this.stats.totals.evictedClients++;
      total -= bytes;
      if (total <= this.#limitBytes) return;
    }
  }
}
