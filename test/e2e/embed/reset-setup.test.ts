// Tests what `reset()` keeps: cached scripts always, and a test file's setup with `keepSetup`.
import { afterEach, describe, expect, test } from "bun:test";
import { type ClusterMember, startCluster } from "../../../src/embed/index.ts";
import { fileScope, Scope } from "../../support/cleanup.ts";
import { ask, Client, must } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { Queues } from "../../support/libraries/queues.ts";

const scope = fileScope();
const LIBRARY =
  "#!lua name=l\nredis.register_function{function_name='f', callback=function() return 7 end, flags={'no-writes'}}";
const KEEP = { keepSetup: true };

const cluster = await startCluster({ masters: 1 });
scope.defer(cluster.stop);
const [master, replica] = cluster.nodes as [ClusterMember, ClusterMember];
afterEach(cluster.reset);

async function connect(): Promise<Client> {
  const client = await Client.open(master.port);
  scope.defer(() => client.close());
  return client;
}

const nextReply = async (client: Client): Promise<string> => (await client.read()).raw.toString();

test("a BullMQ flow can be added before and after a reset", async () => {
  const own = new Scope();
  const queues = new Queues(own, { ports: cluster.ports, isCluster: true });
  own.defer(() => queues.close());
  try {
    const flows = queues.flows();
    for (const jobId of ["before", "after"]) {
      const children = [{ name: "child", queueName: "steps" }];
      await flows.add({ name: "parent", queueName: "jobs", opts: { jobId }, children });
      expect(await ask(master, "ZRANGE", "{bull}:jobs:waiting-children", "0", "-1")).toEqual([jobId]);
      await cluster.reset();
    }
  } finally {
    await own.close();
  }
});

describe.each<[string, () => unknown]>([
  ["in place", () => {}],
  ["after a kill", master.kill],
  ["after a failover", () => cluster.failover(replica)],
])("a reset %s", (title, change) => {
  test("keeps cached scripts", async () => {
    const [sha] = await Promise.all(
      cluster.nodes.map((node) => ask(node, "SCRIPT", "LOAD", `return '${title}'`)),
    );
    await change();
    await cluster.reset();
    for (const node of cluster.nodes) expect(await ask(node, "EVALSHA", String(sha), "0")).toBe(title);
  });

  test("with keepSetup keeps functions and deletes keys", async () => {
    await must(master, "FUNCTION", "LOAD", LIBRARY);
    await cluster.fill(3);
    await change();
    await cluster.reset(KEEP);
    expect(master.role).toBe("master");
    for (const node of cluster.nodes)
      expect([await ask(node, "FCALL_RO", "f", "0"), await ask(node, "DBSIZE")]).toEqual([7, 0]);
    await cluster.reset();
    for (const node of cluster.nodes) expect(await ask(node, "FUNCTION", "LIST")).toEqual([]);
  });
});

test("keepSetup keeps settings, users, statistics and subscribers, and undoes faults", async () => {
  const [client, subscriber] = [await connect(), await connect()];
  await client.ok("CONFIG", "SET", "notify-keyspace-events", "E$");
  await client.ok("ACL", "SETUSER", "app");
  await subscriber.must("SUBSCRIBE", "__keyevent@0__:set");
  for (const node of [replica, master]) {
    await cluster.failover(node);
    await cluster.until("ok");
  }
  master.failOn({ command: "set", error: "ERR injected" });
  replica.pause();
  await cluster.reset(KEEP);
  await client.ok("SET", "greeting", "hello");
  expect(await nextReply(subscriber)).toContain("greeting");
  expect(await client.ask("ACL", "USERS")).toContain("app");
  expect(await info(master.port, "commandstats")).toHaveProperty("cmdstat_subscribe");
});

test("with keepSetup, blocked, watching and tracking clients see the same as after FLUSHALL", async () => {
  const [worker, reader, watcher] = [await connect(), await connect(), await connect()];
  await watcher.ok("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM");
  await watcher.must("HELLO", 3);
  await watcher.ok("CLIENT", "TRACKING", "ON");
  await watcher.ok("WATCH", "stream");
  await watcher.ok("MULTI");
  worker.write("BLPOP jobs 0\r\n");
  reader.write("XREADGROUP GROUP group ann BLOCK 0 STREAMS stream >\r\n");
  await eventually(async () => (await info(master.port, "clients"))["blocked_clients"] === "2");
  await cluster.reset(KEEP);
  expect(await nextReply(reader)).toStartWith("-NOGROUP");
  expect(await nextReply(watcher)).toContain("invalidate");
  expect(await watcher.ask("EXEC")).toBeNull();
  await must(master, "RPUSH", "jobs", "first");
  expect(await nextReply(worker)).toContain("first");
});

test("keepSetup keeps functions if FLUSHALL is renamed", async () => {
  await using own = await startCluster({ masters: 1, config: { "rename-command": ["FLUSHALL", ""] } });
  await must(own.nodes[0]!, "FUNCTION", "LOAD", LIBRARY);
  await own.fill(3);
  await own.until("ok");
  await own.reset(KEEP);
  for (const node of own.nodes)
    expect([await ask(node, "FCALL_RO", "f", "0"), await ask(node, "DBSIZE")]).toEqual([7, 0]);
});
