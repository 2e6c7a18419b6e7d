// A new owner replays every message to the subscribers that follow the database, but cannot count them before they
// resume. This gate briefly postpones the requests of bound connections that may count subscribers. CLIENT SETINFO
// waits only for the former owner's report, which has the terms.
import type { CommandTable } from "../../../commands/table.ts";
import { after, monotonicMs, type Timer } from "../../../io/clock.ts";
import { MAX_HANDOVER_WAIT_MS } from "../../../resp/bound-connection.ts";
import { type Gates, NEEDS_SUBSCRIBERS } from "../../base/gates.ts";
import type { ClientConnection } from "../../connections/client.ts";
import { PostponedClients } from "../../connections/postponed-clients.ts";

/** A subscriber may have left, so the wait ends after this long without progress. */
const MAX_IDLE_MS = 250;

interface Arrival {
  readonly handover: string;
  readonly endsAtMs: number;
  /** Infinity until the former owner has reported it. */
  expectedCount: number;
  resumedCount: number;
  timer?: Timer;
}

export class SubscriberGate {
  /** By database. */
  readonly #arrivals = new Map<number, Arrival>();
  readonly #waiting = new PostponedClients();

  constructor(
    private readonly gates: Gates,
    private readonly table: CommandTable,
  ) {}

  /** Called for each request that needs the closed gate. */
  postpones(id: number, client: ClientConnection): boolean {
    const arrival = this.#arrivals.get(client.boundDatabase);
    if (arrival === undefined) return false;
    if (this.table.rows[id]!.fullName === "client|setinfo" && arrival.expectedCount !== Infinity)
      return false;
    this.#waiting.add(client);
    return true;
  }

  close(database: number, handover: string): void {
    this.open(database);
    const arrival = {
      handover,
      endsAtMs: monotonicMs() + MAX_HANDOVER_WAIT_MS,
      expectedCount: Infinity,
      resumedCount: 0,
    };
    this.#arrivals.set(database, arrival);
    this.gates.set(NEEDS_SUBSCRIBERS, true);
    this.#onProgress(database, arrival);
  }

  open(database: number): void {
    this.#arrivals.get(database)?.timer?.stop();
    this.#arrivals.delete(database);
    this.gates.set(NEEDS_SUBSCRIBERS, this.#arrivals.size > 0);
    this.#waiting.retryAll();
  }

  onReported(database: number, handover: string, subscriberCount: number): void {
    const arrival = this.#arrivals.get(database);
    if (arrival?.handover !== handover) return;
    arrival.expectedCount = subscriberCount;
    this.#waiting.retryAll();
    this.#onProgress(database, arrival);
  }

  /** A refused ticket counts too. */
  onResuming(database: number, handover: string): void {
    const arrival = this.#arrivals.get(database);
    if (arrival?.handover !== handover) return;
    arrival.resumedCount++;
    this.#onProgress(database, arrival);
  }

  #onProgress(database: number, arrival: Arrival): void {
    const waitMs = Math.min(MAX_IDLE_MS, arrival.endsAtMs - monotonicMs());
    if (arrival.resumedCount >= arrival.expectedCount || waitMs <= 0) return this.open(database);
    arrival.timer?.stop();
    arrival.timer = after(waitMs, () => this.open(database), false);
  }
}
