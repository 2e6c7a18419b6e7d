// Tests when a master writes a PING to its replication stream as soon as a replica connects.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

test.each([
  ["yes", "REPLCONF listening-port 7001\r\n", true],
  ["yes", "", false],
  ["no", "REPLCONF listening-port 7001\r\n", false],
])(
  "with cluster-enabled %s and '%s' first, the stream begins with a PING: %p",
  (isOn, introduction, isPinged) => {
    const node = bareNode(scope, { "cluster-enabled": isOn });
    new Peer(node).mustChunk(`${introduction}PSYNC ? -1\r\n`);
    expect(node.backlog.end > 0).toBe(isPinged);
  },
);

test("a master that restarted from a file sends no PING when a replica resumes", () => {
  const node = bareNode(scope, { "repl-ping-replica-period": "3600" });
  const replId = "a".repeat(40);
  node.replication.position.restoreFromRdb({ replId, offset: 100, database: 0 }, true);
  expect(new Peer(node).ask("PSYNC", replId, 101)).toStartWith("+CONTINUE");
  node.replication.master.tick();
  expect(node.backlog.end).toBe(100);
});
