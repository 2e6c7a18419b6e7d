// `maxmemory-clients`: limits the total memory of pending requests and unsent replies. Above the limit, the
// clients that use the most memory are closed first.
import type { Config } from "../../config/config.ts";
import type { Stats } from "../base/stats.ts";
import type { ClientConnection } from "./client.ts";

const MIN_LIMIT_BYTES = 131_072;
/** The most that a socket's buffer takes, with a wide margin. */
const SMALL_LIMIT_BYTES = 32 << 20;
/** Traffic of this share of the limit makes a scan of all clients due. */
const SCAN_SHARE = 1 / 8;
const MIN_SCAN_TRAFFIC_BYTES = 4 << 20;

export class ClientEviction {
  #limitBytes = Infinity;
  #isDefaultLimit = true;
  #scannedAtTrafficBytes = 0;

  constructor(
    config: Config,
    private readonly stats: Stats,
    private readonly sharedStrings: { readonly copiedBytes: number },
    private readonly clients: () => Iterable<ClientConnection>,
  ) {
    const updateLimit = (): void => {
      const limit = config.number("maxmemory-clients");
      const bytes = limit < 0 ? (config.number("maxmemory") * -limit) / 100 : limit;
      this.#limitBytes = bytes === 0 ? Infinity : Math.max(bytes, MIN_LIMIT_BYTES);
      this.#isDefaultLimit = config.isDefault("maxmemory-clients");
    };
    config.watch("maxmemory-clients", updateLimit);
    config.watch("maxmemory", updateLimit);
  }

  /** True if output that the socket would take at once can matter to the limit. */
  get hasSmallLimit(): boolean {
    return this.#limitBytes < SMALL_LIMIT_BYTES;
  }

  /** True if the traffic since the last scan may have added much to the clients' memory. */
  get isScanDue(): boolean {
    const trafficBytes = Math.abs(this.#trafficBytes - this.#scannedAtTrafficBytes); // RESETSTAT lowers the total
    return trafficBytes > Math.max(this.#limitBytes * SCAN_SHARE, MIN_SCAN_TRAFFIC_BYTES);
  }

  get #trafficBytes(): number {
    return this.stats.totals.inputBytes + this.stats.totals.outputBytes;
  }

  /** Pipelines could exhaust the memory before the cron runs. */
  checkOutput(client: ClientConnection): void {
    if (this.isScanDue) this.evictIfNeeded();
    else if (client.outputBytes - this.#exemptBytesOf(client) > this.#limitBytes) this.#evictAmong([client]);
  }

  evictIfNeeded(): void {
    if (this.#limitBytes === Infinity) return;
    this.#scannedAtTrafficBytes = this.#trafficBytes;
    let total = this.#isDefaultLimit ? this.sharedStrings.copiedBytes : 0;
    for (const client of this.clients())
      if (client.isMemoryCounted) total += client.memoryBytes - this.#exemptBytesOf(client);
    if (total > this.#limitBytes) this.#evictAmong(this.clients());
  }

  /** Only real memory reaches the default limit. An explicit limit counts every reply in full, as in Redis. */
  #exemptBytesOf({ connection }: ClientConnection): number {
    return this.#isDefaultLimit ? connection.sharedBytes : 0;
  }

  #evictAmong(clients: Iterable<ClientConnection>): void {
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
