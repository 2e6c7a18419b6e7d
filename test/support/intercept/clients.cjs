// Tests of an application that uses Redis at its usual addresses and closes none of its idle clients. Each runner's
// test file calls this function.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { Queue, Worker } = require("bullmq");
const { Cluster, Redis } = require("ioredis");
const { createClient, createCluster } = require("redis");
const Valkey = require("iovalkey");

module.exports = ({ test, afterEach }, { server }, { startCluster }) => {
  const url = process.env.REDIS_URL;
  afterEach(server.reset);

  test("ioredis, iovalkey and node-redis share one server", async () => {
    // The first connection starts the server, which must not count against the timeout.
    const clients = [await createClient({ socket: { connectTimeout: 1 } }).connect()];
    clients.push(await createClient({ url }).connect());
    clients.push(new Redis(), new Redis(url), new Valkey({ host: "::1" }), new Valkey(url));
    for (const [i, client] of clients.entries()) assert.equal(await client.incr("visits"), i + 1);
    assert.deepEqual(await server.command("MGET", "visits"), ["6"]);
  });

  test("the data is reset, and the clock advances", async () => {
    const redis = new Redis();
    assert.equal(await redis.set("visits", 1, "PX", 3_600_000, "NX"), "OK");
    await server.clock.advance(3_600_001);
    assert.equal(await redis.get("visits"), null);
    await server.clock.reset();
  });

  test("BullMQ runs a job", async () => {
    const connection = new Redis(url, { maxRetriesPerRequest: null });
    const queue = new Queue("mails", { connection });
    const worker = new Worker("mails", async ({ data }) => `sent to ${data}`, { connection });
    const [[job]] = await Promise.all([once(worker, "completed"), queue.add("welcome", "ann")]);
    await Promise.all([worker.close(), queue.close()]);
    assert.equal(job.returnvalue, "sent to ann");
  });

  test("a cluster of six nodes fails over", async () => {
    const intercept = "redis://cluster.invalid:7000";
    const cluster = await startCluster({ intercept });
    const clients = [Cluster, Valkey.Cluster].map(
      (Client) => new Client([intercept], cluster.ioredisOptions),
    );
    for (const client of clients) await client.on("error", () => {}).incr("key");
    await cluster.until("ok");
    await cluster.ownerOf("key").kill();
    await cluster.clock.advance(20_000); // a short node timeout could also expire while the process stalls
    await cluster.until("failed over");
    await cluster.until("ok");
    for (const client of clients) assert.equal(await client.get("key"), "2");
    const other = await createCluster(cluster.nodeRedisOptions)
      .on("error", () => {})
      .connect();
    assert.equal(await other.get("key"), "2");
    other.destroy();
    for (const client of clients) client.disconnect();
    await cluster.stop();
  });
};
