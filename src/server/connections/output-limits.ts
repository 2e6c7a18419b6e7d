// Enforces `client-output-buffer-limit` on clients that read too slowly. The limit of replicas applies to
// their replication lag, and the replication master enforces it.
import type { ClientConnection } from "./client.ts";
import type { Config } from "../../config/config.ts";
import type { OutputLimit, OutputLimits as Limits } from "../../config/lists.ts";
import type { Stats } from "../base/stats.ts";

/** As in Redis, this much of the newest output does not count: it fits Redis's static per-client buffer. */
const EXEMPT_BYTES = 16_384;
const NO_LIMIT: OutputLimit = { hardBytes: 0, softBytes: 0, softSeconds: 0 };

export class OutputLimits {
  #limits: Pick<Limits, "normal" | "pubsub"> = { normal: NO_LIMIT, pubsub: NO_LIMIT };
  /** A batch of replies of this size may exceed a hard limit by itself, and needs a `check` first. */
  checkThresholdBytes = Infinity;
  readonly #overSoftSinceMs = new WeakMap<ClientConnection, number>();

  constructor(
    config: Config,
    private readonly stats: Stats,
  ) {
    config.watch("client-output-buffer-limit", (limits) => {
      this.#limits = limits;
      const minHardBytes = Math.min(limits.normal.hardBytes || Infinity, limits.pubsub.hardBytes || Infinity);
      this.checkThresholdBytes = minHardBytes + EXEMPT_BYTES;
    });
  }

  #limitOf({ kind }: ClientConnection): OutputLimit {
    return kind === "normal" || kind === "pubsub" ? this.#limits[kind] : NO_LIMIT;
  }

  appliesTo(client: ClientConnection): boolean {
    const { hardBytes, softBytes } = this.#limitOf(client);
    return hardBytes > 0 || softBytes > 0;
  }

  /** Closes a client that, with `pendingBytes` more, is over the hard limit or too long over the soft one. */
  check(client: ClientConnection, nowMs: number, pendingBytes = 0): void {
    if (!this.appliesTo(client)) return;
    const { hardBytes, softBytes, softSeconds } = this.#limitOf(client);
    const { barrierBytes, queuedBytes } = client.connection;
    const outputBytes = queuedBytes + Math.max(0, barrierBytes + pendingBytes - EXEMPT_BYTES);
    if (hardBytes > 0 && outputBytes >= hardBytes) return this.#close(client, "hard");
    if (softBytes === 0 || outputBytes < softBytes) {
      this.#overSoftSinceMs.delete(client);
      return;
    }
    const since = this.#overSoftSinceMs.get(client);
    if (since === undefined) this.#overSoftSinceMs.set(client, nowMs);
    else if (nowMs - since > softSeconds * 1000) this.#close(client, "soft");
  }

  #close(client: ClientConnection, limit: "hard" | "soft"): void {
    if (!client.connection.isClosed) this.stats.totals.outputLimitDisconnections++;
    client.close(`overcoming of output buffer limits (client-output-buffer-limit, ${limit} limit)`);
  }
}
