// Tests the wait for a crashed master's failover.
import { expect, test } from "bun:test";
import { untilTakenOver } from "../../../src/local-cluster/restart-policy.ts";
import { fileScope } from "../../support/cleanup.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";

const scope = fileScope();

test("a node that accepts connections but never replies does not block the wait", async () => {
  const view = "b 127.0.0.1:2@10002 myself,master - 0 0 1 connected 0-16383\n";
  const nodes = ["", `$${view.length}\r\n${view}\r\n`].map((reply) =>
    startScriptedServer(scope, () => reply),
  );
  expect(await untilTakenOver(1, () => nodes, 10_000)).toBe(true);
  expect(nodes[0]!.received).toContain("NODES");
}, 15_000);
