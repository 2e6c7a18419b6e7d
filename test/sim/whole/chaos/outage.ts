// A fault: one node is dead, frozen or cut off from all other nodes and from the proxies, until `end` is called.
import type { Cluster } from "../cluster.ts";
import type { ProxyServer } from "../proxy.ts";
import type { Server } from "../server.ts";

export type OutageKind = "killed" | "powered off" | "frozen" | "cut off";

/** The machines of a run have at most this number, including the ones that join later. */
const LAST_MACHINE = 12;

export class Outage {
  readonly #heals: (() => void)[] = [];

  constructor(
    { sim }: Cluster,
    proxies: readonly ProxyServer[],
    readonly server: Server,
    readonly kind: OutageKind,
  ) {
    sim.note(`* an outage begins: ${server.name} is ${kind}`);
    if (kind === "killed") server.kill();
    if (kind === "powered off") server.losePower();
    if (kind === "frozen") {
      const process = server.process!;
      process.isPaused = true;
      this.#heals.push(() => (process.isPaused = false));
    }
    if (kind !== "cut off") return;
    const { network } = sim;
    for (let number = 1; number <= LAST_MACHINE; number++) {
      const host = server.host.replace(/\d+$/, String(number));
      if (host !== server.host)
        this.#heals.push(network.route(host, server.host).cut(), network.route(server.host, host).cut());
    }
    this.#heals.push(...proxies.map((proxy) => proxy.cutOff([server])));
  }

  /** Returns true if no other fault may restart or resume the server. */
  keepsDown(server: Server): boolean {
    return server === this.server && this.kind !== "cut off";
  }

  /** The caller restarts the server. */
  end(): void {
    for (const heal of this.#heals.splice(0)) heal();
  }
}
