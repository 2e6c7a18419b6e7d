// SORT's patterns can read data that has expired but is still stored. A replica treats such data as alive.
import { expect, test } from "bun:test";
import { EXPIRED_ALIVE } from "../../../assembly/abi.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeTarget } from "../../support/migration/fake-target.ts";
import { bareNode, logOf, Peer } from "../../support/node.ts";

const scope = fileScope();
const NULL = "$-1\r\n";

/** Stores the value that `pattern` names, and expects that a replica stores a missing value too. */
function expectMissingOnBoth(master: Peer, readLog: () => string, pattern: string): void {
  master.must("RPUSH", "list", 1);
  master.must("SORT", "list", "GET", pattern, "STORE", "result");
  const node = bareNode(scope);
  const replica = new Peer(node);
  node.memory.withExpired(EXPIRED_ALIVE, () => replica.mustChunk(readLog()));
  for (const peer of [master, replica]) expect(peer.ask("LINDEX", "result", 0)).toBe("$0\r\n\r\n");
}

test("SORT STORE replicates a key that has expired during MIGRATE as missing", async () => {
  const [node, target] = [bareNode(scope), await FakeTarget.start(scope)];
  const [master, readLog] = [new Peer(node), logOf(node)];
  master.must("SET", "k1", "expired", "PX", 1000);
  new Peer(node).must("MIGRATE", "127.0.0.1", target.port, "k1", 0, 60_000);
  await target.untilReceived(2);
  await eventually(() => master.ask("GET", "k1") === NULL, "the key has expired");
  expectMissingOnBoth(master, readLog, "k*");
});

test("SORT STORE replicates an expired hash field as missing", async () => {
  const node = bareNode(scope);
  const [master, readLog] = [new Peer(node), logOf(node)];
  master.must("HSET", "h1", "field", "expired", "other", 1);
  master.must("HPEXPIRE", "h1", 20, "FIELDS", 1, "field");
  await eventually(() => master.ask("HKEYS", "h1").startsWith("*1"), "the field has expired");
  expectMissingOnBoth(master, readLog, "h*->field");
});
