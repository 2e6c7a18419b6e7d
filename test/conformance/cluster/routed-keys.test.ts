// Compares with redis-server which arguments a cluster node treats as keys when it routes a request, for
// valid and malformed requests. Each server is a single-node cluster with one unassigned slot. The error
// reply therefore shows whether the server found a key in that slot, or keys in several slots. The requests
// are sent inside MULTI, where they are routed but not executed.
import { beforeAll, expect, test } from "bun:test";
import type { Row } from "../../../src/commands/table.ts";
import { type Random, seeded } from "../../support/random.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { SLOT } from "../harness/migration-cluster.ts";
import { judgedRows } from "../harness/judged-rows.ts";

const pair = useServerPair("cluster");
/** The commands that take keys. */
let rows: Row[];

beforeAll(async () => {
  rows = (await judgedRows(pair.servers.theirs)).filter(({ command }) => (command.keys?.length ?? 0) > 0);
  for (const server of [pair.servers.theirs, pair.servers.ours]) {
    const client = await server.connect();
    await client.ok("CONFIG", "SET", "cluster-require-full-coverage", "no");
    await client.ok("CLUSTER", "DELSLOTS", SLOT);
  }
});

type Words = readonly string[];

async function expectSameReplies(requests: readonly Words[]): Promise<void> {
  const [theirs, ours] = await Promise.all(
    [pair.servers.theirs, pair.servers.ours].map(async (server) => {
      const client = await server.connect();
      const replies = await client.pipeline(requests);
      client.close();
      return requests.map((words, i) => `${words.join(" ")}: ${replies[i]!.raw.toString("latin1")}`);
    }),
  );
  const differ = (_: string, i: number): boolean => ours![i] !== theirs![i];
  expect(ours!.filter(differ)).toEqual(theirs!.filter(differ));
}

const expectSameRoutes = (requests: readonly Words[]): Promise<void> =>
  expectSameReplies(requests.flatMap((words) => [["MULTI"], words, ["DISCARD"]]));

/** Keys in the unassigned slot and in two other slots. */
const KEYS = ["{b}1", "{b}2", "{a}1", "{a}2", "{c}1"] as const;
const OPTIONS = [
  "STORE", "storedist", "STREAMS", "GROUP", "COUNT", "BLOCK", "NOACK", "LIMIT", "GET", "BY", "KEYS", "COPY", "AUTH", "AUTH2",
  "REPLACE", "WEIGHTS", "ASC", "",
] as const; // prettier-ignore
const COUNTS = [
  "1",
  "2",
  "2",
  "3",
  "0",
  "-1",
  "2x",
  " 2",
  "+1",
  "02",
  "4294967297",
  "99999999999999999999",
] as const;

const word = (random: Random): string =>
  random.weighted([
    [5, () => random.pick(KEYS)],
    [3, () => random.pick(OPTIONS)],
    [2, () => random.pick(COUNTS)],
  ]);

/**
 * Intended differences, in requests that fail on any node. Redis finds the keys of XREAD and XREADGROUP behind an
 * unknown option, and does not find a destination of GEORADIUS in the place of the unit.
 */
function isRoutedDifferently([name, ...args]: Words): boolean {
  if (name === "georadius") return /^store(dist)?$/i.test(args[4]!);
  return name!.startsWith("xread") && !STREAM_OPTIONS.test(args.join(" "));
}

const STREAM_OPTIONS = /^(?:(?:GROUP \S* \S*|(?:COUNT|BLOCK) \S*|NOACK) )*STREAMS /;

/**
 * Generates requests with random arguments for every command that takes keys.
 * @param before arguments to prepend to each request
 */
function anyRequests(random: Random, ...before: Words): readonly Words[] {
  return rows.flatMap(({ fullName, command }) => {
    const name = fullName.split("|");
    return Array.from({ length: 60 }, () => {
      const count = Math.abs(command.arity) - name.length + (command.arity < 0 ? random.below(7) : 0);
      return [...before, ...name, ...Array.from({ length: count }, () => word(random))];
    });
  });
}

test("requests with random arguments are routed as in redis-server", () =>
  seeded((random) => expectSameRoutes(anyRequests(random).filter((words) => !isRoutedDifferently(words)))));

test("COMMAND GETKEYSANDFLAGS returns the same keys as redis-server for random arguments", () =>
  seeded((random) => expectSameReplies(anyRequests(random, "COMMAND", "GETKEYSANDFLAGS"))));

test("a destination key counts for routing in any position", async () => {
  await expectSameRoutes([
    ["GEORADIUS", "{a}1", "1", "2", "3", "m", "STORE", "{a}2", "STOREDIST", "{c}1"],
    ["GEORADIUSBYMEMBER", "{a}1", "m", "3", "m", "STORE", "STORE", "{c}1"],
    ["SORT", "{a}1", "STORE", "{c}1", "STORE", "{a}2"],
    ["ZUNIONSTORE", "{a}1", "2", "{b}1", "{a}2"],
    ["ZUNIONSTORE", "{b}1", "2x", "{a}1", "{a}2"],
    ["PFMERGE", "{b}1"],
  ]);
});
