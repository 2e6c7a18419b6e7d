// Tests setting and changing `compat-version`, and that its value does not affect replicated or logged data.
import { afterEach, expect, test } from "bun:test";
import { stateOf } from "../../conformance/harness/state.ts";
import { isProbe } from "../../conformance/harness/step.ts";
import { peerMixedStep } from "../../conformance/peers/mixed.stream.ts";
import { valkeyStringStep } from "../../conformance/peers/strings.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import type { Argument, Plain } from "../../support/resp.ts";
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

/**
 * CONFIG is not propagated, and only database 0 is compared. As in Redis, reading a consumer's history
 * increments delivery counts on the master only.
 */
function isComparable(args: readonly Argument[]): boolean {
  const [name, ...words] = args.map((arg) => String(arg).toUpperCase());
  if (name !== "XREADGROUP") return name !== "CONFIG" && name !== "SELECT";
  const keysAndIds = words.slice(words.indexOf("STREAMS") + 1);
  return keysAndIds.slice(keysAndIds.length / 2).every((id) => id === ">");
}

function randomRequests(random: Random): (readonly Argument[])[] {
  return Array.from({ length: STEPS_PER_ROUND }, () =>
    random.chance(0.02) ? valkeyStringStep(random) : peerMixedStep(random, "alone"),
  ).flatMap((step) => (!isProbe(step) && isComparable(step.args) ? [step.args] : []));
}

/** Redis 7.0 propagates neither a group's read counter nor every consumer without pending entries. */
function propagatedBy70(info: Plain): Plain {
  if (!Array.isArray(info)) return info;
  return info
    .filter((_, i) => !["entries-read", "lag", "consumers"].includes(info[i - 1]))
    .map(propagatedBy70);
}

/** Returns the values and exact expiry times of a node that runs under `version`, read in one notation. */
async function dataOf(client: Client, version: string, written: string): Promise<string[]> {
  await setVersion(client, "7.0");
  const state = await stateOf(client, "redis");
  await setVersion(client, version);
  const lines = [...state].map(([key, { type, content, expiriesMs }]) => {
    const value = type === "stream" && written === "7.0" ? propagatedBy70(JSON.parse(content)) : content;
    return `${key} ${String(value)} ${expiriesMs.join()}`;
  });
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
      expected = await dataOf(master, written, written);
      expect(await dataOf(replica, replayed, written)).toEqual(expected);
    }
    expect(await master.text("INFO", "stats")).toContain("sync_full:1\r\n");
    await setVersion(master, replayed);
    await master.ok("DEBUG", "LOADAOF");
    expect(await dataOf(master, replayed, written)).toEqual(expected);
  }),
);
