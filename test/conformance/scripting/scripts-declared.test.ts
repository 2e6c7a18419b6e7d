// Compares with redis-server how script and function flags (no-writes, allow-oom, allow-stale) decide whether
// a script may run: on a replica, on a stale replica, with too few replicas, over maxmemory, and during
// CLIENT PAUSE.
import { beforeAll, expect, test } from "bun:test";
import type { Client } from "../../support/client.ts";
import { freePort } from "../../support/ports.ts";
import type { Argument } from "../../support/resp.ts";
import { useServerPair } from "../harness/server-pair.ts";

const pair = useServerPair("alone");
const clients: Client[] = [];

const FLAG_SETS = [
  undefined,
  "",
  "no-writes",
  "allow-oom",
  "allow-stale",
  "no-writes,allow-stale",
  "allow-oom,allow-stale",
  "nosuch",
];
const BODIES = { reads: "return redis.call('get', 'k')", writes: "return redis.call('set', 'k', 'v')" };
const textOf = (flags: string | undefined, body: string): string =>
  flags === undefined ? body : `#!lua${flags === "" ? "" : ` flags=${flags}`}\n${body}`;

/**
 * Every combination of script body, flags and calling command (EVAL, EVALSHA, FCALL and their _RO variants).
 */
const requests: (readonly Argument[])[] = [];
const library: string[] = ["#!lua name=declared"];

beforeAll(async () => {
  for (const server of [pair.servers.theirs, pair.servers.ours]) clients.push(await server.connect());
  for (const [name, body] of Object.entries(BODIES))
    for (const flags of FLAG_SETS) {
      const text = textOf(flags, body);
      requests.push(["EVAL", text, 0], ["EVAL_RO", text, 0]);
      if (flags === "nosuch") continue;
      const digest = new Bun.CryptoHasher("sha1").update(text).digest("hex");
      requests.push(["EVALSHA", digest, 0], ["EVALSHA_RO", digest, 0]);
      const called = `${name}_${requests.length}`;
      const list = (flags ?? "").split(",").filter((flag) => flag !== "");
      library.push(
        `redis.register_function{function_name='${called}', callback=function() ${body} end, flags={${list.map((flag) => `'${flag}'`).join(",")}}}`,
      );
      requests.push(["FCALL", called, 0], ["FCALL_RO", called, 0]);
      for (const client of clients) await client.text("SCRIPT", "LOAD", text);
    }
  requests.push(["EVALSHA", "0".repeat(40), 0], ["FCALL", "nosuch", 0], ["EVAL", "#!lua", 0]);
  for (const client of clients) await client.text("FUNCTION", "LOAD", library.join("\n"));
}, 60_000);

test.each<readonly [state: string, begin: readonly Argument[][], end: readonly Argument[][]]>([
  ["on a healthy master", [], []],
  ["over maxmemory", [["CONFIG", "SET", "maxmemory", 1]], [["CONFIG", "SET", "maxmemory", 0]]],
  [
    "with fewer replicas than min-replicas-to-write",
    [["CONFIG", "SET", "min-replicas-to-write", 1]],
    [["CONFIG", "SET", "min-replicas-to-write", 0]],
  ],
  [
    "on a replica",
    [
      ["CONFIG", "SET", "replica-serve-stale-data", "yes"],
      ["REPLICAOF", "127.0.0.1", await freePort()],
    ],
    [["REPLICAOF", "NO", "ONE"]],
  ],
  [
    "on a stale replica with replica-serve-stale-data no",
    [
      ["CONFIG", "SET", "replica-serve-stale-data", "no"],
      ["REPLICAOF", "127.0.0.1", await freePort()],
    ],
    [
      ["REPLICAOF", "NO", "ONE"],
      ["CONFIG", "SET", "replica-serve-stale-data", "yes"],
    ],
  ],
])("script flags have the same effect %s", async (_, begin, end) => {
  const results = await Promise.all(
    clients.map(async (client) => {
      const ask = async (...request: readonly Argument[]): Promise<string> =>
        `${request.join(" ").replace("\n", " ")}: ${(await client.reply(...request)).raw.toString("latin1")}`;
      for (const request of begin) await client.ok(...request);
      const replies: string[] = [];
      for (const request of requests) replies.push(await ask(...request));
      for (const request of requests)
        for (const words of [["MULTI"], request, ["EXEC"]]) replies.push(await ask(...words));
      for (const request of end) await client.ok(...request);
      return replies;
    }),
  );
  expect(results[1]).toEqual(results[0]!);
});

test("CLIENT PAUSE WRITE pauses the same scripts", async () => {
  const results = await Promise.all(
    [pair.servers.theirs, pair.servers.ours].map(async (server, i) => {
      const client = clients[i]!;
      await client.ok("CLIENT", "PAUSE", 60_000, "WRITE");
      const senders = await Promise.all(requests.map(() => server.connect()));
      const replies = senders.map((sender, n) => sender.reply(...requests[n]!));
      // These round trips give the server time to read every request. A client that still has no reply is
      // paused.
      for (let n = 0; n < 50; n++) await client.text("PING");
      const waits = senders.map((sender) => sender.received.length === 0);
      await client.ok("CLIENT", "UNPAUSE");
      await Promise.all(replies);
      for (const sender of senders) sender.close();
      return requests.map((request, n) => `${request.join(" ")}: ${waits[n]! ? "waits" : "runs"}`);
    }),
  );
  expect(results[1]).toEqual(results[0]!);
  expect(results[0]!.some((line) => line.endsWith("waits"))).toBe(true);
});
