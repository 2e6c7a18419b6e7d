// Tests `handle.rest()` with the unmodified @upstash/redis, on a server, a cluster and a Sentinel set.
import { expect, test } from "bun:test";
import { Redis } from "@upstash/redis";
import type { RestEndpoint, RestOptions } from "../../../src/embed/api.ts";
import { startCluster, startSentinels, startServer } from "../../../src/embed/index.ts";
import { promote } from "../../support/embed/failover.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { forceFailover } from "../../support/replication/sentinels.ts";
import { ROOT } from "../../support/servers.ts";

const connect = (endpoint: RestEndpoint): Redis => new Redis({ ...endpoint, retry: false });
/** A request fails if a fault has broken its connection, or if a stall lets a TLS handshake time out. */
const untilValue = (redis: Redis, key: string, value: unknown): Promise<boolean> =>
  eventually(async () => (await redis.get(key).catch(String)) === value);

const APP = { username: "app", password: "pässword" };
const USERS = { default: "off", app: `on >${APP.password} ~app:* +get +set` };

test("a server's endpoint uses requirepass and TLS, and survives a reset and a restart", async () => {
  await using server = await startServer({ tls: true, config: { requirepass: "sécret" } });
  const [endpoint, again] = await Promise.all([server.rest(), server.rest({ username: "default" })]);
  expect(endpoint.url).toStartWith("http://127.0.0.1:");
  expect(again).toEqual(endpoint);
  const redis = connect(endpoint);
  await untilValue(redis, "key", null);
  await redis.set("key", { list: [1, "é"] });
  expect(await redis.get<unknown>("key")).toEqual({ list: [1, "é"] });

  const reader = connect(await server.rest({ readOnly: true }));
  expect(await eventually(() => reader.exists("key"))).toBe(1);
  expect(await reader.del("key").catch(String)).toContain("NOPERM");

  await server.reset();
  await untilValue(redis, "key", null);
  await redis.set("key", "kept");
  await server.restart({ keepData: true });
  await untilValue(redis, "key", "kept");
  expect(await server.rest()).toEqual(endpoint);

  await server.stop();
  expect(await server.rest().catch(String)).toContain("the server was stopped");
});

test("after a reset, a server's endpoint leaves the cluster that the server had joined", async () => {
  await using cluster = await startCluster({ masters: 1, replicas: 0 });
  await using server = await startServer();
  const { url, token } = await server.rest();
  const redis = connect({ url, token });
  for (const round of ["first", "second"]) {
    await server.command("CLUSTER", "MEET", cluster.host, cluster.ports[0]!);
    await eventually(async () =>
      (await server.command("GET", "key").catch(String))?.toString().includes("MOVED"),
    );
    await eventually(() => redis.set("key", round));
    const stream = await fetch(`${url}/subscribe/news?_token=${token}`);
    const ended = stream.text().catch(() => {});

    await server.reset();
    await eventually(() => redis.set("key", "own"));
    expect([await server.command("GET", "key"), await cluster.command("GET", "key")]).toEqual(["own", round]);
    await ended;
    await Promise.all([server.reset(), cluster.reset()]);
  }
});

test("a server without a default user needs a login, and invalid options are rejected", async () => {
  await using server = await startServer({ users: USERS });
  const failure = (options?: unknown): Promise<unknown> => server.rest(options as RestOptions).catch(String);
  expect(await failure()).toMatch(/cannot log in as 'default'.*pass the username and password/);
  expect(await failure({ username: "app", password: "wrong" })).toContain("WRONGPASS");
  expect(await failure({ ...APP, password: 12_345 })).toBe("Error: password must be a string");
  expect(await failure({ ...APP, readOnly: "yes" })).toContain('readOnly must be a boolean, not "yes"');
  expect(await failure(true)).toContain("the options of rest must be an object");
  expect(await connect(await server.rest(APP)).set("app:1", 1)).toBe("OK");
});

test("over TLS, a token without a login stops working when the default user is disabled", async () => {
  await using server = await startServer({ tls: true });
  const redis = connect(await server.rest());
  await untilValue(redis, "key", null);
  await server.command("ACL", "SETUSER", "default", "off");
  await eventually(async () => String(await redis.get("key").catch(String)).includes("no longer accepts"));
  await server.command("ACL", "SETUSER", "default", "on");
  await untilValue(redis, "key", null);
});

test("a cluster's endpoint keeps a narrow user through a failover, a new master and a reset", async () => {
  const config = { "cluster-node-timeout": 60_000 };
  await using cluster = await startCluster({ masters: 2, tls: true, users: USERS, config });
  const redis = connect(await cluster.rest(APP));
  await untilValue(redis, "app:1", null);
  await redis.set("app:1", "value");
  expect(await redis.get("other").catch(String)).toContain("NOPERM");

  await promote(cluster, cluster.replicaOf("app:1")!);
  await untilValue(redis, "app:1", "value");
  const added = await cluster.addNode();
  const slot = Number(await added.command("CLUSTER", "KEYSLOT", "app:1"));
  await cluster.reshard({ slots: [{ start: slot, end: slot }], to: added });
  await untilValue(redis, "app:1", "value");
  await cluster.reset();
  await untilValue(redis, "app:1", null);
});

test("a Sentinel set's endpoint follows the master of mymaster", async () => {
  const options = { masters: 2, sentinels: 1, downAfterMs: 60_000, config: { requirepass: "secret" } };
  await using set = await startSentinels({ ...options, tls: true });
  const redis = connect(await set.rest());
  const master = set.masters[0]!;
  await untilValue(redis, "key", null);
  await redis.set("key", "before");
  expect(await master.command("GET", "key")).toBe("before");

  await forceFailover(set.sentinels[0]!, master.replicaPorts[0]!);
  await master.kill();
  await eventually(() => redis.set("key", "after").catch(() => false));
  expect(await master.replicas[0]!.command("GET", "key")).toBe("after");
});

test("the process exits after stop(), although a subscription is open", async () => {
  const program = `
    const server = await (await import("./src/embed/index.ts")).startServer();
    const { url, token } = await server.rest();
    const stream = await fetch(url + "/subscribe/news?_token=" + token);
    const ended = stream.text().catch(() => {});
    await server.stop();
    await ended;
    console.log(stream.status);`;
  expect(await run([process.execPath, "-e", program], { cwd: ROOT })).toMatchObject({
    code: 0,
    stdout: "200\n",
  });
});
