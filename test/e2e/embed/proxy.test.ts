// Tests `cluster.proxy()` with a client that has no cluster support.
import { afterEach, expect, test } from "bun:test";
import { Redis, type RedisOptions } from "ioredis";
import { startCluster } from "../../../src/embed/index.ts";
import { eventually } from "../../support/eventually.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

const clients: Redis[] = [];
afterEach(() => clients.splice(0).forEach((client) => client.disconnect()));

function connect(url: string, options: Pick<RedisOptions, "username" | "password" | "tls"> = {}): Redis {
  const client = new Redis(url, { retryStrategy: () => null, enableReadyCheck: false, ...options });
  clients.push(client.on("error", () => {}));
  return client;
}

test("the address outlasts an added node, a reset and a restart", async () => {
  await using cluster = await startCluster({ masters: 2, replicas: 0 });
  const [endpoint, again] = await Promise.all([cluster.proxy(), cluster.proxy()]);
  expect(again).toEqual({ url: `redis://127.0.0.1:${endpoint.port}`, port: endpoint.port });
  const [redis, subscriber] = [connect(endpoint.url), connect(endpoint.url)];
  await redis.mset("a", 1, "b", 2);
  await subscriber.subscribe("news");
  await cluster.reshard({ slots: [{ start: 3300, end: 3300 }], to: await cluster.addNode() });
  expect(await redis.mget("a", "b")).toEqual(["1", "2"]);
  expect(await redis.dbsize()).toBe(2);

  await cluster.reset();
  await eventually(() => subscriber.status === "end");
  expect(await eventually(() => redis.mget("a", "b"))).toEqual([null, null]);
  await redis.set("b", "kept");
  await cluster.ownerOf("b").restart({ keepData: true });
  expect(await eventually(() => redis.get("b"))).toBe("kept");

  await cluster.stop();
  await eventually(() => redis.status === "end");
  expect(await cluster.proxy().catch(String)).toContain("the cluster was stopped");
});

test("the proxy has the certificates and the current users of the nodes", async () => {
  const users = { default: "off", app: "on >pässword ~app:* +@all" };
  await using cluster = await startCluster({ masters: 2, replicas: 0, tls: true, users });
  const { url } = await cluster.proxy();
  expect(url).toStartWith("rediss://");
  const redis = connect(url, { tls: cluster.tls, username: "app", password: "pässword" });
  expect(await eventually(() => redis.set("app:1", 1))).toBe("OK");
  expect(await redis.get("other").catch(String)).toContain("NOPERM");
  expect(await connect(url, { tls: cluster.tls }).get("app:1").catch(String)).toContain("NOAUTH");

  await cluster.command("ACL", "SETUSER", "late", "on", ">secret", "~*", "+@all");
  expect(await redis.auth("late", "secret")).toBe("OK");
  await cluster.reset();
  await eventually(() => redis.status === "end");
});

test("a new password applies before the proxy has logged in with it", async () => {
  await using cluster = await startCluster({ masters: 2, replicas: 0, config: { requirepass: "old" } });
  const { url } = await cluster.proxy();
  // Without CLUSTER, the proxy cannot locate the shards again.
  await cluster.command("ACL", "SETUSER", "default", "-cluster");
  await cluster.command("CONFIG", "SET", "requirepass", "new");
  expect(await connect(url, { password: "old" }).ping().catch(String)).toContain("WRONGPASS");
  expect(await connect(url, { password: "new" }).ping()).toBe("PONG");
});

test.each([
  ["after stop()", {}, "await cluster.stop();"],
  ["without stop() if the cluster is intercepted", { intercept: "redis://cache.test:7000" }, ""],
])("the proxy follows requirepass, and the process exits %s", async (_, options, end) => {
  const program = `
    import { Redis } from "ioredis";
    import { startCluster } from "./src/embed/index.ts";
    import { eventually } from "./test/support/eventually.ts";
    const cluster = await startCluster({ replicas: 0, config: { requirepass: "old" }, ...${JSON.stringify(options)} });
    const redis = new Redis((await cluster.proxy()).url, { password: "old" });
    await redis.mset("a", 1, "b", 2);
    await cluster.command("CONFIG", "SET", "requirepass", "new");
    await eventually(() => redis.auth("new"));
    console.log(String(await eventually(() => redis.mget("a", "b"))));
    redis.disconnect();
    ${end}`;
  const result = await run([process.execPath, "-e", program], { cwd: ROOT });
  expect(result).toMatchObject({ output: "1,2\n", code: 0 });
});

test("a client of a pinned database leaves nothing that keeps an intercepted process alive", async () => {
  const program = `
    import { Redis } from "ioredis";
    import { startCluster } from "./src/embed/index.ts";
    const config = { "cluster-pinned-databases": "yes" };
    const cluster = await startCluster({ replicas: 0, config, intercept: "redis://cache.test:7000" });
    const redis = new Redis((await cluster.proxy()).url, { db: 1 });
    console.log(await redis.incr("n"));
    redis.disconnect();`;
  const result = await run([process.execPath, "-e", program], { cwd: ROOT });
  expect(result).toMatchObject({ output: "1\n", code: 0 });
});

test("stop() leaves none of the proxy's timers pending", async () => {
  const program = `
    import { Redis } from "ioredis";
    import { startCluster } from "./src/embed/index.ts";
    import { replaceTime } from "./src/io/time/real-time.ts";
    const pending = new Set();
    const { startTimeout } = replaceTime({
      startTimeout(run, delayMs) {
        const timeout = startTimeout(() => (pending.delete(timeout), run()), delayMs);
        pending.add(timeout);
        const forget = (method) => () => (pending.delete(timeout), timeout[method]());
        return { cancel: forget("cancel"), unref: forget("unref") };
      },
    });
    const cluster = await startCluster({ masters: 2, replicas: 0 });
    const redis = new Redis((await cluster.proxy()).url);
    await redis.mset("a", 1, "b", 2);
    redis.disconnect();
    await cluster.stop();
    console.log(pending.size);
    const other = await startCluster({ masters: 2, replicas: 0 });
    await other.proxy();
    // The proxy logs in again, and cannot locate the shards.
    await other.command("ACL", "SETUSER", "default", "-cluster");
    await other.command("CONFIG", "SET", "requirepass", "new");
    await other.stop();
    await Bun.sleep(200);
    console.log(pending.size);`;
  const result = await run([process.execPath, "-e", program], { cwd: ROOT });
  expect(result).toMatchObject({ output: "0\n0\n", code: 0 });
});
