// Runs scripts with node-redis and `useReplicas`, which keeps a READONLY connection to a replica that is promoted.
import { expect, test } from "bun:test";
import { createCluster } from "redis";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info, startCluster, untilAgreed, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";

const scope = fileScope();
/** These keys are in slot 3300, which the first master owns. */
const [KEY, OTHER_KEY] = ["{b}counter", "{b}other"];
const INCREMENT = "return redis.call('incr', KEYS[1])";

test("node-redis follows a planned failover and its failback with a script that writes", async () => {
  const { servers, nodes } = await startCluster(scope, { ours: 6 }, 1);
  const ports = servers.map(({ port }) => port);
  const master = nodes.find(({ slots }) => slots[0]?.startsWith("0-"))!;
  const replica = nodes.find((node) => node.master === master.id)!;
  const promote = async (port: number, formerPort: number): Promise<void> => {
    const node = await Client.open(port);
    scope.defer(() => node.close());
    expect(await node.ask("CLUSTER", "FAILOVER")).toBe("OK");
    await eventually(async () => (await info(formerPort, "replication"))["role"] === "slave");
    await untilAgreed(ports);
    await untilReplicating([formerPort]);
  };
  const cluster = createCluster({
    rootNodes: [{ url: `redis://127.0.0.1:${master.port}` }],
    useReplicas: true,
  });
  cluster.on("error", () => {});
  scope.defer(() => cluster.destroy());
  await cluster.connect();

  const alone = (): Promise<unknown> => cluster.eval(INCREMENT, { keys: [KEY] });
  const inTransaction = async (): Promise<unknown> => {
    const transaction = cluster.multi().get(OTHER_KEY);
    return (await transaction.eval(INCREMENT, { keys: [KEY] }).exec())[1];
  };
  let count = 0;
  for (const increment of [alone, inTransaction]) {
    await promote(replica.port, master.port);
    expect(await increment()).toBe(++count);
    await promote(master.port, replica.port);
    expect(await increment()).toBe(++count);
  }

  for (let i = 0; i < 2; i++)
    expect(await cluster.evalRo("return redis.call('get', KEYS[1])", { keys: [KEY] })).toBe("4");
  expect((await info(replica.port, "commandstats"))["cmdstat_eval_ro"]).toStartWith("calls=1,");
});
