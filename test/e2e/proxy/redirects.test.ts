// Tests which redirects the proxy follows: those of a cluster, also to a new node, but not those of a script.
import { beforeAll, expect, spyOn, test } from "bun:test";
import { type EmbeddedCluster, startCluster } from "../../../src/embed/index.ts";
import { RETRIED_ERROR } from "../../../src/resp/bound-connection.ts";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { startScriptedServer } from "../../support/connections/scripted-server.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";

const scope = fileScope();
const SCRIPT = "redis.call('INCR', KEYS[1]) return redis.error_reply(ARGV[1])";

let cluster: EmbeddedCluster;
beforeAll(async () => {
  cluster = await startCluster({
    masters: 1,
    replicas: 0,
    config: { "cluster-node-timeout": 120_000 },
    users: { narrow: "on >secret ~* +@all -cluster +cluster|slots -multi" },
  });
  scope.defer(() => cluster.stop());
});

async function connect(): Promise<Client> {
  const proxy = await startInProcessProxy(scope, {
    cluster: [`127.0.0.1:${cluster.ports[0]}`],
    redis_user: "narrow",
    redis_auth: "secret",
  });
  const client = await proxy.connect();
  await client.must("AUTH", "secret");
  return client;
}

test("a script cannot direct the proxy to an address outside the cluster", async () => {
  // The node leaves a script's errors unmarked, as Redis does.
  using _ = spyOn(RETRIED_ERROR, "test").mockReturnValue(false);
  const client = await connect();
  const outsider = startScriptedServer(scope, () => "+OK\r\n");
  const sha = await client.text("SCRIPT", "LOAD", SCRIPT);
  const body = "function(_, args) return redis.error_reply(args[1]) end";
  await cluster.command("FUNCTION", "LOAD", `#!lua name=lib\nredis.register_function('f', ${body})`);
  const [moved, ask] = [`MOVED 1 127.0.0.1:${outsider.port}`, `ASK 1 :${outsider.port}`];
  for (const request of [
    ["EVAL", SCRIPT, 1, "n", moved],
    ["evalsha", sha, 1, "n", ask],
    ["EVAL_RO", "return redis.error_reply(ARGV[1])", 0, moved],
    ["FCALL", "f", 0, ask],
  ])
    expect(await client.ask(...request)).toEndWith("but the cluster has not");
  // Servers do not check the byte after a CR.
  const words = ["EVAL", "return redis.error_reply(ARGV[1])", "0", moved];
  client.write(`*4\r ${words.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}`);
  await client.read();
  // The shard refuses MULTI, so the script runs and its error takes the place of QUEUED.
  await client.mustAll([["MULTI"], ["EVAL", SCRIPT, 1, "n", moved]]);
  expect(await client.ask("EXEC")).toBe("-ERR EXEC without MULTI");
  expect(await client.must("GET", "n")).toBe("3");
  expect(outsider.acceptedCount).toBe(0);
});

test("a script follows its slot to a node that has just joined, and keeps its place in a pipeline", async () => {
  const client = await connect();
  const [source, target] = [cluster.ownerOf("list"), await cluster.addNode()];
  const slot = Number(await source.command("CLUSTER", "KEYSLOT", "list"));
  await target.command("CLUSTER", "SETSLOT", slot, "IMPORTING", source.id);
  await source.command("CLUSTER", "SETSLOT", slot, "MIGRATING", target.id);
  await client.mustAll([
    ["EVAL", "return redis.call('RPUSH', KEYS[1], 'first')", 1, "list"],
    ["RPUSH", "list", "second"],
  ]);
  expect(await client.must("LRANGE", "list", 0, -1)).toEqual(["first", "second"]);
  await client.must("DEL", "list");
  const other = await connect();
  expect(await other.must("EVAL", "return redis.call('INCR', KEYS[1])", 1, "list")).toBe(1);
  expect(await target.command("DBSIZE")).toBe(1);
});
