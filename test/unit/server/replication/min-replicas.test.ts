// Tests that min-replicas-to-write rejects writes as soon as a replica disconnects, without waiting for the
// next cron tick.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

test("writes are rejected as soon as the last replica disconnects", () => {
  const node = bareNode(scope);
  const [client, replica] = [new Peer(node), new Peer(node)];
  const { history } = node.replication.state;
  node.backlog.window = 1024;
  expect(replica.ask("PSYNC", history.replId, String(node.backlog.end + 1))).toStartWith("+CONTINUE");
  expect(client.ask("CONFIG", "SET", "min-replicas-to-write", "1")).toStartWith("+OK");
  expect(client.ask("SET", "k", "v")).toStartWith("+OK");
  replica.close();
  expect(client.ask("SET", "k", "v")).toStartWith("-NOREPLICAS");
});
