// Seeded random test of blocking commands. Several clients block while another client pushes, deletes and
// overwrites keys, inside and outside transactions. After each step, redis-server and slotmesh must have sent
// the same replies and must have the same clients blocked.
import { describe, expect, test } from "bun:test";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import type { Server } from "../../support/servers.ts";
import { useServerPair } from "./server-pair.ts";
import type { Words } from "./client-group.ts";
import { areServedByProxy, usePinnedSubject } from "./pinned.ts";

const STEPS = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(300, 1000));
const CLIENTS = 6;
const KEYS = ["a", "b", "c", "d"];

function blockingRequest(random: Random): Words {
  const key = (): string => random.pick(KEYS);
  const keys = (): string[] => Array.from({ length: random.between(1, 3) }, key);
  const end = (): string => random.pick(["LEFT", "RIGHT"]);
  const count = (): string[] => (random.chance(0.5) ? [] : ["COUNT", String(random.between(1, 3))]);
  const some = keys();
  return random.pick<() => string[]>([
    () => ["BLPOP", ...keys(), "0"],
    () => ["BRPOP", ...keys(), "0"],
    () => ["BLMPOP", "0", String(some.length), ...some, end(), ...count()],
    () => ["BLMOVE", key(), key(), end(), end(), "0"],
    () => ["BRPOPLPUSH", key(), key(), "0"],
    () => [random.pick(["BZPOPMIN", "BZPOPMAX"]), ...keys(), "0"],
    () => ["BZMPOP", "0", String(some.length), ...some, random.pick(["MIN", "MAX"]), ...count()],
    () => [
      "XREAD",
      ...count(),
      "BLOCK",
      "0",
      "STREAMS",
      ...some,
      ...some.map(() => random.pick(["$", "$", "0", "0-5"])),
    ],
    () => [
      "XREADGROUP",
      "GROUP",
      "g",
      random.pick(KEYS),
      ...count(),
      "BLOCK",
      "0",
      "STREAMS",
      ...some,
      ...some.map(() => ">"),
    ],
  ])();
}

function writeRequest(random: Random): Words {
  const key = (): string => random.pick(KEYS);
  const values = (): string[] =>
    Array.from({ length: random.between(1, 3) }, () => String(random.below(100)));
  return random.weighted<Words>([
    [6, () => [random.pick(["LPUSH", "RPUSH"]), key(), ...values()]],
    [6, () => ["ZADD", key(), ...values().flatMap((value) => [value, `m${value}`])]],
    [
      8,
      () => [
        "XADD",
        key(),
        ...(random.chance(0.2) ? ["MAXLEN", String(random.below(3))] : []),
        "0-*",
        ...values().flatMap((value) => ["f", value]),
      ],
    ],
    [4, () => ["XGROUP", "CREATE", key(), "g", random.pick(["0", "$"]), "MKSTREAM"]],
    [
      1,
      () => ["XGROUP", random.pick(["DESTROY", "CREATE"]), key(), "g", ...(random.chance(0.1) ? ["$"] : [])],
    ],
    [1, () => ["XGROUP", "SETID", key(), "g", "0"]],
    [1, () => ["XDEL", key(), `0-${random.between(1, 5)}`]],
    [1, () => ["SET", key(), "x"]],
    [3, () => ["DEL", key(), key()]],
    [1, () => ["RENAME", key(), key()]],
    [1, () => ["COPY", key(), key(), "REPLACE"]],
    [1, () => ["LMOVE", key(), key(), "LEFT", "RIGHT"]],
    [1, () => ["LPUSHX", key(), "x"]],
    [1, () => ["ZRANGESTORE", key(), key(), "0", "1"]],
    [1, () => ["SORT", key(), "ALPHA", "STORE", key()]],
    [1, () => ["MOVE", key(), "1"]],
    [0.2, () => ["FLUSHALL"]],
  ]);
}

/** The connections to one of the two servers: the clients that block, and one writer. */
class Side {
  readonly #replies: string[][] = Array.from({ length: CLIENTS }, () => []);
  readonly #requestCounts: number[] = Array.from({ length: CLIENTS }, () => 0);
  #blocked = new Set<number>();

  private constructor(
    private readonly clients: readonly Client[],
    private readonly ids: readonly number[],
    private readonly writer: Client,
  ) {}

  static async of(server: Pick<Server, "connect">, protocol: 2 | 3): Promise<Side> {
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => server.connect({ protocol })));
    const ids = await Promise.all(clients.map(async (client) => Number(await client.ask("CLIENT", "ID"))));
    const writer = await server.connect({ protocol });
    await writer.ok("FLUSHALL");
    return new Side(clients, ids, writer);
  }

  /**
   * Runs a step. Returns the replies that each connection received during the step, and the clients that are
   * now blocked.
   */
  async runStep({ who, wait, changes, unblocks }: Step): Promise<unknown> {
    const writerReplies: string[] = [];
    if (wait !== undefined && !this.#blocked.has(who)) {
      this.#requestCounts[who]!++;
      void this.#sendAndRecord(who, wait).catch(() => {}); // a client that is still blocked at the end gets no reply
    }
    if (unblocks) writerReplies.push(String(await this.writer.ask("CLIENT", "UNBLOCK", this.ids[who]!)));
    for (const { raw } of await this.writer.pipeline(changes)) writerReplies.push(raw.toString("latin1"));
    await eventually(() => this.#isSettled(), "every client has its reply or is blocked");
    const clientReplies = this.#replies.map((replies) => replies.splice(0));
    this.#requestCounts.fill(0);
    for (const waiter of this.#blocked) this.#requestCounts[waiter] = 1;
    return {
      writerReplies,
      clientReplies,
      waiting: [...this.#blocked].toSorted((a, b) => a - b),
    };
  }

  [Symbol.dispose](): void {
    for (const client of [...this.clients, this.writer]) client.close();
  }

  async #sendAndRecord(who: number, request: Words): Promise<void> {
    this.#replies[who]!.push((await this.clients[who]!.reply(...request)).raw.toString("latin1"));
  }

  /**
   * Returns true if the server has handled all requests. Each client that CLIENT LIST shows as blocked must
   * have exactly one unanswered request, and every other client must have none.
   */
  async #isSettled(): Promise<boolean> {
    const list = await this.writer.text("CLIENT", "LIST", "ID", ...this.ids.map(String));
    const waiting = list.split("\n").filter((line) => / flags=\S*b/.test(line));
    this.#blocked = new Set(waiting.map((line) => this.ids.indexOf(Number(/\bid=(\d+)/.exec(line)?.[1]))));
    return this.#requestCounts.every(
      (count, who) => this.#replies[who]!.length === count - (this.#blocked.has(who) ? 1 : 0),
    );
  }
}

interface Step {
  readonly who: number;
  readonly wait: Words | undefined;
  /** The writer's requests: none, one command, or a MULTI/EXEC transaction. */
  readonly changes: readonly Words[];
  readonly unblocks: boolean;
}

function stepOf(random: Random): Step {
  const who = random.below(CLIENTS);
  const nothing = { who, wait: undefined, changes: [], unblocks: false };
  if (random.chance(0.4)) return { ...nothing, wait: blockingRequest(random) };
  if (random.chance(0.05)) return { ...nothing, unblocks: true };
  if (random.chance(0.8)) return { ...nothing, changes: [writeRequest(random)] };
  const inside = Array.from({ length: random.between(1, 4) }, () => writeRequest(random));
  return { ...nothing, changes: [["MULTI"], ...inside, ["EXEC"]] };
}

/** Declares the tests of a server, and of a pinned database through the proxy. */
export function randomBlocking(): void {
  const pair = useServerPair("alone");
  const proxy = usePinnedSubject();
  for (const pinned of [undefined, proxy])
    describe(pinned === undefined ? "blocking" : "blocking through the proxy", () => {
      // Outside a soak, the proxy gets one protocol.
      const protocols = [2, 3] as const;
      for (const protocol of pinned === undefined ? protocols : variants(protocols, 0))
        test(`random blocking commands and writes behave as in Redis, RESP${protocol}`, async () => {
          await seeded(async (random) => {
            using theirs = await Side.of(pair.servers.theirs, protocol);
            using ours = await Side.of(pinned ?? pair.servers.ours, protocol);
            for (let i = 0; i < STEPS; i++) {
              const step = stepOf(random);
              if (pinned !== undefined && !areServedByProxy(step.changes)) continue;
              const [expected, found] = await Promise.all([theirs.runStep(step), ours.runStep(step)]);
              expect({ i, step, ...(found as object) }).toEqual({ i, step, ...(expected as object) });
            }
          });
        }, 60_000);
    });
}
