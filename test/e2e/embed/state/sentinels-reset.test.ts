// Tests `reset()` on a Sentinel set.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { type NodeHandle, type EmbeddedSentinels, startSentinels } from "../../../../src/embed/index.ts";
import { ask, Client, must } from "../../../support/client.ts";
import { info } from "../../../support/cluster.ts";
import { eventually } from "../../../support/eventually.ts";
import { forceFailover } from "../../../support/replication/sentinels.ts";

let set: EmbeddedSentinels;
let master: NodeHandle;
let replica: NodeHandle;
let sentinel: NodeHandle;
let fresh: unknown;

beforeAll(async () => {
  set = await startSentinels({ downAfterMs: 600_000 });
  [master, replica, sentinel] = [set.masters[0]!, set.masters[0]!.replicas[0]!, set.sentinels[0]!];
  fresh = await describeSet();
});
afterAll(() => set.stop());

async function describeSentinel(node: NodeHandle): Promise<unknown> {
  const masters = (await ask(node, "SENTINEL", "MASTERS")) as string[][];
  const names = ["name", "port", "quorum", "config-epoch", "num-slaves", "num-other-sentinels"];
  return masters.map((fields) => names.map((name) => fields[fields.indexOf(name) + 1]));
}

async function describeServer(node: NodeHandle): Promise<unknown> {
  const { role, master_link_status } = await info(node.port, "replication");
  return [role, master_link_status, await ask(node, "DBSIZE"), await ask(node, "CONFIG", "GET", "*")];
}

const describeSet = (): Promise<unknown> =>
  Promise.all([...set.sentinels.map(describeSentinel), ...[master, replica].map(describeServer)]);

async function expectFreshAfterReset(): Promise<void> {
  await set.reset();
  expect(await describeSet()).toEqual(fresh);
}

test("data, settings and pauses are undone in place", async () => {
  const client = await Client.open(master.port);
  await client.must("SET", "key", "value");
  await client.must("CONFIG", "SET", "maxmemory", "1gb");
  replica.pause();
  sentinel.pause();
  await expectFreshAfterReset();
  expect(await client.ask("PING")).toBe("PONG");
  client.close();
});

test("a sentinel that was paused for long leaves TILT mode", async () => {
  const tilt = async (): Promise<unknown> => (await info(sentinel.port, "sentinel"))["sentinel_tilt"];
  try {
    sentinel.pause();
    await set.clock.advance(3000);
    sentinel.resume();
    await eventually(async () => (await tilt()) === "1");
    await set.reset();
    // A stall of the whole process may have started TILT mode again.
    await eventually(async () => (await tilt()) === "0" || (await set.reset()), 20_000);
  } finally {
    await set.clock.reset();
  }
});

test("a failover is undone", async () => {
  await must(master, "SET", "key", "value");
  await forceFailover(sentinel, replica.port);
  await expectFreshAfterReset();
});

test("killed nodes and sentinels start again", async () => {
  await Promise.all([master.kill(), sentinel.kill()]);
  await expectFreshAfterReset();
});

test.each([
  [["SET", "mymaster", "quorum", "1"]],
  [["REMOVE", "mymaster"]],
  [["CONFIG", "SET", "resolve-hostnames", "yes"]],
])("SENTINEL %j is undone", async (request) => {
  await must(sentinel, "SENTINEL", ...request);
  await expectFreshAfterReset();
});

test("SENTINEL MONITOR is undone", async () => {
  await must(sentinel, "SENTINEL", "MONITOR", "other", replica.host, String(replica.port), "2");
  await expectFreshAfterReset();
});

test("reset rejects after stop", async () => {
  await set.stop();
  await expect(set.reset()).rejects.toThrow("the Sentinel set was stopped");
});
