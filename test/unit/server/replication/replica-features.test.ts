// Tests that a master refuses the writes that a connected replica would skip.
import { expect, test } from "bun:test";
import { CAPABILITY_ARGUMENTS } from "../../../../src/replication/rdb-support.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

const REPLICAS = {
  redis7: "capa psync2",
  redis8: "capa rdb-channel-repl",
  valkey8: "version 8.1.0",
  valkey9: "version 9.1.0",
  slotmesh: CAPABILITY_ARGUMENTS.join(" "),
};
type Kind = keyof typeof REPLICAS;
const FOREIGN: Kind[] = ["redis7", "redis8", "valkey8", "valkey9"];
const REFUSED = /^-NOREPLICAS Replica 127.0.0.1:7001 may lack /;
const LIBRARY =
  "#!lua name=l\nredis.register_function{function_name='f',callback=function()end,flags={'allow-key-locking'}}";

function startMaster(): { node: Node; client: Peer } {
  const node = bareNode(scope, { save: "" });
  return { node, client: new Peer(node) };
}

function requestSync(node: Node, kind: Kind, position: readonly (string | number)[] = ["?", -1]): Peer {
  const replica = new Peer(node);
  replica.must("REPLCONF", "listening-port", 7001, "capa", "eof", ...REPLICAS[kind].split(" "));
  replica.submit("PSYNC", ...position);
  return replica;
}

async function attach(node: Node, kind: Kind): Promise<Peer> {
  const replica = requestSync(node, kind);
  await eventually(() => /\$EOF:(.{40})\r\n.*\1/s.test(replica.peek()), "an RDB");
  replica.submit("REPLCONF", "ACK", 0);
  return replica;
}

function dumpOf(client: Peer, key: string): Buffer {
  const reply = client.must("DUMP", key);
  return Buffer.from(reply.slice(reply.indexOf("\n") + 1, -2), "latin1");
}

const REFUSED_FOR: readonly (readonly [request: string, kinds: readonly Kind[]])[] = [
  ["XADD s * IDMP v", []],
  ["XADD s MINID ~ 0 LIMIT 5 * IDMP v", []],
  ["XADD s MAXLEN ~ 5 IDMP p 1 * f v", FOREIGN],
  ["XADD s NOMKSTREAM IDMPAUTO p * f v", FOREIGN],
  ["XCFGSET s IDMP-MAXSIZE 5", FOREIGN],
  ["XNACK s g FAIL IDS 1 1", FOREIGN],
  ["HGETEX h FIELDS 1 f", []],
  ["HGETEX h EX 9 FIELDS 1 f", ["redis7", "valkey8"]],
  ["HEXPIRE h 9 FIELDS 1 f", ["redis7", "valkey8"]],
  ["HSETEX h FIELDS 1 f v", ["redis7", "valkey8"]],
  ["JSON.GET j", []],
  ["JSON.SET j $ 1", FOREIGN],
  ["BF.ADD b x", FOREIGN],
  ["TS.ADD t 1 1", FOREIGN],
  ["VADD v VALUES 1 1 e", FOREIGN],
  ["FT.SUGADD d text 1", FOREIGN],
];

test.each(Object.keys(REPLICAS) as Kind[])("only the writes that %s may skip are refused", async (kind) => {
  const { node, client } = startMaster();
  const replica = await attach(node, kind);
  const refused = (): string[] =>
    REFUSED_FOR.map(([request]) => request).filter((each) => REFUSED.test(client.ask(...each.split(" "))));
  expect(refused()).toEqual(REFUSED_FOR.filter(([, kinds]) => kinds.includes(kind)).map(([each]) => each));
  expect(REFUSED.test(client.ask("FUNCTION", "LOAD", LIBRARY))).toBe(kind !== "slotmesh");
  replica.close();
  expect(refused()).toEqual([]);
});

test("a transaction and a script that has written cannot send such a write either", async () => {
  const { node, client } = startMaster();
  await attach(node, "redis7");
  client.must("MULTI");
  expect(client.ask("JSON.SET", "j", "$", 1)).toMatch(REFUSED);
  expect(client.ask("EXEC")).toStartWith("-EXECABORT");
  const script = "redis.call('hset', 'h', 'f', 1) redis.call('hexpire', 'h', 9, 'FIELDS', 1, 'f')";
  expect(client.ask("EVAL", script, 0)).toMatch(REFUSED);
  client.must("CONFIG", "SET", "repl-check-commands", "no");
  client.must("EVAL", script, 0);
});

test("a replica that has loaded a type receives its writes", async () => {
  const { node, client } = startMaster();
  client.must("JSON.SET", "j", "$", 1);
  await attach(node, "redis8");
  client.must("JSON.SET", "k", "$", 1);
  expect(client.ask("BF.ADD", "b", "x")).toMatch(REFUSED);
});

const NACKED = [
  "XADD s 1 f v",
  "XGROUP CREATE s g 0",
  "XREADGROUP GROUP g c STREAMS s >",
  "XNACK s g FAIL IDS 1 1",
];

test.each([
  ["an idempotent producer", ["XADD s IDMP p 1 * f v"], true],
  ["a released entry", NACKED, false],
])("a full sync with %s shows which stream commands Redis 8 has", async (_, requests, refusesNack) => {
  const { node, client } = startMaster();
  for (const request of requests) client.must(...request.split(" "));
  await attach(node, "redis8");
  client.must("XADD", "s", "IDMP", "p", 2, "*", "f", "v");
  expect(REFUSED.test(client.ask("XNACK", "s", "g", "FAIL", "IDS", 1, 1))).toBe(refusesNack);
});

test.each([
  ["yes", 10],
  ["no", 14],
])("with repl-check-commands %s, Redis 8 gets a restored stream in version %d", async (setting, version) => {
  const source = startMaster().client;
  for (const request of NACKED) source.must(...request.split(" "));
  const { node, client } = startMaster();
  client.must("CONFIG", "SET", "repl-check-commands", setting);
  const replica = await attach(node, "redis8");
  client.must("RESTORE", "s", 0, dumpOf(source, "s"));
  await eventually(() => replica.peek().includes("ABSTTL"), "the RESTORE");
  const stream = replica.peek();
  expect(stream.charCodeAt(stream.lastIndexOf("\r\n$6\r\nABSTTL") - 10)).toBe(version);
});

test("a replica needs a full sync after such a write has happened in its absence", async () => {
  const { node, client } = startMaster();
  (await attach(node, "redis8")).close();
  const position = [node.replication.state.history.replId, node.replication.offset + 1];
  const resumed = requestSync(node, "redis8", position);
  expect(resumed.peek()).toStartWith("+CONTINUE");
  resumed.close();
  client.must("JSON.SET", "j", "$", 1);
  const replica = requestSync(node, "redis8", position);
  await eventually(() => replica.peek().includes("+FULLRESYNC"));
});

test("a restored value disconnects a replica that may lack its type", async () => {
  const source = startMaster().client;
  source.must("JSON.SET", "j", "$", 1);
  const { node, client } = startMaster();
  await attach(node, "redis8");
  client.must("RESTORE", "j", 0, dumpOf(source, "j"));
  node.replication.master.tick();
  expect(node.replication.master.replicas).toEqual([]);
});

test("Redis gets no full sync with a function that it cannot load", () => {
  const { node, client } = startMaster();
  client.must("FUNCTION", "LOAD", LIBRARY);
  expect(requestSync(node, "redis8").peek()).toMatch(/^-NOMASTERLINK .*allow-key-locking/);
});
