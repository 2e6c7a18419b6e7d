// Tests which replicas count for min-replicas-to-write.
import { afterEach, expect, test } from "bun:test";
import { resumeSteadyClock, stopSteadyClock } from "../../../support/steady-clock.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
afterEach(resumeSteadyClock);

/** Returns a master that requires one replica and has one. */
function withReplica() {
  const node = bareNode(scope);
  const [client, replica] = [new Peer(node), new Peer(node)];
  const { history } = node.replication.state;
  node.backlog.window = 1024;
  expect(replica.ask("PSYNC", history.replId, String(node.backlog.end + 1))).toStartWith("+CONTINUE");
  expect(client.ask("CONFIG", "SET", "min-replicas-to-write", "1")).toStartWith("+OK");
  return { client, replica };
}

test("writes are rejected as soon as the last replica disconnects", () => {
  const { client, replica } = withReplica();
  expect(client.ask("SET", "k", "v")).toStartWith("+OK");
  replica.close();
  expect(client.ask("SET", "k", "v")).toStartWith("-NOREPLICAS");
});

test.each([
  [2999, 1],
  [3000, 0],
])("with min-replicas-max-lag 2, a lag of %d ms leaves %d good replicas", (lagMs, count) => {
  stopSteadyClock();
  const { client } = withReplica();
  expect(client.ask("CONFIG", "SET", "min-replicas-max-lag", "2")).toStartWith("+OK");
  stopSteadyClock(lagMs);
  expect(client.ask("INFO", "replication")).toContain(`min_slaves_good_slaves:${count}\r\n`);
});
