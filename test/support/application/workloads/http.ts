// Orders through `slotmesh rest`, over HTTPS. A transaction appends the order's number to a list and increments the
// list's counter. Each acknowledged order is stored once and in sequence, and no transaction is applied in part.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { SETTLE_MS } from "../../hosts/host-group.ts";
import { freePort } from "../../ports.ts";
import { spawn } from "../../process.ts";
import { MAIN } from "../../servers.ts";
import { tempDir } from "../../temp.ts";
import { assertNone, untilNoProblems } from "../checks.ts";
import type { Period } from "../period.ts";
import { REQUEST_TIMEOUT_MS, type RoutedClient } from "../routed-client.ts";
import type { Workload, WorkloadContext, WorkloadKind } from "../workload.ts";

const PREFIX = "app:orders:";
const TOKEN = "token-of-the-order-service";
/** Each period has this many lists of its own, which spread over the shards. */
const LISTS_PER_PERIOD = 12;
/** The lists of a period are checked again after this many further faults, and then deleted. */
const KEPT_PERIODS = 3;

interface OrderList {
  readonly key: string;
  readonly periodIndex: number;
  readonly acknowledged: number[];
  readonly uncertain: Set<number>;
}

const counterOf = (key: string): string => `${key}:count`;

/** Returns the stored orders, and what is wrong with them if the list must have all acknowledged orders up to `last`. */
async function inspect(client: RoutedClient, list: OrderList, last: number) {
  const { key, acknowledged, uncertain } = list;
  const stored = (await client.must<string[]>("LRANGE", key, 0, -1)).map(Number);
  const count = Number(await client.must("GET", counterOf(key)));
  const problems: string[] = [];
  if (count !== stored.length) problems.push(`${key} has ${stored.length} orders, but counts ${count}`);
  if (new Set(stored).size < stored.length) problems.push(`${key} has an order twice: ${stored.join()}`);
  const certain = stored.filter((order) => !uncertain.has(order));
  const expected = acknowledged.filter((order) => order <= last);
  if (!Bun.deepEquals(certain, expected))
    problems.push(`${key} has [${certain.join()}], not [${expected.join()}]`);
  return { stored, problems };
}

class HttpWorkload implements Workload {
  readonly counts = { orders: 0, "uncertain orders": 0, "restored orders": 0 };
  #lists: OrderList[] = [];
  #nextOrder = 0;
  #lastAcknowledged = -1;

  constructor(
    private readonly context: WorkloadContext,
    private readonly url: string,
  ) {}

  async begin({ index }: Period): Promise<void> {
    for (let i = 0; i < LISTS_PER_PERIOD; i++)
      this.#lists.push({
        key: `${PREFIX}{${index}-${i}}`,
        periodIndex: index,
        acknowledged: [],
        uncertain: new Set(),
      });
  }

  async step(): Promise<boolean> {
    const order = this.#nextOrder++;
    const { key, acknowledged, uncertain } = this.#lists.at(-1 - (order % LISTS_PER_PERIOD))!;
    uncertain.add(order);
    const transaction = [
      ["RPUSH", key, order],
      ["INCR", counterOf(key)],
    ];
    const replies = await this.#post("/multi-exec", transaction).catch(() => undefined);
    if (!Array.isArray(replies)) {
      this.counts["uncertain orders"]++;
      return false;
    }
    if (typeof replies[0].result !== "number" || replies[0].result !== replies[1].result)
      throw new Error(`the transaction on ${key} returned ${JSON.stringify(replies)}`);
    uncertain.delete(order);
    acknowledged.push((this.#lastAcknowledged = order));
    this.counts.orders++;
    return true;
  }

  async #post(path: string, body: unknown): Promise<unknown> {
    const response = await fetch(this.url + path, {
      method: "POST",
      headers: { authorization: `Bearer ${TOKEN}` },
      body: JSON.stringify(body),
      tls: { ca: this.context.group.certificate!.pem.ca },
      proxy: "",
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
    });
    return await response.json();
  }

  async verify({ index }: Period): Promise<void> {
    const { admin } = this.context;
    await untilNoProblems("the orders are stored", async () => {
      const inspections = await Promise.all(this.#lists.map((list) => inspect(admin, list, Infinity)));
      const problems = inspections.flatMap((each) => each.problems);
      // The API splits this request among the shards.
      const counters = await this.#post("/", ["MGET", ...this.#lists.map(({ key }) => counterOf(key))]);
      const result = inspections.map(({ stored }) => (stored.length === 0 ? null : String(stored.length)));
      if (!Bun.deepEquals(counters, { result })) problems.push(`MGET returned ${JSON.stringify(counters)}`);
      const foreign = JSON.stringify(await this.#post("/", ["MGET", "app:document:0"]));
      if (!foreign.includes("NOPERM")) problems.push(`MGET of another user's key returned ${foreign}`);
      return problems;
    });
    const old = this.#lists.filter(({ periodIndex }) => periodIndex <= index - KEPT_PERIODS);
    this.#lists = this.#lists.slice(old.length);
    await untilNoProblems("the old orders are deleted", () =>
      Promise.all(old.map(({ key }) => admin.must("DEL", key, counterOf(key)))).then(() => []),
    );
  }

  /** A backup is a consistent cut: with any order, it has all orders that were acknowledged earlier, on any shard. */
  expectInBackup(): (restored: RoutedClient) => Promise<void> {
    const lastBefore = this.#lastAcknowledged;
    return async (restored) => {
      const inspectAll = (last: number) =>
        Promise.all(this.#lists.map((list) => inspect(restored, list, last)));
      const orders = (await inspectAll(lastBefore)).flatMap(({ stored }) => stored);
      assertNone((await inspectAll(Math.max(lastBefore, ...orders))).flatMap(({ problems }) => problems));
      this.counts["restored orders"] += orders.length;
    };
  }
}

export const http: WorkloadKind = {
  name: "http",
  rules: `~${PREFIX}* +rpush +incr +mget +multi +exec +asking +command +cluster|slots +cluster|info +cluster|nodes +cluster|getkeysinslot`,
  minimums: { orders: 200, "restored orders": 10 },
  async start(context) {
    const { scope, group, entries, access } = context;
    const { caCertFile, certFile, keyFile } = group.certificate!.files;
    const tokenFile = join(tempDir(scope), "tokens");
    writeFileSync(tokenFile, `${TOKEN}\n`, { mode: 0o600 });
    const port = await freePort();
    const backend = [...entries.map((node) => `${node.host}:${node.port}`), "--tls", "--cacert", caCertFile];
    const api = ["--http-port", String(port), "--http-cert", certFile, "--http-key", keyFile];
    const command = [process.execPath, MAIN, "rest", ...backend, "--user", access.username!, ...api];
    const child = spawn(scope, [...command, "--token-file", tokenFile], {
      env: { REDISCLI_AUTH: access.password! },
    });
    await child.waitForOutput("UPSTASH_REDIS_REST_URL", SETTLE_MS);
    return new HttpWorkload(context, `https://127.0.0.1:${port}`);
  },
};
