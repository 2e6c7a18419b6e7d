// Tests the side effects of the newer string, bitmap and geospatial commands: keyspace events, key flags, and
// replication from and to real servers.
import { describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { hasPeer, PEERS, startPeer } from "../../support/peers.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { attachReplica, untilCaughtUp } from "../../support/replication.ts";
import { type Server, startRedis, startSlotmesh } from "../../support/servers.ts";
import { useServerPair } from "../harness/conformance.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";
import { isProbe } from "../harness/step.ts";
import { redisBitmapStep } from "./bitmaps.stream.ts";
import { polygonStep } from "./geo.stream.ts";
import { redisStringStep, valkeyStringStep } from "./strings.stream.ts";

const scope = fileScope();
const FLAGS = { "cluster-enabled": "no", "repl-diskless-sync-delay": 0 };

const SCRIPTS = {
  redis: `SET k v IFEQ a;SET k v IFNE a;SET k w IFEQ v GET;SET k v IFDNE 0000000000000000 EX 100;DIGEST k;DIGEST n
    DELEX k IFEQ w;DELEX k IFEQ v;DELEX k IFNE v;DELEX k;SET k v;DELEX k;SET k v;SET k v PXAT 1;SET k v PXAT 1
    MSETEX 2 a 1 b 2 EX 100;MSETEX 1 a 1 NX;MSETEX 2 a 1 a 3 XX KEEPTTL;BITOP DIFF d a b;BITOP ONE d n;BITOP ONE d n
    INCREX i;INCREX i EX 100;INCREX i EX 100 ENX;INCREX i PERSIST;INCREX i PERSIST;INCREX i UBOUND 1
    INCREX i UBOUND 1 SATURATE;INCREX i PXAT 1;INCREX i PXAT 1;INCREX i BYFLOAT 0.5`,
  valkey: `SET k v;DELIFEQ k w;DELIFEQ k v;DELIFEQ k v;GEOADD g 1 1 m
    GEOSEARCHSTORE d g BYPOLYGON 3 0 0 5 0 0 5;GEOSEARCHSTORE d g BYPOLYGON 3 9 9 5 9 9 5`,
};

/** Requests that Redis and Valkey do not replicate correctly, even to their own replicas. */
const MISREPLICATED_BY_PEERS = [
  /^BITFIELD .* FAIL /is, // a failed write grows the string, but is not propagated
  / IF(EQ|NE) GET /i, // the operand is removed together with the GET option
  /^MSETEX .* ([EP]X(?:AT)?) .* \1 /is, // only the last of two expiry options becomes PXAT
  /^MSETEX (?=.* XX).*XAT \d{1,7}\b/is, // a repeated key expires at once, and its DEL makes XX fail
];

/** Sends random requests to the master, and compares the data of each replica after every batch. */
async function expectReplicated(
  master: Server,
  replicas: readonly Server[],
  excluded: readonly RegExp[] = [],
): Promise<void> {
  const writer = await master.connect();
  const readers = await Promise.all(replicas.map((replica) => attachReplica(replica, master)));
  const generators = [redisStringStep, redisStringStep, redisBitmapStep, valkeyStringStep, polygonStep];
  await writer.ok("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await seeded(async (random) => {
    for (let batch = 0; batch < repetitions(10, 100); batch++) {
      const steps = Array.from({ length: 100 }, () => random.pick(generators)(random, "alone"));
      const requests = steps.flatMap((step) => (isProbe(step) ? [] : [step.args]));
      await writer.pipeline(
        requests.filter((args) => !excluded.some((pattern) => pattern.test(args.join(" ")))),
      );
      const digest = await writer.ask("DEBUG", "DIGEST");
      for (const reader of readers) {
        await untilCaughtUp(writer, reader);
        expect(await reader.ask("DEBUG", "DIGEST")).toEqual(digest);
      }
    }
    for (const reader of readers) expect(await reader.text("INFO", "errorstats")).not.toContain("errorstat_");
  });
}

test("replicas of every version apply what slotmesh propagates", async () => {
  const [master, ...replicas] = await Promise.all([
    startSlotmesh(scope, { ...FLAGS, "compat-version": 8 }),
    startSlotmesh(scope, FLAGS),
    startRedis(scope),
    ...PEERS.filter(hasPeer).map((peer) => startPeer(scope, peer)),
  ]);
  await expectReplicated(master, replicas);
});

for (const peer of PEERS) {
  describe.skipIf(!hasPeer(peer))(peer, () => {
    const pair = useServerPair("alone", peer);
    const requests = SCRIPTS[peer].split(/[\n;]/).map((line) => line.trim().split(" "));

    test("keyspace events and key flags are the same", () =>
      expectSameDialogue(pair.servers, { listener: 2, writer: 2 }, async (group) => {
        await group.send(
          "listener",
          ["CONFIG", "SET", "notify-keyspace-events", "EAmn"],
          ["PSUBSCRIBE", "*"],
        );
        await group.send("writer", ...requests);
        await group.send("writer", ...requests.map((words) => ["COMMAND", "GETKEYSANDFLAGS"].concat(words)));
      }));

    test("slotmesh applies what the peer propagates", async () => {
      const [master, replica] = await Promise.all([
        startPeer(scope, peer, FLAGS),
        startSlotmesh(scope, FLAGS),
      ]);
      await expectReplicated(master, [replica], MISREPLICATED_BY_PEERS);
    });
  });
}
