// Compares with redis-server which keys a script may access in cluster mode. Each server is a single-node
// cluster with one unassigned slot.
import { beforeAll, expect, test } from "bun:test";
import type { Client } from "../../support/client.ts";
import type { Argument } from "../../support/resp.ts";
import { useServerPair } from "../harness/server-pair.ts";

const pair = useServerPair("cluster");
const clients: Client[] = [];

/** The unassigned slot, which key `a` hashes to. */
const UNASSIGNED_SLOT = 15495;

beforeAll(async () => {
  for (const server of [pair.servers.theirs, pair.servers.ours]) {
    const client = await server.connect();
    clients.push(client);
    await client.ok("CONFIG", "SET", "cluster-require-full-coverage", "no");
    await client.ok("CLUSTER", "DELSLOTS", UNASSIGNED_SLOT);
  }
}, 60_000);

const GETS = "return {redis.call('get', 'b'), redis.call('get', 'c')}";

test("key a hashes to the unassigned slot", async () => {
  for (const client of clients) {
    expect(await client.ask("CLUSTER", "KEYSLOT", "a")).toBe(UNASSIGNED_SLOT);
  }
});

test.each<readonly Argument[]>([
  ["EVAL", "return redis.call('get', KEYS[1])", 1, "b"],
  ["EVAL", "return redis.call('get', KEYS[1])", 1, "a"],
  ["EVAL", "return redis.call('get', 'a')", 0],
  ["EVAL", "return redis.pcall('get', 'a')", 1, "b"],
  ["EVAL", "return 1", 2, "b", "c"],
  ["EVAL", GETS, 0],
  ["EVAL", GETS, 1, "b"],
  ["EVAL", `#!lua\n${GETS}`, 0],
  ["EVAL", `#!lua\n${GETS}`, 1, "b"],
  ["EVAL", "#!lua\nreturn {redis.call('get', 'b'), redis.call('get', '{b}c')}", 1, "b"],
  ["EVAL", `#!lua flags=allow-cross-slot-keys\n${GETS}`, 0],
  ["EVAL", `#!lua flags=allow-cross-slot-keys\n${GETS}`, 2, "b", "c"],
  ["EVAL", "#!lua flags=no-cluster\nreturn 1", 0],
  ["EVAL", "return redis.call('mget', 'b', 'c')", 0],
  ["EVAL", "return redis.call('select', 1)", 0],
  ["EVAL_RO", "return redis.call('mget', 'b', '{b}c')", 0],
])("%s %s %s", async (...request) => {
  const [theirs, ours] = await Promise.all(clients.map((client) => client.reply(...request)));
  expect(ours!.raw.toString()).toBe(theirs!.raw.toString());
});
