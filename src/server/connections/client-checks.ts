// Periodic checks of the clients, like Redis's clientsCron. With many clients, each tick checks only a part of them, so
// that a sweep over all clients takes about a second. A sweep also sums the clients' figures for INFO.
import type { Config } from "../../config/config.ts";
import { steadyMs } from "../../io/clock.ts";
import type { ClientEviction } from "./client-eviction.ts";
import { ClientTotals } from "./client-totals.ts";
import type { ClientConnection } from "./client.ts";
import type { OutputLimits } from "./output-limits.ts";

/** Up to this many clients, each tick checks all of them, and INFO sums their current figures. */
const FEW_CLIENTS = 256;
const SWEEP_MS = 1000;

interface CheckedClients {
  readonly count: number;
  readonly eviction: ClientEviction;
  readonly outputLimits: OutputLimits;
  all(): Iterable<ClientConnection>;
  resetReplyPeaksIfDue(nowMs: number): void;
}

interface Sweep {
  readonly clients: Iterator<ClientConnection>;
  /** The number of clients at the start. The limit ends a sweep even if new clients keep arriving. */
  readonly size: number;
  readonly totals: ClientTotals;
  checked: number;
}

export class ClientChecks {
  #sweep: Sweep | undefined;
  #sweptTotals = new ClientTotals();
  #ranAtMs = -Infinity;

  constructor(
    private readonly clients: CheckedClients,
    private readonly config: Config,
  ) {}

  /** With many clients, returns the totals of the last sweep: a scan for each new client's INFO would be quadratic. */
  totals(): Readonly<ClientTotals> {
    if (this.clients.count > FEW_CLIENTS) return this.#sweptTotals;
    const totals = new ClientTotals();
    const nowMs = steadyMs();
    for (const client of this.clients.all()) totals.add(client, nowMs);
    return totals;
  }

  /** Called by the cron. */
  run(nowMs: number): void {
    this.#continueSweep(nowMs);
    this.#ranAtMs = nowMs;
    const { eviction } = this.clients;
    if (this.#sweep === undefined || eviction.isScanDue) eviction.evictIfNeeded();
    this.clients.resetReplyPeaksIfDue(nowMs);
  }

  #continueSweep(nowMs: number): void {
    const { clients, config } = this;
    const sweep = (this.#sweep ??= {
      clients: clients.all()[Symbol.iterator](),
      size: clients.count,
      totals: new ClientTotals(),
      checked: 0,
    });
    const timeoutMs = config.number("timeout") * 1000;
    // The step depends on the time and not on `hz`, because the cron of an idle node runs less often.
    const share = Math.min(1, (nowMs - this.#ranAtMs) / SWEEP_MS);
    const end = Math.min(sweep.size, sweep.checked + Math.max(FEW_CLIENTS, sweep.size * share));
    for (; sweep.checked < end; sweep.checked++) {
      const { done, value: client } = sweep.clients.next();
      if (done === true) return this.#endSweep(sweep);
      if (timeoutMs > 0) closeIfIdle(client, timeoutMs, nowMs);
      // The soft output buffer limit depends on time, so a client can reach it without new output.
      if (client.outputBytes > 0) clients.outputLimits.check(client, nowMs);
      sweep.totals.add(client, nowMs);
    }
    if (sweep.checked === sweep.size) this.#endSweep(sweep);
  }

  #endSweep({ totals }: Sweep): void {
    this.#sweptTotals = totals;
    this.#sweep = undefined;
  }
}

function closeIfIdle(client: ClientConnection, timeoutMs: number, nowMs: number): void {
  client.updateOutputActivity(nowMs);
  // `timeout` does not apply to clients that wait for others. Replication links have their own.
  const canTimeOut = !client.isSuspended && !client.isMonitor && client.kind === "normal";
  if (canTimeOut && nowMs - client.lastActiveAtMs > timeoutMs)
    client.close("idle client exceeded the configured timeout");
}
