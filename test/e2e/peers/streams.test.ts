// Replicates random stream commands between slotmesh and other servers, and compares entries and groups.
import { afterEach, expect, test } from "bun:test";
import { selectFields, STREAM_FIELDS } from "../../conformance/harness/replicated-data.ts";
import { keysOf } from "../../conformance/harness/state.ts";
import { maskTimestamps } from "../../conformance/harness/timestamps.ts";
import { pendingEntriesRequest } from "../../conformance/types/pending-entries.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { slotOf } from "../../support/load/slots.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions, variants } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import type { Argument, Plain } from "../../support/resp.ts";
import { type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, "stream-node-max-entries": 5 };
const startOurs = (): Promise<Server> => startSlotmesh(scope, FLAGS);
const TIMEOUT_MS = 120_000;

const COMMON_FIELDS = [...STREAM_FIELDS, "recorded-first-entry-id", "entries-read", "consumers"];
const REDIS_8_FIELDS = [...COMMON_FIELDS, "max-deleted-entry-id", "lag", "nacked-count", "active-time"];

async function streamsOf(client: Client, fields: readonly string[]): Promise<Plain> {
  const keys = (await keysOf(client)).toSorted(Buffer.compare);
  const replies = await client.pipeline(keys.map((key) => ["XINFO", "STREAM", key, "FULL", "COUNT", 0]));
  return replies.map(({ value }) => selectFields(maskTimestamps(value), fields));
}

/** No server propagates the delivery counts that a read of a consumer's history changes. */
const readsHistory = (args: readonly Argument[]): boolean => args[0] === "XREADGROUP" && args.includes("0");

async function write(master: Client, random: Random, excludedWords: readonly string[]): Promise<void> {
  const requests = Array.from({ length: 200 }, () => pendingEntriesRequest(random).args);
  // Random requests may fail.
  void (await master.pipeline(
    requests.filter(
      (args) => !readsHistory(args) && !args.some((arg) => excludedWords.includes(String(arg).toUpperCase())),
    ),
  ));
}

/** Compares `replica` with the master, or with `reference`, which becomes a second replica. */
function compare(server: Server, replica: Server, isRedis8: boolean, reference?: Server): Promise<void> {
  return seeded(async (random) => {
    const master = await server.connect();
    const excluded = isRedis8 ? [] : ["XNACK"];
    const fields = isRedis8 ? REDIS_8_FIELDS : COMMON_FIELDS;
    await write(master, random, [...excluded, "MINID"]);
    // MINID can leave a listpack without live entries. Redis 8.8 saves it but cannot load it; slotmesh omits it.
    if (reference === undefined)
      await master.mustAll(
        ["XADD e 1 f v", "XADD e 3 f v", "XDEL e 3", "XTRIM e MINID 2"].map((line) => line.split(" ")),
      );
    const [found, expected] = await Promise.all([
      attachReplica(replica, server),
      reference === undefined ? master : attachReplica(reference, server),
    ]);
    for (let round = 0; round < repetitions(4, 100); round++) {
      await write(master, random, excluded);
      for (const client of [found, expected]) if (client !== master) await untilCaughtUp(master, client);
      expect(await streamsOf(found, fields)).toEqual(await streamsOf(expected, fields));
    }
  });
}

test.skipIf(!hasPeer("redis"))(
  "Redis 8.8 replicates the streams of slotmesh",
  async () => {
    const master = await startSlotmesh(scope, { ...FLAGS, "repl-check-commands": "no" });
    await compare(master, await startPeer(scope, "redis", FLAGS), true);
  },
  TIMEOUT_MS,
);

// Redis does not propagate every change, so its own replica is the reference.
test.skipIf(!hasPeer("redis"))(
  "slotmesh replicates the streams of Redis 8.8, also with idempotence",
  async () => {
    const [redis, reference, ours] = await Promise.all([
      startPeer(scope, "redis", FLAGS),
      startPeer(scope, "redis", FLAGS),
      startOurs(),
    ]);
    const [master, replica] = [await redis.connect(), await ours.connect()];
    const add = (...option: string[]): Promise<Plain> => master.ask("XADD", "once", ...option, "*", "f", "v");
    await add("IDMP", "p", "1");
    await compare(redis, ours, true, reference);
    await master.ok("XCFGSET", "once", "IDMP-MAXSIZE", 5);
    for (let i = 0; i < 2; i++) await Promise.all([add("IDMP", "p", "2"), add("IDMPAUTO", "p")]);
    await untilCaughtUp(master, replica);
    expect(await replica.ask("XRANGE", "once", "-", "+")).toEqual(
      await master.ask("XRANGE", "once", "-", "+"),
    );
  },
  TIMEOUT_MS,
);

for (const [name, isMissing, startOlder] of [
  ["Redis 7.0", false, () => startRedis7(scope, FLAGS)],
  ["Valkey", !hasPeer("valkey"), () => startPeer(scope, "valkey", FLAGS)],
] as const) {
  test.skipIf(isMissing)(
    `${name} replicates the effects of the commands that it lacks`,
    async () => {
      await compare(await startOurs(), await startOlder(), false);
    },
    TIMEOUT_MS,
  );

  test.skipIf(isMissing)(
    `NACKed entries stay claimable after a full sync or MIGRATE to ${name}`,
    async () => {
      const [ours, theirs] = await Promise.all([startOurs(), startOlder()]);
      const [master, other] = [await ours.connect(), await theirs.connect()];
      const groups = [
        ["g", "named"],
        ["h", ""],
      ] as const;
      for (const id of [1, 2, 3]) await master.must("XADD", "s", id, "f", "v");
      for (const [group, consumer] of groups) {
        await master.ok("XGROUP", "CREATE", "s", group, 0);
        await master.must("XREADGROUP", "GROUP", group, consumer, "STREAMS", "s", ">");
        await master.must("XNACK", "s", group, "FAIL", "IDS", 2, 3, 1);
      }
      const expectClaimable = async (): Promise<void> => {
        for (const [group] of groups) {
          expect(await other.ask("XAUTOCLAIM", "s", group, "c", 1e9, "-", "JUSTID")).toEqual([
            "0-0",
            ["1-0", "3-0"],
            [],
          ]);
          expect(await other.ask("XACK", "s", group, 1, 2, 3)).toBe(3);
        }
      };
      await attachReplica(theirs, ours);
      await other.ok("REPLICAOF", "NO", "ONE");
      await expectClaimable();
      await master.ok("MIGRATE", "127.0.0.1", theirs.port, "s", 0, 30_000, "REPLACE");
      await expectClaimable();
    },
    TIMEOUT_MS,
  );
}

/** More entries and keys than the release engine handles in one step. Some runs of IDs stay pending. */
const FILL = `
for i = 1, 6000 do
  redis.call('XADD', KEYS[1], i, 'f', 'v')
  redis.call('SET', '{flushed}' .. i, i)
end
redis.call('XGROUP', 'CREATE', KEYS[1], 'g', 0)
redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', KEYS[1], '>')
for i = 1, 6000 do if i % 3000 > 150 then redis.call('XACK', KEYS[1], 'g', i) end end`;

const REPLICAS = [
  ["Redis 7.0", false, () => startRedis7(scope, FLAGS)],
  ["Valkey", !hasPeer("valkey"), () => startPeer(scope, "valkey", FLAGS)],
  ["Redis 8.8", !hasPeer("redis"), () => startPeer(scope, "redis", FLAGS)],
] as const;

for (const [name, isMissing, startReplica] of variants(REPLICAS, 0)) {
  test.skipIf(isMissing)(
    `${name} replicates trims and a FLUSHSLOT that are prepared in steps`,
    async () => {
      const server = await startSlotmesh(scope, {
        ...FLAGS,
        "cluster-enabled": "yes",
        "cluster-solo": "yes",
      });
      const master = await server.connect();
      const replica = await attachReplica(await startReplica(), server);
      for (const policy of ["ACKED", "DELREF"]) {
        await master.must("EVAL", FILL, 1, policy);
        expect(await master.ask("XTRIM", policy, "MAXLEN", 10, policy)).toBe(
          policy === "ACKED" ? 5698 : 5990,
        );
      }
      await master.ok("CLUSTER", "FLUSHSLOT", slotOf("flushed"));
      await untilCaughtUp(master, replica);
      expect(await replica.ask("DBSIZE")).toBe(2);
      expect(await streamsOf(replica, COMMON_FIELDS)).toEqual(await streamsOf(master, COMMON_FIELDS));
    },
    TIMEOUT_MS,
  );
}
