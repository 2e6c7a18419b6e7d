// Tests a cluster master that runs a long Lua script. The master must keep sending heartbeats, so that it is
// not marked as failed. A manual failover must wait until the script ends.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import type { Client } from "../support/client.ts";
import { info, type NodeLine, nodesOf, startCluster } from "../support/cluster.ts";
import { eventually } from "../support/eventually.ts";
import type { Server } from "../support/servers.ts";

const scope = fileScope();
const NODE_TIMEOUT_MS = 2000;
/** Increments KEYS[1] until the client named `witness` disconnects, then stores the count in KEYS[2]. */
const SCRIPT = `
local count = 0
while redis.call('client', 'list'):find('name=witness') do
  for i = 1, 1000 do count = redis.call('incr', KEYS[1]) end
end
redis.call('set', KEYS[2], count)
return count`;

let servers: readonly Server[];
let nodes: readonly NodeLine[];
const connect = ({ port }: NodeLine): Promise<Client> =>
  servers.find((server) => server.port === port)!.connect();

beforeAll(async () => {
  ({ servers, nodes } = await startCluster(scope, { ours: 6 }, 1));
  for (const node of nodes) {
    const client = await connect(node);
    await client.ok("CONFIG", "SET", "cluster-node-timeout", NODE_TIMEOUT_MS, "busy-reply-threshold", 50);
    await client.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", 1);
  }
}, 120_000);

/**
 * Runs SCRIPT on `master`, which must own `{key}`, and keeps it running until `meanwhile` finishes.
 * @returns the script's reply
 */
async function whileScriptRuns(master: NodeLine, meanwhile: () => Promise<unknown>): Promise<number> {
  const [runner, prober, witness] = [await connect(master), await connect(master), await connect(master)];
  await witness.ok("CLIENT", "SETNAME", "witness");
  const reply = runner.ask("EVAL", SCRIPT, 2, "{key}count", "{key}last");
  const isBusy = async (): Promise<boolean> => String(await prober.ask("GET", "{key}")).startsWith("-BUSY");
  await eventually(isBusy, 10_000, "the master replies with -BUSY");
  await meanwhile();
  expect(await isBusy()).toBe(true);
  witness.close();
  return Number(await reply);
}

test("a master that runs a long script is not marked as failed, and a manual failover waits for the script", async () => {
  const master = nodes.find(({ slots }) => slots.includes("10923-16383"))!;
  const replica = nodes.find((node) => node.master === master.id)!;
  const other = nodes.find(({ id, flags }) => id !== master.id && flags.includes("master"))!;
  await whileScriptRuns(master, async () => {
    for (const untilMs = Date.now() + 2 * NODE_TIMEOUT_MS; Date.now() < untilMs; await Bun.sleep(50)) {
      const seen = (await nodesOf(other.port)).find(({ id }) => id === master.id)!;
      expect(seen.flags).toContain("master");
      expect(seen.flags).not.toContain("fail");
    }
  });
  const replicaClient = await connect(replica);
  const count = await whileScriptRuns(master, async () => {
    await replicaClient.ok("CLUSTER", "FAILOVER");
    await Bun.sleep(500);
    expect((await info(replica.port, "replication"))["role"]).toBe("slave");
  });
  const isPromoted = async (): Promise<boolean> =>
    (await info(replica.port, "replication"))["role"] === "master";
  await eventually(isPromoted, 10_000, "the replica is promoted");
  expect(count).toBeGreaterThan(0);
  expect(await replicaClient.ask("MGET", "{key}count", "{key}last")).toEqual([String(count), String(count)]);
}, 60_000);
