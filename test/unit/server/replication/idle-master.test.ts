// Tests that an idle master, which runs its cron less often, still pings its replicas. Otherwise the replicas
// would time out and close the link.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const LIMIT_MS = 20_000;

test(
  "an idle master keeps sending PINGs to its replica",
  async () => {
    const node = bareNode(scope, { "repl-ping-replica-period": "1" });
    const { cron } = node.layers.writes;
    const { replication, backlog } = node;
    const replica = new Peer(node);
    backlog.window = 1024;
    expect(replica.ask("PSYNC", replication.state.history.replId, String(backlog.end + 1))).toStartWith(
      "+CONTINUE",
    );
    for (const nowMs of [1_000_000, 1_010_000, 1_020_000]) cron.tick(nowMs);
    expect(cron.isIdle).toBe(true);
    replication.start();
    await eventually(() => replica.peek().includes("PING"), "the replica is sent a PING");
  },
  2 * LIMIT_MS,
);
