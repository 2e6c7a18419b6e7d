// The clients: they send random requests and record every outcome in the histories.
import type { Argument, Plain } from "../../../support/resp.ts";
import { luaComputingFor } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { Connection, isError, NO_REPLY } from "../connection.ts";
import { resultOf, Router } from "../router.ts";
import { documentOf, numbersOf } from "./final-state.ts";
import {
  acknowledged,
  EMPTY_DOCUMENT,
  SHORT_TTL_MS,
  type TagHistory,
  valueOf,
  type Write,
} from "./history.ts";
import type { Pace } from "./pace.ts";
import { documentKey, documentWrite, type KeyType } from "./search/indexes.ts";
import { creatingAdditionOf, idsOf, parseSelection, plainAdditionOf, selectionOf } from "./series.ts";
import { replacedMasters } from "./sync-monitor.ts";

const CLIENT_COUNT = 6;
const CLIENT_TIMEOUT_MS = 1200;
const BURST_REQUESTS = 10;
/** Outlasts all clock steps of a run. */
const LONG_TTL_MS = 9_000_000;
/** So small that a Bloom filter scales several times in a run. */
const FILTER_CAPACITY = 1;
/** So small that a cuckoo filter grows in a run, but does not reach its limit of subfilters. */
const CUCKOO_CAPACITY = 8;
/** A selection by labels waits for every shard. A client gives up early, so that one failed shard does not slow it down. */
const SELECTION_TIMEOUT_MS = 300;
/** The documents that each hash tag has before the faults start. */
const INITIAL_DOCUMENTS = 3;

/**
 * The errors that the faults can cause. Each means that the request did not run. As in Redis, a rejected EXEC
 * has its error wrapped in EXECABORT.
 */
const REJECTIONS =
  /^-(EXECABORT Transaction discarded because of: )?(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|NOREPLICAS|MISCONF|READONLY|BUSY|UNBLOCKED|MASTERDOWN)\b/;
const OUT_OF_MEMORY = /^-(EXECABORT Transaction discarded because of: )?OOM\b/;

/** Transfers 1 between two accounts, and computes for ARGV[2] times 80 ms in the middle. */
const TRANSFER = `
redis.call('DECR', KEYS[1])
for _ = 1, tonumber(ARGV[2]) do ${luaComputingFor(80)} end
redis.call('INCR', KEYS[2])
return redis.call('RPUSH', KEYS[3], ARGV[1])`;

/** The same for a pinned database, where a script need not declare its keys. They follow the other arguments. */
const UNDECLARED_TRANSFER = `local KEYS = { unpack(ARGV, 3) }${TRANSFER}`;

function transferOf(history: TagHistory, id: number): Argument[][] {
  return [
    ["MULTI"],
    ["DECR", history.key("from")],
    ["INCR", history.key("to")],
    ["RPUSH", history.key("ledger"), id],
    ["EXEC"],
  ];
}

/** BF.ADD would create a filter with the default capacity, so BF.INSERT adds the first items. */
function additionOf(history: TagHistory, id: number): Argument[] {
  return acknowledged(history.additions).length === 0
    ? ["BF.INSERT", history.key("filter"), "CAPACITY", FILTER_CAPACITY, "ITEMS", id]
    : ["BF.ADD", history.key("filter"), id];
}

function insertionOf(history: TagHistory, id: number): Argument[] {
  return ["CF.INSERT", history.key("cuckoo"), "CAPACITY", CUCKOO_CAPACITY, "ITEMS", id];
}

export class Workload {
  #lastId = 0;
  #isStopped = false;
  #clients: Promise<void>[] = [];

  constructor(
    private readonly cluster: Cluster,
    private readonly histories: readonly TagHistory[],
    private readonly mayLackMemory: boolean,
    private readonly keyType: KeyType,
    private readonly pace: Pace,
  ) {}

  #historiesInUse(): TagHistory[] {
    return this.histories.filter(({ usedFromMs }) => usedFromMs <= this.cluster.sim.nowMs);
  }

  async addInitialDocuments(): Promise<void> {
    const router = new Router(this.cluster);
    for (const history of this.#historiesInUse())
      for (let i = 0; i < INITIAL_DOCUMENTS; i++) await this.#addDocument(router, history);
    router.close();
  }

  start(): void {
    const { sim } = this.cluster;
    this.#clients = Array.from({ length: CLIENT_COUNT }, () => sim.spawn(this.#runClient()));
  }

  /** Resolves when each client has an outcome for its last request. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  /** Sends requests without a pause once `start` resolves. Other clients rarely hit the few milliseconds of a migration. */
  async sendBurst(slots: readonly number[], start: Promise<boolean>): Promise<void> {
    const send = async (history: TagHistory): Promise<void> => {
      const router = new Router(this.cluster, CLIENT_TIMEOUT_MS);
      await this.#readList(router, history, "list"); // finds the owner
      if (await start)
        for (let i = 0; i < BURST_REQUESTS && !this.#isStopped; i++) await this.#sendOne(router, history);
      router.close();
    };
    await Promise.all(
      this.#historiesInUse()
        .filter(({ slot }) => slots.includes(slot))
        .map(send),
    );
  }

  async #runClient(): Promise<void> {
    const { sim } = this.cluster;
    const { random } = sim;
    const router = new Router(this.cluster, CLIENT_TIMEOUT_MS);
    while (!this.#isStopped) {
      // Requests come in bursts, so that some are in flight whenever a fault strikes.
      const history = random.pick(this.#historiesInUse());
      for (let left = random.between(1, 4); left > 0; left--) await this.#sendOne(router, history);
      await sim.sleep(random.below(170));
      await this.pace.throttle();
    }
    router.close();
  }

  #sendOne(router: Router, history: TagHistory): Promise<unknown> {
    const { random } = this.cluster.sim;
    const write = (writes: Write[], requestsOf: (id: number) => Argument[][]): Promise<void> => {
      const entry = this.#newWrite();
      writes.push(entry);
      return this.#run(router, history, entry, requestsOf(entry.id));
    };
    const accounts = ["from", "to", "ledger"].map((name) => history.key(name));
    const queues = (history.isPinned ? ["empty", "queue"] : ["queue"]).map((name) => history.key(name));
    const pinnedOnly = history.isPinned ? 1 : 0;
    const document = history.key("document");
    const spin = random.chance(0.04) ? random.between(1, 4) : 0;
    return random.weighted<Promise<unknown>>([
      [4, () => write(history.appends, (id) => [["RPUSH", history.key("list"), id]])],
      [2, () => this.#readList(router, history, "list")],
      [2, () => write(history.increments, () => [["INCR", history.key("counter")]])],
      [2.5, () => this.#set(router, history, "keys")],
      [1.5, () => this.#set(router, history, "fields")],
      [1.5, () => this.#delete(router, history, "keys")],
      [0.7, () => this.#delete(router, history, "fields")],
      [0.7, () => this.#closeWhileBlocked(router, history)],
      [2, () => write(history.transfers, (id) => transferOf(history, id))],
      [
        2 - pinnedOnly,
        () => write(history.transfers, (id) => [["EVAL", TRANSFER, 3, ...accounts, id, spin]]),
      ],
      [
        pinnedOnly,
        () => write(history.transfers, (id) => [["EVAL", UNDECLARED_TRANSFER, 0, id, spin, ...accounts]]),
      ],
      [pinnedOnly, () => this.#transferUnderWatch(router, history)],
      [1, () => this.#readBalances(history)],
      [1.5, () => write(history.pushes, (id) => [["RPUSH", history.key("queue"), id]])],
      [1.5, () => write(history.pops, () => [["BLPOP", ...queues, 0.15]])],
      [
        1.5,
        () =>
          write(history.entries, (id) => [
            ["MULTI"],
            ["JSON.SET", document, "$", JSON.stringify(EMPTY_DOCUMENT), "NX"],
            ["JSON.NUMINCRBY", document, "$.count", 1],
            ["JSON.ARRAPPEND", document, ".entries", id],
            ["EXEC"],
          ]),
      ],
      [0.5, () => this.#readList(router, history, "document")],
      [1, () => this.#mergeMember(router, history)],
      [0.5, () => this.#delete(router, history, "members")],
      [1, () => this.#addVector(router, history)],
      [0.5, () => this.#delete(router, history, "vectors")],
      [1.5, () => write(history.additions, (id) => [additionOf(history, id)])],
      [0.5, () => this.#readFilter(router, history, "filter")],
      [1, () => write(history.insertions, (id) => [insertionOf(history, id)])],
      [0.4, () => this.#readFilter(router, history, "cuckoo")],
      [3, () => write(history.samples, (id) => [this.#sampleAdditionOf(history, id)])],
      [1, () => this.#readSeries(router, history)],
      [1.5, () => this.#addDocument(router, history)],
      [0.7, () => this.#delete(router, history, "indexed")],
    ]);
  }

  #newWrite(): Write {
    return { id: ++this.#lastId, sentAtMs: this.cluster.sim.nowMs, outcome: "unknown" };
  }

  /** The write often takes the ID, and so the name, of the newest key in the other database of the slot. */
  #newKeyWrite(history: TagHistory, kind: "keys" | "fields" | "indexed"): Write {
    const twin = this.histories.find((other) => other !== history && other.slot === history.slot);
    const id = [...(twin?.[kind].keys() ?? [])].at(-1);
    const write = this.#newWrite();
    return id === undefined || history[kind].has(id) ? write : { ...write, id };
  }

  async #run(
    router: Router,
    { slot, database }: TagHistory,
    write: Write,
    requests: Argument[][],
  ): Promise<void> {
    const reply = await router.send(slot, requests, database);
    this.#record(write, requests, reply, router.lastConnection!);
  }

  #record(write: Write, requests: Argument[][], reply: Plain, connection: Connection): void {
    if (reply === NO_REPLY) {
      write.connection = connection;
      return;
    }
    const last: Plain = Array.isArray(reply) ? reply.at(-1) : reply;
    if (isError(last) && (last !== reply || !this.#isRejection(last)))
      throw new Error(`unexpected reply to ${requests.join(" ").slice(0, 200)}: ${reply}`);
    write.outcome = isError(reply) ? "rejected" : "acknowledged";
    if (isError(reply)) return;
    write.acknowledgement = { host: connection.host, atMs: this.cluster.sim.nowMs };
    if (last !== null) write.result = Number(last);
  }

  #isRejection(error: string): boolean {
    return REJECTIONS.test(error) || (this.mayLackMemory && OUT_OF_MEMORY.test(error));
  }

  #set(router: Router, history: TagHistory, kind: "keys" | "fields"): Promise<void> {
    const { random } = this.cluster.sim;
    const set = this.#newKeyWrite(history, kind);
    const ttlMs = random.chance(0.5)
      ? undefined
      : random.pick([LONG_TTL_MS, random.between(1, SHORT_TTL_MS)]);
    history[kind].set(set.id, { set, ttlMs });
    const expiry = ttlMs === undefined ? [] : ["PX", ttlMs];
    const request =
      kind === "keys"
        ? ["SET", history.key(set.id), valueOf(set.id), ...expiry]
        : ["HSETEX", history.key("hash"), ...expiry, "FIELDS", 1, set.id, valueOf(set.id)];
    return this.#run(router, history, set, [request]);
  }

  /** A plain TS.ADD does not name the destination, so the server must follow the rule by itself. */
  #sampleAdditionOf(history: TagHistory, id: number): Argument[] {
    const isPlain = acknowledged(history.samples).length > 0 && this.cluster.sim.random.chance(0.8);
    return isPlain ? plainAdditionOf(history, id) : creatingAdditionOf(history, id);
  }

  #mergeMember(router: Router, history: TagHistory): Promise<void> {
    const set = this.#newWrite();
    history.members.set(set.id, { set, ttlMs: undefined });
    const patch = JSON.stringify({ [set.id]: valueOf(set.id) });
    return this.#run(router, history, set, [["JSON.MERGE", history.key("members"), "$", patch]]);
  }

  #addVector(router: Router, history: TagHistory): Promise<void> {
    const set = this.#newWrite();
    history.vectors.set(set.id, { set, ttlMs: undefined });
    const vector = ["VALUES", 2, (set.id % 7) - 3, (set.id % 11) - 5];
    const request = ["VADD", history.key("vectors"), ...vector, set.id, "SETATTR", valueOf(set.id)];
    return this.#run(router, history, set, [request]);
  }

  #addDocument(router: Router, history: TagHistory): Promise<void> {
    const set = this.#newKeyWrite(history, "indexed");
    history.indexed.set(set.id, { set, ttlMs: undefined });
    return this.#run(router, history, set, [documentWrite(this.keyType, history, set.id)]);
  }

  async #delete(
    router: Router,
    history: TagHistory,
    kind: "keys" | "fields" | "members" | "vectors" | "indexed",
  ): Promise<void> {
    const keys = [...history[kind].values()].filter(
      ({ set, deletion }) => set.outcome === "acknowledged" && !deletion,
    );
    if (keys.length === 0) return;
    const key = this.cluster.sim.random.pick(keys);
    key.deletion = this.#newWrite();
    const { id } = key.set;
    const requests = {
      keys: ["DEL", history.key(id)],
      fields: ["HDEL", history.key("hash"), id],
      members: ["JSON.DEL", history.key("members"), `$["${id}"]`],
      vectors: ["VREM", history.key("vectors"), id],
      indexed: ["DEL", documentKey(history, id)],
    };
    await this.#run(router, history, key.deletion, [requests[kind]]);
  }

  /** Returns a new connection to the node that serves the keys, unless a fault prevents it. */
  async #connectToOwner(
    router: Router,
    { slot, database }: TagHistory,
    list: string,
  ): Promise<Connection | undefined> {
    if (isError(await router.send(slot, [["LLEN", list]], database))) return undefined;
    const connection = new Connection(this.cluster.sim, router.lastConnection!.host);
    const [reply] = await connection.pipeline([["SELECT", database]], CLIENT_TIMEOUT_MS);
    return reply === "OK" ? connection : void connection.close();
  }

  /** Other transfers, a failover or a migration can happen between WATCH and EXEC. */
  async #transferUnderWatch(router: Router, history: TagHistory): Promise<void> {
    const { sim } = this.cluster;
    const ledger = history.key("ledger");
    const connection = await this.#connectToOwner(router, history, ledger);
    if (connection === undefined) return;
    const reads = await connection.pipeline(
      [
        ["WATCH", history.key("empty"), ledger],
        ["LLEN", ledger],
      ],
      CLIENT_TIMEOUT_MS,
    );
    if (reads.some(isError)) return connection.close();
    await sim.sleep(sim.random.pick([0, 50, 400]));
    const transfer = this.#newWrite();
    history.transfers.push(transfer);
    history.watchedLengths.set(transfer, Number(reads[1]));
    const requests = transferOf(history, transfer.id);
    const reply = resultOf(await connection.pipeline(requests, CLIENT_TIMEOUT_MS));
    connection.close();
    if (reply === null) transfer.outcome = "rejected";
    else this.#record(transfer, requests, reply, connection);
  }

  /** A consumer blocks on a new list and closes. A job is pushed as soon as the server has seen the close. */
  async #closeWhileBlocked(router: Router, history: TagHistory): Promise<void> {
    const { sim } = this.cluster;
    const job = this.#newWrite();
    const key = history.key(`job${job.id}`);
    const consumer = await this.#connectToOwner(router, history, key);
    if (consumer === undefined) return;
    // The reply to the write can wait at the reply barrier, which keeps the server's socket open.
    void consumer.pipeline([
      ["SET", history.key("probe"), 1],
      ["BLPOP", key, 0],
    ]);
    await sim.sleep(sim.random.pick([0, 0, 1, 20]));
    consumer.close();
    const isSeen = (): boolean => consumer.closeSeenAtMs < Infinity;
    if (!(await sim.poll(isSeen, 1, 0.05)) && !(await sim.poll(isSeen, 200, 5))) return;
    history.jobs.push(job);
    await this.#run(router, history, job, [["RPUSH", key, job.id]]);
  }

  async #readList(router: Router, history: TagHistory, name: "list" | "document"): Promise<void> {
    const isList = name === "list";
    const [appends, reads] = isList
      ? [history.appends, history.reads]
      : [history.entries, history.entryReads];
    const acknowledgedLength = Math.max(0, ...appends.map(({ result }) => result ?? 0));
    const request = isList ? ["LRANGE", history.key(name), 0, -1] : ["JSON.GET", history.key(name)];
    const { reply, ...source } = await this.#read(router, history, request);
    if (isError(reply)) return;
    const ids = isList ? numbersOf(reply) : documentOf(reply).entries;
    reads.push({ ids, acknowledgedLength, ...source });
  }

  async #readFilter(router: Router, history: TagHistory, name: "filter" | "cuckoo"): Promise<void> {
    const [command, additions, reads] =
      name === "filter"
        ? ["BF.MEXISTS", history.additions, history.filterReads]
        : ["CF.MEXISTS", history.insertions, history.cuckooReads];
    const ids = acknowledged(additions).map(({ id }) => id);
    if (ids.length === 0) return;
    const request = [command, history.key(name), ...ids];
    const { reply, isFromReplacedMaster } = await this.#read(router, history, request);
    if (isError(reply)) return;
    const missingIds = ids.filter((_, i) => numbersOf(reply)[i] !== 1);
    reads.push({ missingIds, isFromReplacedMaster });
  }

  async #readSeries(router: Router, history: TagHistory): Promise<void> {
    const ids = acknowledged(history.samples).map(({ id }) => id);
    const request = selectionOf(history);
    const wasLacking = history.nodesLackingMovedKeys.size > 0;
    const { reply, isFromReplacedMaster } = history.isPinned
      ? await this.#read(router, history, request)
      : await this.#readFromAllShards(request);
    if (isError(reply)) {
      if (reply === NO_REPLY || this.#isRejection(reply)) return;
      throw new Error(`unexpected reply to ${request.join(" ")}: ${reply}`);
    }
    const found = parseSelection(history, reply);
    const foundIds = new Set(idsOf(found));
    history.seriesReads.push({
      ...found,
      missingIds: ids.filter((id) => !foundIds.has(id)),
      isFromReplacedMaster,
      mayLackMovedKeys: wasLacking || history.nodesLackingMovedKeys.size > 0 || history.mayLackMovedKeys,
    });
  }

  /** Asks any server, which asks every master that it knows. */
  async #readFromAllShards(
    request: readonly Argument[],
  ): Promise<{ reply: Plain; isFromReplacedMaster: boolean }> {
    const { sim, servers } = this.cluster;
    const isFromReplacedMaster = replacedMasters(this.cluster).length > 0;
    const connection = sim.random.pick(servers).connect();
    const [reply] = await connection.pipeline([request], SELECTION_TIMEOUT_MS);
    connection.close();
    return { reply: reply!, isFromReplacedMaster };
  }

  async #read(
    router: Router,
    { slot, database }: TagHistory,
    request: readonly Argument[],
  ): Promise<{ reply: Plain; isFromReplacedMaster: boolean }> {
    const replaced = replacedMasters(this.cluster);
    const reply = await router.send(slot, [request], database);
    const { host } = router.lastConnection!;
    return { reply, isFromReplacedMaster: replaced.some((master) => master.host === host) };
  }

  /** Reads from any server, so replicas are checked too. Most servers reply with a redirect. */
  async #readBalances(history: TagHistory): Promise<void> {
    const { sim, servers } = this.cluster;
    const server = sim.random.pick(servers);
    const [connection, sentAtMs] = [server.connect(), sim.nowMs];
    const reads = [
      ["GET", history.key("from")],
      ["GET", history.key("to")],
      ["LLEN", history.key("ledger")],
    ];
    const replies = await connection.pipeline(
      [["SELECT", history.database], ["READONLY"], ["MULTI"], ...reads, ["EXEC"]],
      100,
    );
    connection.close();
    if (isError(replies[0]) || !Array.isArray(replies.at(-1))) return;
    // A replica of the target that has lagged since before the migration can learn of the new owner first.
    if (!server.isMaster && sentAtMs < history.keyMigrationEndedAtMs) return;
    if (history.mayLackMovedKeys || history.nodesLackingMovedKeys.has(server.name)) return;
    const [from = 0, to = 0, ledgerLength = 0] = numbersOf(replies.at(-1)!);
    history.balances.push({ from, to, ledgerLength });
  }
}
