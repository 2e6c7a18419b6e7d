// The clients that search. They ask any node, and more often while the cluster changes.
import type { Argument } from "../../../../support/resp.ts";
import type { Cluster } from "../../cluster.ts";
import { Connections } from "../../connection.ts";
import type { TagHistory } from "../history.ts";
import type { Period } from "../operator.ts";
import type { Profile } from "../profiles.ts";
import { replacedMasters } from "../sync-monitor.ts";
import type { Question, Search } from "./checker.ts";
import {
  DOCUMENT_PREFIX,
  FAULT_ERRORS,
  GROUP_COUNT,
  NO_SUCH_INDEX,
  PERMANENT,
  TRANSIENT,
  vectorOf,
} from "./indexes.ts";

const CLIENT_COUNT = 3;
const CLIENT_TIMEOUT_MS = 2000;
/** More than any ID, and so more than the number of documents. */
const MAX_ID = 10_000;
/** For this long after a change has begun, the clients hardly pause. */
const HURRY_MS = 150;
/** A failover's period extends this far to each side of the promotion. */
const PROMOTION_MARGIN_MS = 250;

const idOf = (key: string): number => Number(key.split(":").at(-1));

export class Searchers {
  /** The successful searches. */
  readonly searches: Search[] = [];
  readonly #failures: { readonly sentAtMs: number; readonly repliedAtMs: number }[] = [];
  readonly #failovers: Period[] = [];
  #isStopped = false;
  #tasks: Promise<void>[] = [];

  /** @param periods the operator's changes, to which it keeps adding */
  constructor(
    private readonly cluster: Cluster,
    private readonly profile: Profile,
    private readonly histories: readonly TagHistory[],
    private readonly periods: readonly Period[],
  ) {}

  start(): void {
    const tasks = [this.#watchPromotions(), ...Array.from({ length: CLIENT_COUNT }, () => this.#runClient())];
    this.#tasks = tasks.map((task) => this.cluster.sim.spawn(task));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#tasks);
  }

  /** Returns the numbers of successful and of failed searches: overall, and those that overlap each kind of change. */
  counts(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const [name, searches] of Object.entries({
      searches: this.searches,
      failedSearches: this.#failures,
    })) {
      counts[name] = searches.length;
      for (const [change, periods] of Map.groupBy(
        [...this.periods, ...this.#failovers],
        (period) => period.change,
      ))
        counts[`${name}During${change}`] = searches.filter(({ sentAtMs, repliedAtMs }) =>
          periods.some(({ fromMs, toMs }) => sentAtMs <= toMs && repliedAtMs >= fromMs),
        ).length;
    }
    return counts;
  }

  /** Every node must find exactly the documents that the masters have. The cluster must be healthy and idle. */
  async finalProblem(indexNames: readonly string[]): Promise<string | undefined> {
    const { servers } = this.cluster;
    const masters = servers.filter(({ isMaster }) => isMaster);
    const stored = await Promise.all(masters.map((master) => master.must("KEYS", `${DOCUMENT_PREFIX}*`)));
    const keys = (stored as string[][]).flat().toSorted((a, b) => idOf(a) - idOf(b));
    for (const server of servers)
      for (const name of indexNames) {
        const reply = await server.call(
          "FT.SEARCH",
          name,
          "*",
          "NOCONTENT",
          "SORTBY",
          "id",
          "LIMIT",
          0,
          MAX_ID,
        );
        if (String(reply) !== String([keys.length, ...keys]))
          return `a search of ${name} on ${server.name} gets ${reply}, but the documents are ${keys}`;
      }
    return undefined;
  }

  async #watchPromotions(): Promise<void> {
    const { cluster } = this;
    const wasMaster = new Map(cluster.servers.map((server) => [server, server.isMaster]));
    for (; !this.#isStopped; await cluster.sim.sleep(10))
      for (const server of cluster.servers.filter(({ isRunning }) => isRunning)) {
        const { nowMs } = cluster.sim;
        const isPromoted = server.isMaster && wasMaster.get(server) === false;
        if (isPromoted)
          this.#failovers.push({
            change: "Failover",
            fromMs: nowMs - PROMOTION_MARGIN_MS,
            toMs: nowMs + PROMOTION_MARGIN_MS,
          });
        wasMaster.set(server, server.isMaster);
      }
  }

  async #runClient(): Promise<void> {
    const { sim } = this.cluster;
    const connections = new Connections(sim);
    const isHurried = (): boolean =>
      this.periods.some(({ fromMs, toMs }) => sim.nowMs < Math.min(toMs, fromMs + HURRY_MS)) ||
      this.#failovers.some(({ toMs }) => sim.nowMs < toMs - PROMOTION_MARGIN_MS + HURRY_MS);
    while (!this.#isStopped) {
      await this.#search(connections);
      await sim.sleep(sim.random.below(30));
      await sim.poll(isHurried, sim.random.below(600), 10);
    }
    connections.close();
  }

  async #search(connections: Connections): Promise<void> {
    const { sim, servers } = this.cluster;
    const server = sim.random.pick(servers);
    const name = sim.random.chance(0.8) ? PERMANENT : TRANSIENT;
    const [question, words] = this.#randomQuestion();
    const [sentAtMs, replacedOwners] = [sim.nowMs, this.#replacedOwners()];
    const request = ["FT.SEARCH", name, ...words, "NOCONTENT", "LIMIT", question.offset, question.limit];
    const [reply] = await connections.to(server.host).pipeline([request], CLIENT_TIMEOUT_MS);
    const times = { sentAtMs, repliedAtMs: sim.nowMs };
    const description = `${request.filter((word) => typeof word !== "object").join(" ")} on ${server.name}`;
    if (typeof reply === "string") {
      if (NO_SUCH_INDEX.test(reply) && (name === TRANSIENT || !this.profile.isDurable)) return;
      if (!FAULT_ERRORS.test(reply) && !(this.profile.fillsMemory && reply.startsWith("-OOM")))
        throw new Error(`unexpected reply to ${description}: ${reply}`);
      return void this.#failures.push(times);
    }
    const [total, ...keys] = reply as [number, ...string[]];
    if (words.length === 1) keys.sort((a, b) => idOf(a) - idOf(b));
    this.searches.push({ ...question, ...times, description, replacedOwners, total, keys });
  }

  /** Returns a question, and its query with the options. A query without options has no order. */
  #randomQuestion(): [Question, Argument[]] {
    const { random } = this.cluster.sim;
    const group = random.chance(0.6) ? undefined : random.below(GROUP_COUNT);
    const filter = group === undefined ? "*" : `(@group:{g${group}})`;
    const whole = { group, origin: 0, nearest: Infinity, offset: 0, limit: MAX_ID };
    const page = { ...whole, offset: random.below(20), limit: random.between(1, 20) };
    const lastId = Math.max(...this.histories.flatMap(({ indexed }) => [...indexed.keys()]));
    const knn = { ...whole, origin: random.below(lastId) + 0.25, nearest: random.between(1, 30) };
    const knnOptions = ["SORTBY", "distance", "PARAMS", 2, "origin", vectorOf(knn.origin), "DIALECT", 2];
    return random.pick<[Question, Argument[]]>([
      [whole, [filter]],
      [whole, [filter]],
      [page, [filter, "SORTBY", "id"]],
      [{ ...page, origin: MAX_ID }, [filter, "SORTBY", "id", "DESC"]],
      [knn, [`${filter}=>[KNN ${knn.nearest} @vector $origin AS distance]`, ...knnOptions]],
    ]);
  }

  #replacedOwners(): Map<number, string[]> {
    const replaced = replacedMasters(this.cluster);
    const ownersOf = (slot: number): string[] =>
      replaced
        .filter(({ node }) => node!.cluster!.state.slots.owner(slot) === node!.cluster!.state.myself)
        .map(({ host }) => host);
    return new Map(this.histories.map(({ slot }) => [slot, ownersOf(slot)]));
  }
}
