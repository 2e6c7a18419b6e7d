// The clients that search and aggregate. They ask any node, and more often while the cluster changes.
import type { Argument, Plain } from "../../../../support/resp.ts";
import type { Cluster } from "../../cluster.ts";
import { Connections } from "../../connection.ts";
import type { TagHistory } from "../history.ts";
import type { Losses } from "../losses.ts";
import type { Period } from "../operator.ts";
import type { Pace } from "../pace.ts";
import type { Profile } from "../profiles.ts";
import { replacedMasters } from "../sync-monitor.ts";
import {
  CURSOR_LOSSES,
  CURSOR_REFUSALS,
  foundInGroups,
  foundInRows,
  GROUPING,
  LOAD_KEY,
  type Table,
} from "./aggregations.ts";
import type { Question, Search } from "./checker.ts";
import {
  ALIAS,
  DOCUMENT_PREFIX,
  FAULT_ERRORS,
  GROUP_COUNT,
  NO_SUCH_INDEX,
  PERMANENT,
  TRANSIENT,
  vectorOf,
} from "./indexes.ts";

const [SEARCHING_CLIENTS, AGGREGATING_CLIENTS] = [3, 2];
const CLIENT_TIMEOUT_MS = 2000;
/** More than any ID, and so more than the number of documents. */
const MAX_ID = 10_000;
/** For this long after a change has begun, the clients hardly pause. */
const HURRY_MS = 150;
/** A failover's period extends this far to each side of the promotion. */
const PROMOTION_MARGIN_MS = 250;

/** A client abandons a cursor after this many refused reads. */
const MAX_REFUSALS = 10;

type Kind = "Searches" | "Aggregations" | "Cursors";

interface Interval {
  readonly sentAtMs: number;
  readonly repliedAtMs: number;
}

interface RandomQuestion {
  readonly question: Question;
  readonly query: string;
  readonly options: readonly Argument[];
  /** Undefined: the results have no order. */
  readonly order?: { readonly field: string; readonly direction: "ASC" | "DESC" };
}

const idOf = (key: string): number => Number(key.split(":").at(-1));
const byId = (a: string, b: string): number => idOf(a) - idOf(b);

export class Searchers {
  /** The successful searches and aggregations, and the cursors that were read to their end. */
  readonly searches: Search[] = [];
  /** `name` is the count to which a request adds. */
  readonly #requests: (Interval & { readonly name: string })[] = [];
  readonly #failovers: Period[] = [];
  #isStopped = false;
  #tasks: Promise<void>[] = [];

  /** @param periods the operator's changes, to which it keeps adding */
  constructor(
    private readonly cluster: Cluster,
    private readonly profile: Profile,
    private readonly histories: readonly TagHistory[],
    private readonly periods: readonly Period[],
    private readonly losses: Losses,
    private readonly pace: Pace,
  ) {}

  start(): void {
    const tasks = [
      this.#watchPromotions(),
      ...Array.from({ length: SEARCHING_CLIENTS }, () => this.#runClient(this.#search.bind(this))),
      ...Array.from({ length: AGGREGATING_CLIENTS }, () => this.#runClient(this.#aggregate.bind(this))),
    ];
    this.#tasks = tasks.map((task) => this.cluster.sim.spawn(task));
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#tasks);
  }

  /** Returns the numbers of successful and of failed requests: overall, and those that overlap each kind of change. */
  counts(): Record<string, number> {
    const counts: Record<string, number> = {};
    for (const [name, requests] of Map.groupBy(this.#requests, (request) => request.name)) {
      counts[name] = requests.length;
      for (const [change, periods] of Map.groupBy(
        [...this.periods, ...this.#failovers],
        (period) => period.change,
      ))
        counts[`${name}During${change}`] = requests.filter(({ sentAtMs, repliedAtMs }) =>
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
    const keys = (stored as string[][]).flat().toSorted(byId);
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

  async #runClient(ask: (connections: Connections) => Promise<void>): Promise<void> {
    const { sim } = this.cluster;
    const connections = new Connections(sim);
    const isHurried = (): boolean =>
      this.periods.some(({ fromMs, toMs }) => sim.nowMs < Math.min(toMs, fromMs + HURRY_MS)) ||
      this.#failovers.some(({ toMs }) => sim.nowMs < toMs - PROMOTION_MARGIN_MS + HURRY_MS);
    while (!this.#isStopped) {
      await ask(connections);
      await sim.sleep(sim.random.below(30));
      await sim.poll(isHurried, sim.random.below(600), 10);
      await this.pace.throttle();
    }
    connections.close();
  }

  async #search(connections: Connections): Promise<void> {
    const { question, query, options, order } = this.#randomQuestion();
    const sorting = order === undefined ? [] : ["SORTBY", order.field, order.direction];
    const words = [query, ...sorting, ...options, "NOCONTENT", "LIMIT", question.offset, question.limit];
    const answer = await this.#ask(connections, "Searches", words);
    if (answer === undefined) return;
    const [total, ...keys] = answer.reply as [number, ...string[]];
    this.searches.push({ ...question, ...answer.facts, total, keys: order ? keys : keys.toSorted(byId) });
    this.#count("searches", answer.facts.sentAtMs);
  }

  async #aggregate(connections: Connections): Promise<void> {
    const { random } = this.cluster.sim;
    const { question, query, options, order } = this.#randomQuestion();
    const isGrouped = order === undefined && random.chance(0.5);
    const hasCursor = random.chance(0.5);
    const words = [query, ...LOAD_KEY, ...(isGrouped ? GROUPING : []), ...options];
    if (order !== undefined)
      words.push("SORTBY", 2, `@${order.field}`, order.direction, "LIMIT", question.offset, question.limit);
    if (hasCursor) words.push("WITHCURSOR", "COUNT", isGrouped ? 1 : random.between(5, 60));
    const answer = await this.#ask(connections, hasCursor ? "Cursors" : "Aggregations", words);
    if (answer === undefined) return;
    const { name, reply, facts } = answer;
    const table = hasCursor ? await this.#readCursor(connections, name, reply) : (reply as Table);
    if (table === undefined) return this.#count("failedCursors", facts.sentAtMs);
    const { total, keys } = (isGrouped ? foundInGroups : foundInRows)(table);
    // A cursor has the finished result, so its rows must be right as of the first reply.
    this.searches.push({ ...question, ...facts, total, keys: order ? keys : keys.toSorted(byId) });
    this.#count(hasCursor ? "cursors" : "aggregations", facts.sentAtMs);
  }

  /** Reads each further chunk through a random node. Returns undefined if a fault prevents that. */
  async #readCursor(connections: Connections, name: string, first: Plain): Promise<Table | undefined> {
    const { cluster } = this;
    const { sim } = cluster;
    let [table, id] = first as [Table, number];
    for (let refusals = 0; id !== 0;) {
      await sim.sleep(sim.random.below(100));
      const running = cluster.servers.filter(({ isRunning }) => isRunning);
      if (running.length === 0) return undefined;
      const server = sim.random.pick(running);
      const [reply] = await connections
        .to(server.host)
        .pipeline([["FT.CURSOR", "READ", name, id]], CLIENT_TIMEOUT_MS);
      if (typeof reply !== "string") {
        const [[, ...rows], nextId] = reply as [Table, number];
        [table, id] = [[...table, ...rows], nextId];
      } else if (!CURSOR_REFUSALS.test(reply) || ++refusals > MAX_REFUSALS) {
        if (CURSOR_LOSSES.test(reply) || FAULT_ERRORS.test(reply)) return undefined;
        throw new Error(`unexpected reply to FT.CURSOR READ on ${server.name}: ${reply}`);
      }
    }
    return table;
  }

  /** Sends a request to a random node, for a random index. Returns undefined after an error that a fault explains. */
  async #ask(connections: Connections, kind: Kind, words: readonly Argument[]) {
    const { sim, servers } = this.cluster;
    const server = sim.random.pick(servers);
    const name = sim.random.chance(0.8) ? PERMANENT : sim.random.pick([TRANSIENT, ALIAS]);
    const [sentAtMs, replacedOwners] = [sim.nowMs, this.#replacedOwners()];
    const request = [kind === "Searches" ? "FT.SEARCH" : "FT.AGGREGATE", name, ...words];
    const [reply] = await connections.to(server.host).pipeline([request], CLIENT_TIMEOUT_MS);
    const description = `${request.filter((word) => typeof word !== "object").join(" ")} on ${server.name}`;
    if (typeof reply !== "string")
      return {
        name,
        reply: reply!,
        facts: { sentAtMs, repliedAtMs: sim.nowMs, description, replacedOwners },
      };
    if (NO_SUCH_INDEX.test(reply) && (name !== PERMANENT || !this.losses.isDurable)) return undefined;
    if (!FAULT_ERRORS.test(reply) && !(this.profile.fillsMemory && reply.startsWith("-OOM")))
      throw new Error(`unexpected reply to ${description}: ${reply}`);
    this.#count(`failed${kind}`, sentAtMs);
    return undefined;
  }

  /** Counts a request that has just ended. */
  #count(name: string, sentAtMs: number): void {
    this.#requests.push({ name, sentAtMs, repliedAtMs: this.cluster.sim.nowMs });
  }

  #randomQuestion(): RandomQuestion {
    const { random } = this.cluster.sim;
    const group = random.chance(0.6) ? undefined : random.below(GROUP_COUNT);
    const query = group === undefined ? "*" : `(@group:{g${group}})`;
    const whole = { group, origin: 0, nearest: Infinity, offset: 0, limit: MAX_ID };
    const page = { ...whole, offset: random.below(20), limit: random.between(1, 20) };
    const lastId = Math.max(...this.histories.flatMap(({ indexed }) => [...indexed.keys()]));
    const knn = { ...whole, origin: random.below(lastId) + 0.25, nearest: random.between(1, 30) };
    return random.pick<RandomQuestion>([
      { question: whole, query, options: [] },
      { question: whole, query, options: [] },
      { question: page, query, options: [], order: { field: "id", direction: "ASC" } },
      {
        question: { ...page, origin: MAX_ID },
        query,
        options: [],
        order: { field: "id", direction: "DESC" },
      },
      {
        question: knn,
        query: `${query}=>[KNN ${knn.nearest} @vector $origin AS distance]`,
        options: ["PARAMS", 2, "origin", vectorOf(knn.origin), "DIALECT", 2],
        order: { field: "distance", direction: "ASC" },
      },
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
