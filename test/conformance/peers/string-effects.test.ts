// Tests the side effects of the newer string, bitmap and geospatial commands: keyspace events and key flags.
import { describe, test } from "bun:test";
import { hasPeer, PEERS } from "../../support/peers.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { expectSameDialogue } from "../harness/dialogue.ts";

const SCRIPTS = {
  redis: `SET k v IFEQ a;SET k v IFNE a;SET k w IFEQ v GET;SET k v IFDNE 0000000000000000 EX 100;DIGEST k;DIGEST n
    DELEX k IFEQ w;DELEX k IFEQ v;DELEX k IFNE v;DELEX k;SET k v;DELEX k;SET k v;SET k v PXAT 1;SET k v PXAT 1
    MSETEX 2 a 1 b 2 EX 100;MSETEX 1 a 1 NX;MSETEX 2 a 1 a 3 XX KEEPTTL;BITOP DIFF d a b;BITOP ONE d n;BITOP ONE d n
    INCREX i;INCREX i EX 100;INCREX i EX 100 ENX;INCREX i PERSIST;INCREX i PERSIST;INCREX i UBOUND 1
    INCREX i UBOUND 1 SATURATE;INCREX i PXAT 1;INCREX i PXAT 1;INCREX i BYFLOAT 0.5`,
  valkey: `SET k v;DELIFEQ k w;DELIFEQ k v;DELIFEQ k v;GEOADD g 1 1 m
    GEOSEARCHSTORE d g BYPOLYGON 3 0 0 5 0 0 5;GEOSEARCHSTORE d g BYPOLYGON 3 9 9 5 9 9 5`,
};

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
  });
}
