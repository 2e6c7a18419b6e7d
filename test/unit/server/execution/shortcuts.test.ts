// Tests the engine's shortcuts for string commands, expiry commands and blocking pops against the handlers that they bypass.
import { afterEach, expect, mock, setSystemTime, spyOn, test } from "bun:test";
import { commandTable } from "../../../../src/commands/families.ts";
import { CommandRunner } from "../../../../src/server/execution/command-runner.ts";
import { RequestContext } from "../../../../src/server/execution/request-context.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, logOf, Peer } from "../../../support/node.ts";
import { pickSeeds, Random } from "../../../support/random.ts";
import type { Argument } from "../../../support/resp.ts";

const scope = fileScope();
const START_MS = 4_000_000_000_000;

afterEach(() => {
  setSystemTime();
  mock.restore();
});

function randomRequest(random: Random): Argument[] {
  const key = random.pick(["a", "a", "a", "b", "k".repeat(random.pick([4096, 4097]))]);
  const number = random.pick([1, -1, "0.1", "-19.99", "1e3", "", "x"]);
  const value = random.pick([number, number, "get", "v".repeat(random.pick([4096, 4097]))]);
  const nowMs = Date.now();
  const time = random.pick([1, 2, 1000, 0, "x", nowMs, nowMs + 1000, Math.floor(nowMs / 1000) + 1]);
  const expiry = [random.pick(["ex", "PX", "EXAT", "PXAT"]), time];
  const some = (...options: (Argument | Argument[])[]): Argument[] =>
    Array.from({ length: random.pick([0, 1, 1, 1, 2, 3]) }, () => random.pick(options)).flat();
  const set = ["set", key, value, ...some("nx", "XX", "Get", "KEEPTTL", "EX", expiry, expiry)];
  return random.pick([
    set,
    set,
    [random.pick(["SETEX", "PSETEX"]), key, time, value],
    ["GETSET", key, value],
    ["GETDEL", key],
    ["GETEX", key, ...some(expiry, expiry, "PERSIST", "PX")],
    [
      random.pick(["EXPIRE", "PEXPIRE", "EXPIREAT", "PEXPIREAT"]),
      key,
      time,
      ...some("NX", "xx", "GT", "LT", "?"),
    ],
    ["INCRBYFLOAT", key, number],
    ["HINCRBYFLOAT", key, random.pick(["f", value]), number],
    random.pick([
      ["DEL", key],
      ["DEL", key],
      ["HSET", key, "f", value],
      ["HEXPIRE", key, 1, "FIELDS", 1, "f"],
    ]),
    ["OBJECT", "ENCODING", key],
    ["PTTL", key],
  ]);
}

function randomPop(random: Random): Argument[] {
  const key = (): string => random.pick(["a", "a", "b", "k".repeat(5000)]);
  const timeout = random.pick([
    0,
    1,
    5,
    "0.25",
    "1.",
    "007",
    ".5",
    "1.2.3",
    -1,
    "",
    "x",
    "999999999",
    "9".repeat(20),
  ]);
  const end = (): string => random.pick(["LEFT", "right", "Left", "RIGHT", "up"]);
  return random.pick([
    ["RPUSH", key(), 1, "v".repeat(random.pick([1, 10_000])), "x"],
    ["ZADD", key(), 1.5, "m", random.below(9), random.below(9)],
    [random.pick(["BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX"]), key(), timeout],
    [random.pick(["BLPOP", "BRPOP", "BZPOPMIN", "BZPOPMAX"]), key(), key(), timeout],
    ["BLMOVE", key(), key(), end(), end(), timeout],
    ["BRPOPLPUSH", key(), key(), timeout],
    random.pick([
      ["PEXPIRE", key(), 600],
      ["DEL", key()],
      ["TYPE", key()],
      ["OBJECT", "ENCODING", key()],
    ]),
  ]);
}

function transcriptOf(seed: number, setUp: string, requestOf: (random: Random) => Argument[]): unknown[] {
  const random = new Random(seed);
  setSystemTime(START_MS);
  const node = bareNode(scope);
  const peer = new Peer(node);
  const logged = logOf(node);
  peer.mustChunk(setUp);
  const admin = new Peer(node);
  const [client] = node.clients.all();
  const replies = Array.from({ length: 1500 }, (_, i) => {
    setSystemTime(START_MS + 500 * Math.floor(i / 4));
    const request = requestOf(random);
    const reply = peer.ask(...request);
    const isBlocked = client!.isWaiting;
    if (isBlocked) {
      admin.must("CLIENT", "UNBLOCK", client!.id);
      client!.resume();
    }
    return [request.map((arg) => String(arg).slice(0, 20)).join(" "), reply, isBlocked, peer.takeOutput()];
  });
  const counters = peer.ask("INFO").match(/^(keyspace_|expired_keys|rdb_changes).*/gm);
  const calls = peer
    .ask("INFO", "commandstats")
    .match(/^cmdstat_\w+:calls=\d+|rejected_calls=\d+,failed_calls=\d+/gm);
  return [replies, logged(), counters, calls];
}

const SET_UPS = {
  "a plain client": "PING\r\n",
  "a tracking client": "HELLO 3\r\nCLIENT TRACKING ON\r\n",
  "all notifications": "HELLO 3\r\nCONFIG SET notify-keyspace-events EAnm\r\nPSUBSCRIBE *\r\n",
  "the notifications of lookups": "HELLO 3\r\nCONFIG SET notify-keyspace-events Exnm\r\nPSUBSCRIBE *\r\n",
};

for (const [name, setUp] of Object.entries(SET_UPS)) {
  test.each(pickSeeds(1))(`replies, records and counters agree for ${name} (seed %d)`, (seed) => {
    const transcripts = () => [randomRequest, randomPop].map((each) => transcriptOf(seed, setUp, each));
    const withShortcuts = transcripts();
    spyOn(CommandRunner.prototype, "isInEngine").mockImplementation(
      (id) => typeof commandTable.rows[id]!.command.run === "object",
    );
    expect(withShortcuts).toEqual(transcripts());
  });
}

test.each([
  "SET lock token NX PX 30000",
  "SET k 2 XX GET KEEPTTL",
  "GETSET k 2",
  "GETDEL k",
  "GETEX k EX 100",
  "EXPIRE k 100 NX",
  "EXPIREAT k 4000000000",
  "INCRBYFLOAT k 19.99",
  "HINCRBYFLOAT h f -0.30000000000000004",
])("%s needs no handler", (request) => {
  const peer = new Peer(bareNode(scope));
  const begin = spyOn(RequestContext.prototype, "begin");
  peer.must("INCRBYFLOAT", "k", "1e0");
  expect(begin).toHaveBeenCalledTimes(1);
  peer.must(...request.split(" "));
  expect(begin).toHaveBeenCalledTimes(1);
});

test.each([
  "BLPOP list other 0",
  "BRPOP list 2",
  "BLMOVE list other LEFT right 1",
  "BRPOPLPUSH list list 5",
  "BZPOPMIN zset 0.001",
  "BZPOPMAX zset 4.998",
])("%s needs no handler if it need not wait", (request) => {
  const peer = new Peer(bareNode(scope));
  peer.mustChunk("RPUSH list a\r\nZADD zset 1 a\r\n");
  const begin = spyOn(RequestContext.prototype, "begin");
  expect(peer.must(...request.split(" "))).toContain("$1\r\na\r\n");
  expect(begin).not.toHaveBeenCalled();
});
