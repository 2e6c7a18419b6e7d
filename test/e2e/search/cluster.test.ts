// Search in real clusters: over TLS with a narrow user, through the proxy and the HTTP API, and with a Redis master.
import { expect, test } from "bun:test";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client, must } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { startInProcessProxy } from "../../support/proxy/proxy.ts";
import { plain } from "../../support/resp.ts";
import { loopback, startRest } from "../../support/rest-client.ts";
import { keysOf } from "../../support/search/bare-node.ts";
import { startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
const config = { "cluster-node-timeout": 60_000 };
const CREATE = ["FT.CREATE", "i", "SCHEMA", "n", "NUMERIC"];
const SEARCH = ["FT.SEARCH", "i", "*", "NOCONTENT"];
/** These keys are on all three masters. */
const KEYS = ["app:1", "app:2", "app:3", "app:4", "other"];
const WRITES = KEYS.map((key, n) => ["HSET", key, "n", n]);

test("a replica searches over TLS as the calling user, although the nodes' user may not search", async () => {
  await using cluster = await startCluster({
    replicas: 1,
    tls: true,
    users: {
      default: "off",
      node: "on >internal ~* +ping +psync +replconf +cluster",
      app: "on >secret ~app:* +@all -@admin",
    },
    config: { ...config, masteruser: "node", masterauth: "internal" },
  });
  for (const write of WRITES) await cluster.command(...(write as [string]));
  const { port } = cluster.nodes.find(({ role }) => role === "replica")!;
  const app = await Client.open(port, { tls: cluster.tls, username: "app", password: "secret" });
  scope.defer(() => app.close());
  await app.must(...CREATE);
  expect(keysOf(await app.must(...SEARCH))).toEqual(KEYS.slice(0, 4));
  expect(await cluster.command("FT.SEARCH", "i", "*", "LIMIT", 0, 0)).toEqual([KEYS.length]);
  await app.must("FT.DROPINDEX", "i", "DD");
  expect(await cluster.command("KEYS", "*")).toEqual(["other"]);
});

test("the proxy and the HTTP API return the answer of a whole cluster, which includes earlier writes", async () => {
  await using cluster = await startCluster({ replicas: 0, config });
  const users = {
    default: "on nopass ~* &* +@all",
    app: "on >secret ~app:* +@all",
    reader: "on >secret %R~* +@read",
  };
  const proxy = await startInProcessProxy(scope, { cluster: [`127.0.0.1:${cluster.ports[0]}`], users });
  const client = await proxy.connect();
  await eventually(async () => (await client.ask("EXISTS", "other")) === 0);
  const replies = await client.mustAll([CREATE, ...WRITES, SEARCH, ["FT._LIST"]]);
  expect(replies.slice(-2).map(({ value }) => plain(value))).toEqual([[KEYS.length, ...KEYS], ["i"]]);

  await client.must("FT.ALTER", "i", "SCHEMA", "ADD", "g", "TAG", "INDEXMISSING");
  expect(keysOf(await client.must("FT.SEARCH", "i", "ismissing(@g)", "NOCONTENT", "DIALECT", 2))).toEqual(
    KEYS,
  );

  const connectAs = (username: string): Promise<Client> => proxy.connect({ username, password: "secret" });
  expect(await (await connectAs("app")).ask(...SEARCH)).toStartWith("-NOPERM the proxy cannot limit");
  expect(keysOf(await (await connectAs("reader")).must(...SEARCH))).toEqual(KEYS);

  const rest = await startRest(scope, loopback(...cluster.ports));
  const reader = await rest.as({ readOnly: true });
  expect(await reader.must(...SEARCH)).toEqual([KEYS.length, ...KEYS]);
  expect(await reader.errorOf("FT.DROPINDEX", "i")).toContain("NOPERM");
  expect(await rest.must("FT.DROPINDEX", "i", "DD")).toBe("OK");
  expect(await rest.must("DBSIZE")).toBe(0);
});

test("the proxy searches a single shard, and refuses to search independent shards", async () => {
  await using server = await startServer();
  const line = (name: string): string => `127.0.0.1:${server.port}:1 ${name}`;
  const single = await (await startInProcessProxy(scope, { servers: [line("a")] })).connect();
  const replies = await single.mustAll([CREATE, ...WRITES, ["MULTI"], SEARCH, ["EXEC"]]);
  expect(plain(replies.at(-1)!.value)).toEqual([[KEYS.length, ...KEYS]]);
  const sharded = await (await startInProcessProxy(scope, { servers: [line("a"), line("b")] })).connect();
  expect(await sharded.ask(...SEARCH)).toContain("only for a cluster or a single shard");
});

test("an error names a Redis master once it has a slot", async () => {
  await using cluster = await startCluster({ replicas: 0, config });
  const redis = await startRedis7(scope, { "cluster-enabled": "yes", ...config });
  const id = String(await must(redis, "CLUSTER", "MYID"));
  const client = await Client.open(cluster.ports[0]!);
  scope.defer(() => client.close());
  await client.must("CLUSTER", "MEET", "127.0.0.1", redis.port);
  await eventually(async () => (await client.text("CLUSTER", "NODES")).includes(id));
  await client.must(...CREATE);
  expect(await client.must(...SEARCH)).toEqual([0]);
  await client.must("CLUSTER", "SETSLOT", 0, "NODE", id);
  for (const request of [SEARCH, ["FT.DROPINDEX", "i"]])
    expect(await client.ask(...request)).toContain(`at 127.0.0.1:${redis.port} does not support search`);
});
