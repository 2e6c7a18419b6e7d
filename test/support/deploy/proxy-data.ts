// Keys in all shards, written and verified through a host's proxy port.
import { expect } from "bun:test";
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";

const KEYS = Array.from({ length: 200 }, (_, i) => `key:${i}`);

export class ProxyData {
  #generation = 0;

  constructor(
    private readonly port: number,
    private readonly password: string,
  ) {}

  /** Checks that every key has the value of the previous call, then gives every key a new value. */
  async verifyAndRewrite(host: string): Promise<void> {
    const values = await this.#retried(host, (client) => client.must("MGET", ...KEYS));
    expect(values).toEqual(KEYS.map(() => (this.#generation === 0 ? null : String(this.#generation))));
    this.#generation++;
    await this.#retried(host, (client) => client.mustAll(KEYS.map((key) => ["SET", key, this.#generation])));
  }

  /** The proxy replies with errors until it has learned of a failover. */
  #retried<T>(host: string, use: (client: Client) => Promise<T>): Promise<T> {
    return eventually(async () => {
      const client = await Client.open(this.port, { host, password: this.password });
      return use(client).finally(() => client.close());
    }, `the proxy on ${host} serves all slots`);
  }
}
