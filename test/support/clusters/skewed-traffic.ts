// Traffic from an ioredis cluster client that sends 70% of its requests to the first of three masters.
import { Cluster } from "ioredis";
import type { Scope } from "../cleanup.ts";
import { info } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import { slotOf } from "../load/slots.ts";
import type { Server } from "../servers.ts";

const NAMES = Array.from({ length: 1000 }, (_, i) => `key:${i}`);
const KEYS = [140, 30, 30].flatMap((count, master) =>
  NAMES.filter((key) => Math.floor(slotOf(key) / 5462) === master).slice(0, count),
);
const valueOf = (key: string): string => key.padEnd(key.endsWith("0") ? 4000 : 10);
/** Limits the rate, so that the traffic does not occupy every core. A slow machine gets no pause. */
const MIN_ROUND_MS = 25;

export class SkewedTraffic {
  /** The keys that each round writes and reads. */
  keys: readonly string[] = KEYS;
  /** Failed requests and wrong values. */
  readonly errors: unknown[] = [];
  readonly #client: Cluster;
  #isRunning = false;
  #rounds = 0;
  #running = Promise.resolve();

  constructor(scope: Scope, { port }: Server) {
    this.#client = new Cluster([{ host: "127.0.0.1", port }], { slotsRefreshTimeout: 30_000 });
    this.#client.on("error", (error) => this.errors.push(error));
    scope.defer(() => {
      this.#isRunning = false;
      this.#client.disconnect();
    });
  }

  async start(): Promise<void> {
    await this.#round();
    this.#isRunning = true;
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#running;
  }

  /** Returns the whole seconds that `rounds` rounds take at the current rate. */
  async secondsFor(rounds: number): Promise<number> {
    const [first, startedAtMs] = [this.#rounds, performance.now()];
    await eventually(() => this.#rounds >= first + 10, "ten rounds have ended");
    return Math.ceil(((performance.now() - startedAtMs) * rounds) / (this.#rounds - first) / 1000);
  }

  /** Stops the traffic, runs one round, and returns the fraction of it that each server executed. */
  async measureShares(servers: readonly Server[]): Promise<number[]> {
    await this.stop();
    const before = await Promise.all(servers.map(requestCountOf));
    await this.#round();
    const after = await Promise.all(servers.map(requestCountOf));
    return after.map((count, i) => (count - before[i]!) / (2 * this.keys.length));
  }

  async #run(): Promise<void> {
    while (this.#isRunning) {
      await Promise.all([this.#round(), Bun.sleep(MIN_ROUND_MS)]);
      this.#rounds++;
    }
  }

  async #round(): Promise<void> {
    const writeAndRead = async (key: string): Promise<void> => {
      await this.#client.set(key, valueOf(key));
      if ((await this.#client.get(key)) !== valueOf(key)) throw new Error(`${key} has a wrong value`);
    };
    await Promise.all(this.keys.map((key) => writeAndRead(key).catch((error) => this.errors.push(error))));
  }
}

async function requestCountOf({ port }: Server): Promise<number> {
  const stats = await info(port, "commandstats");
  const callsOf = (name: string): number =>
    Number(/^calls=(\d+)/.exec(stats[`cmdstat_${name}`] ?? "")?.[1] ?? 0);
  return callsOf("get") + callsOf("set");
}
