// Observes and signals the workers of a running application.
import { expect } from "bun:test";
import { Client } from "../../client.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../eventually.ts";
import { parseInfo } from "../../info.ts";
import { type Ledger, WRITES } from "./ledger.ts";
import { type Supervisor, WORKER_COUNT } from "./supervisors.ts";

/** A recovery can include process starts, a takeover and reconnects. */
const RECOVERY_MS = 3 * DEFAULT_WAIT_MS;

export class Application {
  /** The IDs of the worker processes that have started, and that no fault has terminated. */
  readonly workers = new Set<number>();
  #position = 0;

  constructor(
    private readonly supervisor: Supervisor,
    private readonly ledger: Ledger,
  ) {}

  kill(pid: number, signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): void {
    process.kill(pid, signal);
    this.workers.delete(pid);
  }

  async freeze(pid: number, meanwhile: () => Promise<void>): Promise<void> {
    process.kill(pid, "SIGSTOP");
    await meanwhile();
    if (this.workers.has(pid)) process.kill(pid, "SIGCONT");
  }

  async reload(): Promise<void> {
    const from = this.#position;
    await this.supervisor.reload();
    await this.#refresh();
    const closed = this.ledger.entries("closed", from);
    expect(closed).toHaveLength(WORKER_COUNT);
    for (const { pid } of closed) this.workers.delete(pid);
  }

  /** Waits until the supervisor has replaced the terminated workers. */
  async untilStarted(): Promise<void> {
    await this.#until("all workers have started", () => this.workers.size === WORKER_COUNT);
  }

  /** Waits for new acknowledgements of every workload, in every worker that is not frozen. */
  async untilProgress(frozen?: number): Promise<void> {
    await this.untilStarted();
    const from = this.#position;
    const running = [...this.workers].filter((pid) => pid !== frozen);
    for (const kind of WRITES)
      await this.#until(`new '${kind}' entries`, () => {
        const entries = this.ledger.entries(kind, from);
        // BullMQ does not guarantee that every worker gets a job.
        if (kind === "completed") return entries.length > 0;
        // A worker's first entry may record a reply from before the fault.
        return running.every((pid) => entries.filter((entry) => entry.pid === pid).length > 1);
      });
  }

  async servingPid(): Promise<number> {
    const info = await this.withClient((client) => client.text("INFO", "server"));
    const pid = Number(parseInfo(info).get("process_id"));
    expect([...this.workers]).toContain(pid);
    return pid;
  }

  async withClient<T>(use: (client: Client) => Promise<T>): Promise<T> {
    const { port, password } = new URL(String(this.ledger.entries("opened")[0]?.value));
    const client = await Client.open(Number(port), { password });
    return use(client).finally(() => client.close());
  }

  async #refresh(): Promise<void> {
    const from = this.#position;
    this.#position = await this.ledger.refresh();
    for (const { pid } of this.ledger.entries("started", from)) this.workers.add(pid);
  }

  async #until(what: string, isMet: () => boolean): Promise<void> {
    const hasExtraWorker = (): boolean => this.workers.size > WORKER_COUNT;
    await eventually(() => this.#refresh().then(() => hasExtraWorker() || isMet()), RECOVERY_MS, what);
    if (hasExtraWorker()) throw new Error("a worker exited without a fault");
  }
}
