// One simulated machine that runs the production proxy in front of a cluster, and connections to that proxy.
import { nowMs } from "../../../src/io/clock.ts";
import { Log } from "../../../src/io/serving/log.ts";
import { readSettings } from "../../../src/proxy/config/settings.ts";
import { Proxy } from "../../../src/proxy/proxy.ts";
import { type Plain, plain, type Value } from "../../support/resp.ts";
import { Process } from "../io/scheduler.ts";
import { nameOf, type Simulation } from "../io/simulation.ts";
import { Connection, PORT } from "./connection.ts";
import type { Server } from "./server.ts";

/** Settings of the pool, with the names of the configuration file. */
export type PoolOptions = Readonly<Record<string, unknown>>;

/** In both protocols, a message is a push, and the confirmation of one channel is the reply to its request. */
export class ProxyConnection extends Connection {
  protected override isPush(value: Value): boolean {
    if (value.kind !== "push" && value.kind !== "array") return false;
    const type = String((plain(value) as Plain[])[0]);
    return value.kind === "push" ? !type.endsWith("subscribe") : /^[ps]?message$/.test(type);
  }

  /** The payloads of the pushes so far. */
  get messages(): Plain[] {
    return this.pushes.map((push) => (push as Plain[]).at(-1)!);
  }
}

export class ProxyServer {
  readonly host: string;
  /** The name in the transcript: `n201` for proxy 1. */
  readonly name: string;
  readonly process: Process;
  readonly #proxy = new Proxy(new Log(undefined, nowMs));

  private constructor(
    private readonly sim: Simulation,
    private readonly seeds: readonly Server[],
    number: number,
  ) {
    this.host = `127.0.1.${200 + number}`;
    this.name = nameOf(this.host);
    this.process = new Process(sim.scheduler, this.host);
    sim.cleanups.push(() => this.stop());
  }

  /** Resolves when the proxy accepts clients. Each proxy of a simulation needs its own `number`, from 1 to 49. */
  static async start(
    sim: Simulation,
    seeds: readonly Server[],
    options: PoolOptions = {},
    number = 1,
  ): Promise<ProxyServer> {
    const proxy = new ProxyServer(sim, seeds, number);
    sim.note(`* start the proxy ${proxy.name}`);
    await proxy.configure(options);
    return proxy;
  }

  /** Replaces the options, as a reload of the configuration file does. */
  async configure(options: PoolOptions): Promise<void> {
    const cluster = this.seeds.map(({ host }) => `${host}:${PORT}`);
    const pool = { listen: `${this.host}:${PORT}`, cluster, protected_mode: false, ...options };
    const text = JSON.stringify({ pool });
    const settings = readSettings(text, "proxy.yml");
    const applied = new Promise((resolve) => this.process.post(() => resolve(this.#proxy.apply(settings))));
    // Without the sleep, the caller would continue in the proxy's process.
    await applied.finally(() => this.sim.sleep(0));
  }

  /** Opens a client connection. Rejects if the proxy refuses the database or the protocol. */
  async connect(database = 0, protocol: 2 | 3 = 2): Promise<ProxyConnection> {
    const connection = new ProxyConnection(this.sim, this.host);
    if (protocol === 3) await connection.must("HELLO", 3);
    if (database !== 0) await connection.must("SELECT", database);
    return connection;
  }

  /** Blocks all traffic between the proxy and the servers, until the returned function is called. */
  cutOff(servers: readonly Server[]): () => void {
    const { network } = this.sim;
    const heals = servers.flatMap(({ host }) => [
      network.route(this.host, host).cut(),
      network.route(host, this.host).cut(),
    ]);
    return () => heals.forEach((heal) => heal());
  }

  stop(): void {
    const { process } = this;
    if (!process.isAlive) return;
    process.within(() => {
      this.#proxy.stop();
      this.sim.network.onExit(process);
    });
    process.isAlive = false;
  }
}
