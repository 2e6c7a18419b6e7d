// A client that keeps adding numbers to one set, on every node that claims the set's slot, and records the
// acknowledged numbers. It also reaches a master that was replaced and does not know it yet.
import type { Connection } from "../../connection.ts";
import { keyIn, type Layout, type Testbed } from "./testbed.ts";

const INTERVAL_MS = 40;
/** The maximum number of requests per connection that wait for a reply. */
const MAX_PENDING = 8;

interface Link {
  readonly connection: Connection;
  /** The server's start count when the connection was opened. */
  readonly starts: number;
  pending: number;
}

/** Returns a layout in which a write needs `acks` replicas. */
export const withAcks = (acks: number, replicas: readonly number[], spares = 0): Layout => ({
  replicas,
  spares,
  directives: { "cluster-write-acks": acks },
});

export class SetWriter {
  /** The acknowledged numbers. */
  readonly acked: number[] = [];
  readonly #links = new Map<string, Link>();
  #lastSent = 0;
  #newest = { number: 0, name: "" };
  #isStopped = false;

  private constructor(
    private readonly bed: Testbed,
    readonly slot: number,
  ) {}

  /** Starts writing. Resolves when the first write is acknowledged and the replicas have had `settleMs`. */
  static async start(bed: Testbed, slot = 0, settleMs = 2000): Promise<SetWriter> {
    const writer = new SetWriter(bed, slot);
    void bed.sim.spawn(writer.#run());
    await writer.untilAcked(5000);
    await bed.sim.sleep(settleMs);
    return writer;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    const { bed } = this;
    while (!this.#isStopped) {
      for (const name of bed.names) if (bed.claims(name, this.slot)) this.#write(name);
      await bed.sim.sleep(INTERVAL_MS);
    }
  }

  #write(name: string): void {
    const server = this.bed.server(name);
    const { starts } = server;
    const old = this.#links.get(name);
    const isOpen = old?.starts === starts && !old.connection.isClosed;
    const link = isOpen ? old : { connection: server.connect(), starts, pending: 0 };
    this.#links.set(name, link);
    if (link.pending === MAX_PENDING) return;
    link.pending++;
    const number = ++this.#lastSent;
    void link.connection.call("SADD", keyIn(this.slot, "set"), number).then((reply) => {
      link.pending--;
      if (reply !== 1) return;
      this.acked.push(number);
      if (number > this.#newest.number) this.#newest = { number, name };
    });
  }

  /** Resolves to true if a write that is sent from now on is acknowledged within `timeoutMs`. */
  isAckedWithin(timeoutMs: number): Promise<boolean> {
    const before = this.#lastSent;
    return this.bed.sim.poll(() => this.#newest.number > before, timeoutMs, 10);
  }

  /**
   * Waits until a new write is acknowledged, and returns the name of the node that acknowledged it. Rejects if
   * that node lacks an earlier acknowledged write.
   */
  async untilAcked(timeoutMs: number): Promise<string> {
    if (!(await this.isAckedWithin(timeoutMs)))
      throw new Error(`no write to slot ${this.slot} was acknowledged within ${timeoutMs} ms`);
    const { name } = this.#newest;
    await this.verify(name);
    return name;
  }

  /** Rejects unless the node serves all of the numbers. */
  async verify(name: string, numbers: readonly number[] = [...this.acked]): Promise<void> {
    const members = await this.bed.cluster.retry(this.bed.server(name), "SMEMBERS", keyIn(this.slot, "set"));
    const present = new Set((members as string[]).map(Number));
    const lost = numbers.filter((number) => !present.has(number));
    if (lost.length > 0) throw new Error(`${name} lacks the acknowledged writes ${lost}`);
  }
}
