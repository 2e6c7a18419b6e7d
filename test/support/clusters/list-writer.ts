// A client that appends unique elements to a list, on whichever node accepts them, and records the acknowledged ones.
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";

/** The pause between two requests, which leaves CPU time to the nodes. */
const PAUSE_MS = 2;

export class ListWriter {
  /** In the order of their replies. */
  readonly acknowledged: string[] = [];
  readonly #running: Promise<void>;
  #client: Client | undefined;
  #isStopped = false;
  #sentCount = 0;
  #lastFailure = "none";

  /** Starts to write to the first port, and changes to the next port after each error. */
  constructor(
    scope: Scope,
    private readonly key: string,
    private readonly ports: readonly number[],
    private readonly database = 0,
    private readonly pauseMs = PAUSE_MS,
  ) {
    this.#running = this.#run();
    scope.defer(() => this.stop());
  }

  /** Waits until `count` further writes are acknowledged. */
  async untilWritten(count: number): Promise<void> {
    const target = this.acknowledged.length + count;
    await eventually(() => this.acknowledged.length >= target, `${count} acknowledged writes`).catch(
      (error: unknown) => {
        throw new Error(`${String(error)}; the last failure: ${this.#lastFailure}`, { cause: error });
      },
    );
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#client?.close();
    await this.#running;
  }

  async #run(): Promise<void> {
    for (let attempt = 0; !this.#isStopped; attempt++) {
      const port = this.ports[attempt % this.ports.length]!;
      try {
        await this.#writeTo(port);
      } catch (error) {
        this.#lastFailure = `${port}: ${String(error)}`;
      }
      this.#client?.close();
      await Bun.sleep(10 * this.pauseMs);
    }
  }

  async #writeTo(port: number): Promise<void> {
    this.#client = await Client.open(port);
    if (this.database !== 0) await this.#client.ok("SELECT", this.database);
    while (!this.#isStopped) {
      const element = String(this.#sentCount++);
      await this.#client.must("RPUSH", this.key, element);
      this.acknowledged.push(element);
      await Bun.sleep(this.pauseMs);
    }
  }
}
