// A cluster client that is the only writer of its slot. The simulation fails if the client gets an error, or
// reads anything other than its own last writes.
import type { Argument, Plain } from "../../../../support/resp.ts";
import { isError } from "../../connection.ts";
import { Router } from "../../router.ts";
import { keyIn, type Testbed } from "./testbed.ts";

const KEYS = 6;

export class StrictClient {
  /** The number of requests that succeeded. */
  answered = 0;
  readonly #values: (string | null)[] = Array.from({ length: KEYS }, () => null);
  readonly #router: Router;
  readonly #running: Promise<void>;
  #isStopped = false;

  /** @param retriedErrors the errors after which the client repeats a request. Default: none. */
  constructor(
    private readonly bed: Testbed,
    private readonly slot: number,
    private readonly retriedErrors?: RegExp,
  ) {
    this.#router = new Router(bed.cluster);
    this.#running = bed.sim.spawn(this.#run());
  }

  /** Stops the client and checks all of its keys. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
    await this.#read([...this.#values.keys()]);
  }

  async #run(): Promise<void> {
    const { sim } = this.bed;
    while (!this.#isStopped) {
      const n = sim.random.below(KEYS);
      await sim.random.weighted([
        [5, () => this.#write(n, String(this.answered))],
        [4, () => this.#read([n])],
        [1, () => this.#read([n, (n + 1) % KEYS])],
        [1, () => this.#write(n, null)],
      ]);
      await sim.sleep(sim.random.below(30));
    }
  }

  async #write(n: number, value: string | null): Promise<void> {
    const key = keyIn(this.slot, n);
    await this.#send(value === null ? ["DEL", key] : ["SET", key, value]);
    this.#values[n] = value;
  }

  async #read(indexes: readonly number[]): Promise<void> {
    const values = await this.#send(["MGET", ...indexes.map((n) => keyIn(this.slot, n))]);
    const expected = indexes.map((n) => this.#values[n]);
    if (!Bun.deepEquals(values, expected))
      throw new Error(`read [${values}] instead of [${expected}] in slot ${this.slot}`);
  }

  async #send(args: readonly Argument[]): Promise<Plain> {
    for (;;) {
      const reply = await this.#router.call(this.slot, ...args);
      if (!isError(reply)) {
        this.answered++;
        return reply;
      }
      if (this.retriedErrors?.test(reply) !== true) throw new Error(`${args.join(" ")}: ${reply}`);
      await this.bed.sim.sleep(20);
    }
  }
}
