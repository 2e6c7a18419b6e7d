// Connects the clients that resolve a host name themselves. They are loaded before the interception begins.
import assert from "node:assert/strict";
import dns from "node:dns";
import { lookup } from "node:dns/promises";
import { Cluster } from "ioredis";
import { createClient } from "redis";
import { startCluster, startServer } from "slotmesh";

const server = await startServer({ intercept: "redis://cache.invalid:6379" });
const client = await createClient({ url: "redis://cache.invalid:6379" }).connect();
assert.equal(await client.ping(), "PONG");
client.destroy();

const cluster = await startCluster({ intercept: "redis://cluster.invalid:6379", masters: 1, replicas: 0 });
// Under Deno, only a `lookup` that is read after the interception has begun is intercepted.
const options = globalThis.Deno ? { dnsLookup: dns.lookup } : {};
const clusterClient = new Cluster([{ host: "cluster.invalid", port: 6379 }], options);
assert.equal(await clusterClient.set("key", "value"), "OK");
clusterClient.disconnect();

assert.equal((await lookup("localhost", 4)).address, "127.0.0.1");
await Promise.all([server.stop(), cluster.stop()]);
console.log("done");
