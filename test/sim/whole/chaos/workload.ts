// The clients: they send random requests and record every outcome in the histories.
import type { Argument, Plain } from "../../../support/resp.ts";
import { luaComputingFor } from "../../io/simulation.ts";
import type { Cluster } from "../cluster.ts";
import { isError, NO_REPLY } from "../connection.ts";
import { Router } from "../router.ts";
import { type FinalState, SHORT_TTL_MS, TagHistory, valueOf, type Write } from "./history.ts";

const TAG_COUNT = 9;
const CLIENT_COUNT = 6;
const CLIENT_TIMEOUT_MS = 1200;
const LONG_TTL_MS = 3_600_000;

/**
 * The errors that the faults can cause. Each means that the request did not run. As in Redis, a rejected EXEC
 * has its error wrapped in EXECABORT.
 */
const REJECTIONS =
  /^-(EXECABORT Transaction discarded because of: )?(MOVED|ASK|TRYAGAIN|CLUSTERDOWN|LOADING|NOREPLICAS|MISCONF|READONLY|BUSY|UNBLOCKED|MASTERDOWN)\b/;

/** Transfers 1 between two accounts, and computes for ARGV[2] times 80 ms in the middle. */
const TRANSFER = `
redis.call('DECR', KEYS[1])
for _ = 1, tonumber(ARGV[2]) do ${luaComputingFor(80)} end
redis.call('INCR', KEYS[2])
return redis.call('RPUSH', KEYS[3], ARGV[1])`;

const numbersOf = (reply: Plain): number[] => (reply as Plain[]).map(Number);

export class Workload {
  readonly histories: TagHistory[] = [];
  #lastId = 0;
  #isStopped = false;
  #clients: Promise<void>[] = [];

  constructor(private readonly cluster: Cluster) {}

  async start(): Promise<void> {
    const { sim, servers } = this.cluster;
    while (this.histories.length < TAG_COUNT) {
      const tag = `t${sim.random.below(100_000)}`;
      const slot = Number(await servers[0]!.must("CLUSTER", "KEYSLOT", tag));
      if (this.histories.every((other) => other.slot !== slot))
        this.histories.push(new TagHistory(tag, slot));
    }
    this.#clients = Array.from({ length: CLIENT_COUNT }, () => sim.spawn(this.#runClient()));
  }

  /** Resolves when each client has an outcome for its last request. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async #runClient(): Promise<void> {
    const { sim } = this.cluster;
    const { random } = sim;
    const router = new Router(this.cluster, CLIENT_TIMEOUT_MS);
    while (!this.#isStopped) {
      // Requests come in bursts, so that some are in flight whenever a fault strikes.
      const history = random.pick(this.histories);
      for (let left = random.between(1, 4); left > 0; left--) await this.#sendOne(router, history);
      await sim.sleep(random.below(150));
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
    const [from, to, ledger] = [history.key("from"), history.key("to"), history.key("ledger")];
    const spin = random.chance(0.04) ? random.between(1, 4) : 0;
    return random.weighted<Promise<unknown>>([
      [4, () => write(history.appends, (id) => [["RPUSH", history.key("list"), id]])],
      [1, () => this.#readList(router, history)],
      [2, () => write(history.increments, () => [["INCR", history.key("counter")]])],
      [3, () => this.#setKey(router, history)],
      [2, () => this.#deleteKey(router, history)],
      [
        2,
        () =>
          write(history.transfers, (id) => [
            ["MULTI"],
            ["DECR", from],
            ["INCR", to],
            ["RPUSH", ledger, id],
            ["EXEC"],
          ]),
      ],
      [2, () => write(history.transfers, (id) => [["EVAL", TRANSFER, 3, from, to, ledger, id, spin]])],
      [1, () => this.#readBalances(history)],
      [1.5, () => write(history.pushes, (id) => [["RPUSH", history.key("queue"), id]])],
      [1.5, () => write(history.pops, () => [["BLPOP", history.key("queue"), 0.15]])],
    ]);
  }

  #newWrite(): Write {
    return { id: ++this.#lastId, outcome: "unknown" };
  }

  async #run(router: Router, { slot }: TagHistory, write: Write, requests: Argument[][]): Promise<void> {
    const reply = await router.send(slot, requests);
    if (reply === NO_REPLY) return;
    const last: Plain = Array.isArray(reply) ? reply.at(-1) : reply;
    if (isError(last) && (last !== reply || !REJECTIONS.test(last)))
      throw new Error(`unexpected reply to ${requests.join(" ").slice(0, 200)}: ${reply}`);
    write.outcome = isError(reply) ? "rejected" : "acknowledged";
    if (!isError(reply) && last !== null) write.result = Number(last);
  }

  #setKey(router: Router, history: TagHistory): Promise<void> {
    const { random } = this.cluster.sim;
    const set = this.#newWrite();
    const ttlMs = random.chance(0.5)
      ? undefined
      : random.pick([LONG_TTL_MS, random.between(1, SHORT_TTL_MS)]);
    history.keys.set(set.id, { set, ttlMs });
    const expiry = ttlMs === undefined ? [] : ["PX", ttlMs];
    return this.#run(router, history, set, [["SET", history.key(set.id), valueOf(set.id), ...expiry]]);
  }

  async #deleteKey(router: Router, history: TagHistory): Promise<void> {
    const keys = [...history.keys.values()].filter(
      ({ set, deletion }) => set.outcome === "acknowledged" && !deletion,
    );
    if (keys.length === 0) return;
    const key = this.cluster.sim.random.pick(keys);
    key.deletion = this.#newWrite();
    await this.#run(router, history, key.deletion, [["DEL", history.key(key.set.id)]]);
  }

  async #readList(router: Router, history: TagHistory): Promise<void> {
    const reply = await router.call(history.slot, "LRANGE", history.key("list"), 0, -1);
    if (!isError(reply)) history.reads.push(numbersOf(reply));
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
    const replies = await connection.pipeline([["READONLY"], ["MULTI"], ...reads, ["EXEC"]], 100);
    connection.close();
    if (!Array.isArray(replies.at(-1))) return;
    // A replica does not know that the slot is open, so it reports the keys on the other shard as missing.
    if (!server.isMaster && sentAtMs < history.keyMigrationEndedAtMs) return;
    const [from = 0, to = 0, ledgerLength = 0] = numbersOf(replies.at(-1)!);
    history.balances.push({ from, to, ledgerLength });
  }

  /** Reads all data of a hash tag from the owner of its slot. The cluster must be healthy. */
  async readFinalState(history: TagHistory): Promise<FinalState> {
    const owner = (await this.cluster.ownerOf(history.slot))!;
    const number = async (name: string): Promise<number> =>
      Number(await owner.must("GET", history.key(name)));
    const list = async (name: string): Promise<number[]> =>
      numbersOf(await owner.must("LRANGE", history.key(name), 0, -1));
    const keys = new Map<number, { value: string; ttlMs: number }>();
    const readKey = async (key: string): Promise<void> => {
      const id = /:(\d+)$/.exec(key)?.[1];
      if (id === undefined) return;
      const [value, ttlMs] = await Promise.all([owner.must("GET", key), owner.must("PTTL", key)]);
      if (value !== null) keys.set(Number(id), { value: String(value), ttlMs: Number(ttlMs) });
    };
    await Promise.all(((await owner.must("KEYS", history.key("*"))) as string[]).map(readKey));
    return {
      list: await list("list"),
      counter: await number("counter"),
      keys,
      from: await number("from"),
      to: await number("to"),
      ledger: await list("ledger"),
      queue: await list("queue"),
    };
  }
}
