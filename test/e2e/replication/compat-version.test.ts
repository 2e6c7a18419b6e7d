// Tests setting and changing `compat-version`, and that its value does not affect replicated or logged data.
import { afterEach, expect, test } from "bun:test";
import { stateOf } from "../../conformance/harness/state.ts";
import { isProbe } from "../../conformance/harness/step.ts";
import { mixedStep } from "../../conformance/keyspace/mixed.stream.ts";
import { valkeyStringStep } from "../../conformance/types/conditional-strings.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import type { Argument } from "../../support/resp.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());
const STANDALONE = { "cluster-enabled": "no" };
const STEPS_PER_ROUND = 1000;

const setVersion = (client: Client, version: string): Promise<void> =>
  client.ok("CONFIG", "SET", "compat-version", version);

test("a change at run time applies to open connections, stored scores, scripts and functions", async () => {
  const client = await (await startSlotmesh(scope, STANDALONE)).connect();
  const body = "return redis.REDIS_VERSION";
  const sha = await client.text("SCRIPT", "LOAD", body);
  await client.text("FUNCTION", "LOAD", `#!lua name=l\nredis.register_function('f', function() ${body} end)`);
  await client.must("ZADD", "z", "0.1", "m");
  for (const [value, version, score] of [
    ["8", "8.8.0", "0.1"],
    ["7.0", "7.0.15", "0.10000000000000001"],
  ] as const) {
    await setVersion(client, value);
    expect(await client.ask("HELLO")).toContain(version);
    expect(await client.text("INFO", "server")).toContain(`redis_version:${version}\r\n`);
    expect(await client.ask("EVALSHA", sha, 0)).toBe(version);
    expect(await client.ask("FCALL", "f", 0)).toBe(version);
    expect(await client.ask("ZSCORE", "z", "m")).toBe(score);
  }
});

/** CONFIG is not propagated, and only database 0 is compared. */
const isComparable = ([name]: readonly Argument[]): boolean => !/^(CONFIG|SELECT)$/i.test(String(name));

function randomRequests(random: Random): (readonly Argument[])[] {
  return Array.from({ length: STEPS_PER_ROUND }, () =>
    random.chance(0.02) ? valkeyStringStep(random) : mixedStep(random, "alone"),
  ).flatMap((step) => (!isProbe(step) && isComparable(step.args) ? [step.args] : []));
}

/** Returns the values and exact expiry times of a node that runs under `version`, read in one notation. */
async function dataOf(client: Client, version: string): Promise<string[]> {
  await setVersion(client, "7.0");
  const state = await stateOf(client);
  await setVersion(client, version);
  const lines = [...state].map(([key, { content, expiriesMs }]) => `${key} ${content} ${expiriesMs.join()}`);
  return lines.toSorted();
}

test.each([
  ["8", "7.0"],
  ["7.0", "8"],
])("writes under %s give the same data on a replica and from the AOF under %s", (written, replayed) =>
  seeded(async (random) => {
    const [masterServer, replicaServer] = await Promise.all([
      startSlotmesh(scope, { ...STANDALONE, "compat-version": written, appendonly: "yes" }),
      startSlotmesh(scope, { ...STANDALONE, "compat-version": replayed }),
    ]);
    const [master, replica] = [
      await masterServer.connect(),
      await attachReplica(replicaServer, masterServer),
    ];
    let expected: string[] = [];
    for (let round = 0; round < repetitions(1, 30); round++) {
      void (await master.pipeline(randomRequests(random))); // random requests may fail
      await untilCaughtUp(master, replica);
      expected = await dataOf(master, written);
      expect(await dataOf(replica, replayed)).toEqual(expected);
    }
    expect(await master.text("INFO", "stats")).toContain("sync_full:1\r\n");
    await setVersion(master, replayed);
    await master.ok("DEBUG", "LOADAOF");
    expect(await dataOf(master, replayed)).toEqual(expected);
  }),
);

test("the AOF has a group's lag, its consumers and the deliveries of a history read", async () => {
  const server = await startSlotmesh(scope, { ...STANDALONE, appendonly: "yes" });
  const client = await server.connect();
  await client.mustAll([
    ...[1, 2, 3].map((id) => ["XADD", "s", id, "f", "v"]),
    ["XGROUP", "CREATE", "s", "g", 0],
    ["XREADGROUP", "GROUP", "g", "ann", "COUNT", 2, "STREAMS", "s", ">"],
    ["XREADGROUP", "GROUP", "g", "ann", "STREAMS", "s", 0],
    ["XREADGROUP", "GROUP", "g", "bob", "STREAMS", "s", 0],
  ]);
  const groups = await client.must("XINFO", "GROUPS", "s");
  await client.ok("DEBUG", "LOADAOF");
  expect(await client.must("XINFO", "GROUPS", "s")).toEqual(groups);
  expect(await client.must("XPENDING", "s", "g", "-", "+", 9)).toEqual(
    ["1-0", "2-0"].map((id) => [id, "ann", expect.any(Number), 2]),
  );
});
