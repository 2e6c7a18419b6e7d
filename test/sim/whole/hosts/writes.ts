// A client that keeps writing new keys to simulated hosts, and verifies that the acknowledged ones survive.
import type { Plain } from "../../../support/resp.ts";
import { isError } from "../connection.ts";
import { HostsClient } from "./client.ts";
import type { SimHosts } from "./hosts.ts";

const INTERVAL_MS = 40;
/** Any run of this many consecutive keys includes a key of every shard. */
const STREAK = 20;

export class Writes {
  readonly acknowledged: string[] = [];
  readonly #client: HostsClient;
  /** The number of writes that have succeeded since one failed. */
  #streak = 0;
  #isStopped = false;

  constructor(private readonly group: SimHosts) {
    this.#client = new HostsClient(group);
    void group.sim.spawn(this.#run());
  }

  async #run(): Promise<void> {
    for (let n = 0; !this.#isStopped; n++) {
      void this.#write(`key:${n}`);
      await this.group.sim.sleep(INTERVAL_MS);
    }
  }

  async #write(key: string): Promise<void> {
    const reply = await this.#client.call("SET", key, key);
    if (reply === "OK") this.acknowledged.push(key);
    this.#streak = reply === "OK" ? this.#streak + 1 : 0;
  }

  /** Waits until all shards accept writes. */
  untilProgress(): Promise<void> {
    this.#streak = 0;
    return this.group.sim.until("writes succeed", () => this.#streak >= STREAK);
  }

  /** Stops writing. Rejects if an acknowledged write is lost. */
  async verify(): Promise<void> {
    await this.untilProgress();
    this.#isStopped = true;
    const keys = [...this.acknowledged];
    const values = await Promise.all(keys.map((key) => this.#read(key)));
    const lost = keys.filter((key, i) => values[i] !== key);
    if (lost.length > 0)
      throw new Error(`${lost.length} of ${keys.length} acknowledged writes are lost, first ${lost[0]}`);
  }

  async #read(key: string): Promise<Plain> {
    let value: Plain = null;
    const isRead = async (): Promise<boolean> => !isError((value = await this.#client.call("GET", key)));
    await this.group.sim.until(`${key} is readable`, isRead);
    return value;
  }
}
