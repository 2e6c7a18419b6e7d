// Replicates the writes of all data types between slotmesh, Redis 7.0 and the peers. Each replica must have the
// master's data, without a failed command or a second full sync.
import { afterEach, expect, test } from "bun:test";
import { cpSync } from "node:fs";
import { replicatedData } from "../../conformance/harness/replicated-data.ts";
import { isProbe } from "../../conformance/harness/step.ts";
import { sortingStep } from "../../conformance/keyspace/sort.stream.ts";
import { polygonStep } from "../../conformance/types/polygons.stream.ts";
import { mixedStep } from "../../conformance/keyspace/mixed.stream.ts";
import { fullStringStep, valkeyStringStep } from "../../conformance/types/conditional-strings.stream.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { type Random, seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication/replication.ts";
import { type Server, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, hz: 100 };
const startOurs = (): Promise<Server> => startSlotmesh(scope, FLAGS);

const NOT_COMPARABLE = [
  /^(SELECT|SWAPDB|CONFIG|DEBUG) /i,
  /^B[LRZ]| BLOCK /i,
  /BYLEX/i, // unspecified if the scores differ
  /^PF.*\{m\}/is, // other commands corrupt these HyperLogLogs
];
/** streams.test.ts covers ACKED, for which an older replica logs an error and still gets the same entries. */
const NEEDS_REDIS_8 = [/^XNACK /i, /^X(ADD|TRIM) .*ACKED/is];
const NEEDS_FIELD_EXPIRY = [/^H(P?EXPIRE|[GS]ETEX)/i];

/** Requests that Redis or Valkey does not replicate correctly, even to its own replicas. */
const MISREPLICATED_BY_PEERS = [
  /^XREADGROUP (?!.* STREAMS (\S+ >|\S+ \S+ > >)$)/is, // a read of the history is not propagated
  /^BITFIELD .* FAIL /is, // a failed write grows the string, but is not propagated
  / IF(EQ|NE) GET\b/i, // the operand is removed together with the GET option
  /^MSETEX (?=.* XX).*XAT \d{1,7}\b/is, // a repeated key expires at once, and its DEL makes XX fail
  /^X(?=.* ~).* (ACKED|DELREF)/is, // the propagated threshold removes other entries
  /^X(DELEX|ACKDEL) .*DELREF/is, // not propagated if it only drops references
  /^SORT (?=.* BY ).* ALPHA/is, // equal weights have no defined order
  /^ZRANGESTORE .* LIMIT -/is, // in Valkey, a negative offset depends on the encoding
];
/** Valkey takes this word both as the key and as the keyword. */
const KEY_NAMED_FIELDS = /^H\w+ FIELDS /i;

/** Writes that some replica would reject or misapply if they were propagated verbatim. `_` is a space. */
const UNPORTABLE = `ZADD z 0x10 a 2 b 3 ${"c".repeat(70)};ZINCRBY z 0x1p-2 b;ZUNIONSTORE count 2 z z AGGREGATE COUNT
  ZINTERSTORE sum 1 z AGGREGATE COUNT AGGREGATE SUM;ZUNIONSTORE weighted 1 z WEIGHTS 0x2
  ZRANGESTORE range z _1 3 BYSCORE;SET none v;ZRANGESTORE none z 0 99 BYSCORE LIMIT -1 1;ZREMRANGEBYSCORE z (0x3 inf
  GEOADD geo 1 1 m;GEORADIUS geo 0x1 1 5 km STORE near;RPUSH l a b a;LREM l -9223372036854775808 a
  RPUSH padded _2 0x1;SORT padded STORE padded;RPUSH tiny 1 1e-320;SORT tiny STORE tiny
  SADD ties e d c b a h g f;SORT ties BY missing* ALPHA STORE ties`;

/** MINID leaves a stream node without entries, which Redis 8.8 cannot load. */
const EMPTY_NODE = "XADD e 1 f v;XADD e 3 f v;XDEL e 3;XTRIM e MINID 2";

/** Requests that a peer accepts and propagates in a form that slotmesh would refuse from a client. */
const ACCEPTED_BY_PEERS = "RPUSH l a b;LSET l 4294967297 c;MSETEX 1 k v EX 5000 EX 9000";

async function run(client: Client, script: string): Promise<void> {
  const lines = script.split(/[\n;]/).map((line) => line.trim().split(" "));
  // The master refuses some of the unportable writes.
  void (await client.pipeline(lines.map((words) => words.map((word) => word.replace("_", " ")))));
}

async function expectReplicated(master: Client, replicas: readonly Client[]): Promise<void> {
  const expected = await replicatedData(master);
  for (const replica of replicas) {
    await untilCaughtUp(master, replica);
    expect(await replicatedData(replica)).toEqual(expected);
    expect(await replica.text("INFO", "stats")).toContain("unexpected_error_replies:0");
  }
}

async function writeAndCompare(
  random: Random,
  master: Client,
  replicas: readonly Client[],
  excluded: readonly RegExp[],
): Promise<void> {
  const others = [fullStringStep, valkeyStringStep, polygonStep, sortingStep];
  const patterns = [...NOT_COMPARABLE, ...excluded];
  for (let batch = 0; batch < repetitions(1, 30); batch++) {
    const steps = Array.from({ length: 600 }, () =>
      (random.chance(0.8) ? mixedStep : random.pick(others))(random, "alone"),
    );
    const requests = steps.flatMap((step) => (isProbe(step) ? [] : [step.args]));
    // Random requests may fail.
    void (await master.pipeline(
      requests.filter((args) => !patterns.some((pattern) => pattern.test(args.join(" ")))),
    ));
    await expectReplicated(master, replicas);
  }
}

test("replicas of every version apply the writes of slotmesh", async () => {
  const [server, ...servers] = await Promise.all([
    startOurs(),
    startOurs(),
    ...PEERS.filter(hasPeer).map((peer) => startPeer(scope, peer, FLAGS)),
    startRedis7(scope, FLAGS),
  ]);
  const master = await server.connect();
  await run(master, EMPTY_NODE);
  const replicas = await Promise.all(servers.map((replica) => attachReplica(replica, server)));
  await run(master, UNPORTABLE);
  await expectReplicated(master, replicas);
  const detachLast = (): Promise<void> => replicas.pop()!.ok("REPLICAOF", "NO", "ONE");
  await seeded(async (random) => {
    await writeAndCompare(random, master, replicas, [...NEEDS_REDIS_8, ...NEEDS_FIELD_EXPIRY]);
    await detachLast();
    await writeAndCompare(random, master, replicas, NEEDS_REDIS_8);
    if (hasPeer("valkey")) await detachLast();
    await master.ok("CONFIG", "SET", "repl-check-commands", "no");
    await writeAndCompare(random, master, replicas, []);
  });
  expect(await master.text("INFO", "stats")).toContain(`sync_full:${servers.length}\r`);
});

for (const peer of PEERS) {
  test.skipIf(!hasPeer(peer))(`slotmesh applies the replication stream and the AOF of ${peer}`, async () => {
    const logging = { ...FLAGS, appendonly: "yes", appendfsync: "no", "auto-aof-rewrite-percentage": 0 };
    const [server, ...servers] = await Promise.all([startPeer(scope, peer, logging), startOurs()]);
    const master = await server.connect();
    const replicas = await Promise.all(servers.map((replica) => attachReplica(replica, server)));
    await run(master, ACCEPTED_BY_PEERS);
    await expectReplicated(master, replicas);
    await seeded(async (random) => {
      await writeAndCompare(random, master, replicas, [...MISREPLICATED_BY_PEERS, KEY_NAMED_FIELDS]);
      const dir = tempDir(scope);
      cpSync(server.dir, dir, { recursive: true });
      const loaded = await (await startSlotmesh(scope, logging, { dir })).connect();
      expect(await replicatedData(loaded)).toEqual(await replicatedData(master));
    });

    // The peer propagates this request without the operand, which is a syntax error and causes a full sync.
    await run(master, "SET k GET;SET k v IFEQ GET GET;SET after 1");
    for (const replica of replicas) {
      await eventually(async () => (await replica.ask("GET", "after")) === "1");
      expect(await replica.ask("GET", "k")).toBe("v");
      expect(await replica.text("INFO", "stats")).toContain("unexpected_error_replies:1");
    }
    expect(await master.text("INFO", "stats")).toContain(`sync_full:${2 * servers.length}\r`);
  });
}

for (const name of ["Redis 7.0", "Valkey"]) {
  test.skipIf(name === "Valkey" && !hasPeer("valkey"))(
    `${name} gets restored streams, and XNACK is refused`,
    async () => {
      const [server, older] = await Promise.all([
        startOurs(),
        name === "Valkey" ? startPeer(scope, "valkey", FLAGS) : startRedis7(scope, FLAGS),
      ]);
      const master = await server.connect();
      await run(
        master,
        "XADD s 1 f v;XGROUP CREATE s g 0;XGROUP CREATECONSUMER s g c;XNACK s g FAIL IDS 1 1 FORCE",
      );
      const replica = await attachReplica(older, server);
      const { value } = await master.reply("DUMP", "s");
      await master.ok("RESTORE", "restored", 0, value.kind === "bulk" ? value.bytes : "");
      await expectReplicated(master, [replica]);

      expect(await master.ask("XNACK", "s", "g", "FATAL", "IDS", 1, 1)).toStartWith("-NOREPLICAS");
    },
  );
}
