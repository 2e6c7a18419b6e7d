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

interface Wait {
  readonly handover: string;
  readonly endsAtMs: number;
  /** Infinity until the former owner has reported it. */
  expectedCount: number;
  resumedCount: number;
  timer?: Timer;
}

export class SubscriberGate {
  /** By database. */
  readonly #waits = new Map<number, Wait>();
  readonly #postponed = new PostponedClients();

  constructor(
    private readonly gates: Gates,
    private readonly table: CommandTable,
  ) {}

  /** Called for each request that needs the closed gate. */
  postpones(id: number, client: ClientConnection): boolean {
    const wait = this.#waits.get(client.boundDatabase);
    if (wait === undefined) return false;
    if (this.table.rows[id]!.fullName === "client|setinfo" && wait.expectedCount !== Infinity) return false;
    this.#postponed.add(client);
    return true;
  }

  close(database: number, handover: string): void {
    this.open(database);
    const wait = {
      handover,
      endsAtMs: monotonicMs() + MAX_HANDOVER_WAIT_MS,
      expectedCount: Infinity,
      resumedCount: 0,
    };
    this.#waits.set(database, wait);
    this.gates.set(NEEDS_SUBSCRIBERS, true);
    this.#onProgress(database, wait);
  }

  open(database: number): void {
    this.#waits.get(database)?.timer?.stop();
    this.#waits.delete(database);
    this.gates.set(NEEDS_SUBSCRIBERS, this.#waits.size > 0);
    this.#postponed.retryAll();
  }

  onReported(database: number, handover: string, subscriberCount: number): void {
    const wait = this.#waits.get(database);
    if (wait?.handover !== handover) return;
    wait.expectedCount = subscriberCount;
    this.#postponed.retryAll();
    this.#onProgress(database, wait);
  }

  /** A refused ticket counts too. */
  onResuming(database: number, handover: string): void {
    const wait = this.#waits.get(database);
    if (wait?.handover !== handover) return;
    wait.resumedCount++;
    this.#onProgress(database, wait);
  }

  #onProgress(database: number, wait: Wait): void {
    const waitMs = Math.min(MAX_IDLE_MS, wait.endsAtMs - monotonicMs());
    if (wait.resumedCount >= wait.expectedCount || waitMs <= 0) return this.open(database);
    wait.timer?.stop();
    wait.timer = after(waitMs, () => this.open(database), false);
  }
}
