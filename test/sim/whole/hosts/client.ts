// A cluster client of simulated hosts, which keeps its connections.
import type { Argument, Plain } from "../../../support/resp.ts";
import { Connection, isError } from "../connection.ts";
import { FIRST_PORT, type SimHost, type SimHosts } from "./hosts.ts";

const MAX_REDIRECTS = 3;

export class HostsClient {
  /** By `ip:port`. */
  readonly #connections = new Map<string, Connection>();
  /** Counts through the hosts: a request starts at the next host after an error. */
  #entry = 0;

  /** @param timeoutMs time after which the client gives up on a reply and closes the connection */
  constructor(
    private readonly group: SimHosts,
    private readonly timeoutMs = 1000,
  ) {}

  /** Sends a command whose first argument is a key, and follows redirections. */
  async call(command: string, key: string, ...args: readonly Argument[]): Promise<Plain> {
    const { hosts } = this.group;
    const entry = this.#entry;
    let address = `${hosts[entry % hosts.length]!.ip}:${FIRST_PORT}`;
    for (let redirects = 0; ; redirects++) {
      const reply = await this.#send(address, [command, key, ...args]);
      if (!isError(reply)) return reply;
      if (!reply.startsWith("-MOVED") || redirects === MAX_REDIRECTS) {
        this.#entry = entry + 1;
        return reply;
      }
      address = reply.split(" ")[2]!;
    }
  }

  /** Sends a request to a random node of the host. */
  callHost({ ip, servers }: SimHost, ...request: readonly Argument[]): Promise<Plain> {
    return this.#send(`${ip}:${FIRST_PORT + this.group.sim.random.below(servers.length)}`, request);
  }

  async #send(address: string, request: readonly Argument[]): Promise<Plain> {
    let connection = this.#connections.get(address);
    if (connection === undefined || connection.isClosed) {
      const [ip, port] = address.split(":");
      this.#connections.set(address, (connection = new Connection(this.group.sim, ip!, Number(port))));
    }
    return (await connection.pipeline([request], this.timeoutMs))[0]!;
  }
}
