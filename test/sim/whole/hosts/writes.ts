// A client that keeps writing new keys to simulated hosts, and verifies that the acknowledged ones survive.
import { expect } from "bun:test";
import type { Argument, Plain } from "../../../support/resp.ts";
import { isError } from "../connection.ts";
import type { SimHosts } from "./hosts.ts";

const INTERVAL_MS = 40;

export class Writes {
  readonly #acknowledged: string[] = [];
  #isStopped = false;

  constructor(private readonly group: SimHosts) {
    void group.sim.spawn(this.#run());
  }

  async #run(): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      const key = `key:${n}`;
      void this.#send("SET", key, key).then((reply) => reply === "OK" && this.#acknowledged.push(key));
      await this.group.sim.sleep(INTERVAL_MS);
    }
  }

  /** Starts at a random host, and follows redirections. */
  async #send(...request: readonly Argument[]): Promise<Plain> {
    const { hosts, sim } = this.group;
    let reply = await sim.random.pick(hosts).call(0, ...request);
    for (let hop = 0; hop < 3 && isError(reply); hop++) {
      const [, ip, port] = /^-MOVED \d+ (.*):(\d+)/.exec(reply) ?? [];
      const host = hosts.find((each) => each.ip === ip);
      if (host !== undefined) reply = await host.call(Number(port) - 7000, ...request);
    }
    return reply;
  }

  untilProgress(): Promise<void> {
    const before = this.#acknowledged.length;
    return this.group.sim.until("writes succeed", () => this.#acknowledged.length > before + 5);
  }

  async verify(): Promise<void> {
    await this.untilProgress();
    this.#isStopped = true;
    for (const key of this.#acknowledged) {
      let value: Plain = null;
      await this.group.sim.until(
        `${key} is readable`,
        async () => !isError((value = await this.#send("GET", key))),
      );
      expect<Plain>(value).toBe(key);
    }
  }
}
