// A client of database 0 that lists a fixed collection of keys and members. Each answer must be whole or an error.
import type { Argument, Plain } from "../../../../support/resp.ts";
import type { Cluster } from "../../cluster.ts";
import { type Connection, isError } from "../../connection.ts";
import { ProxyConnection, type ProxyServer } from "../../proxy.ts";
import type { TagHistory } from "../history.ts";
import type { ProxyHistory } from "./history.ts";

const NAMES = [..."abcdefghijklmnopqrstuvwx"];
/** A member of this length makes the set a hash table, which SSCAN returns in parts. */
const PADDING = "-".repeat(70);
const PATTERN = "*:surveyed-*";
const TIMEOUT_MS = 3000;
/** After a failover, SCAN asks for the keys of thousands of slots, which is slow to simulate. */
const SCAN_CHANCE = 0.1;

export class Surveyor {
  readonly #set: string;
  #isStopped = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly proxies: readonly ProxyServer[],
    private readonly place: TagHistory,
    private readonly history: ProxyHistory,
  ) {
    this.#set = place.key("surveyed");
  }

  /** Call before the faults. */
  async fill(): Promise<void> {
    const owner = (await this.cluster.ownerOf(this.place.slot))!;
    await this.cluster.retry(owner, "MSET", ...NAMES.flatMap((name) => [`${this.#set}-${name}`, 1]));
    await this.cluster.retry(owner, "SADD", this.#set, ...NAMES.map((name) => name + PADDING));
  }

  async run(): Promise<void> {
    const { sim } = this.cluster;
    while (!this.#isStopped) {
      const connections = this.proxies.map(({ host }) => new ProxyConnection(sim, host));
      const verb = sim.random.pick(["call", "pcall"]);
      const script = ["EVAL", `return {0, redis.${verb}('KE' .. 'YS', ARGV[1])}`, 0, PATTERN];
      await this.#survey(connections, () => script);
      await this.#survey(connections, (cursor) => ["SSCAN", this.#set, cursor, "COUNT", 1]);
      if (sim.random.chance(SCAN_CHANCE))
        await this.#survey(connections, (cursor) => ["SCAN", cursor, "MATCH", PATTERN, "COUNT", 200]);
      for (const connection of connections) connection.close();
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Repeats the request, through any proxy, until its cursor is 0. Like an application, it retries after an error. */
  async #survey(
    connections: readonly Connection[],
    requestOf: (cursor: string) => Argument[],
  ): Promise<void> {
    const { sim } = this.cluster;
    const [fromMs, found] = [sim.nowMs, new Set<Plain>()];
    for (let cursor = "0"; !this.#isStopped;) {
      await sim.sleep(sim.random.between(10, 200));
      const connection = sim.random.pick(connections);
      const reply = (await connection.pipeline([requestOf(cursor)], TIMEOUT_MS))[0]!;
      if (isError(reply)) {
        if (cursor === "0" || connection.isClosed) return;
        continue;
      }
      const [next, elements] = reply as [Plain, Plain[]];
      for (const element of elements) found.add(element);
      cursor = String(next);
      if (cursor !== "0") continue;
      const survey = { name: String(requestOf(cursor)[0]), missingCount: NAMES.length - found.size };
      this.history.surveys.push({ ...survey, fromMs, toMs: sim.nowMs });
      return;
    }
  }
}
