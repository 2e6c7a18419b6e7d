// Tests network faults in an embedded cluster: delay, partition, failover and healing. Runs under Bun, Deno
// and Node:
//   node test/support/embed/broken-network.mjs
import assert from "node:assert";
import { startCluster } from "../../../dist/index.js";
import { ask } from "./first-reply.mjs";

const cluster = await startCluster();
const master = cluster.ownerOf("key");
const replica = cluster.replicaOf("key");
cluster.delay(master, replica, 200);
const writtenAtMs = performance.now();
assert.equal(await ask(master, "SET key before"), "+OK\r\n");
await cluster.until(async () => (await ask(replica, "DBSIZE")) === ":1\r\n");
assert(performance.now() - writtenAtMs >= 199);
cluster.partition([master]);
await cluster.clock.advance(30_000);
await cluster.until(async () => (await ask(master, "GET key")).startsWith("-CLUSTERDOWN"));
await cluster.until("failed over");
assert.equal(await ask(replica, "SET key after"), "+OK\r\n");
cluster.heal();
await cluster.until("ok");
assert.equal(master.masterPort, replica.port);
assert.equal(await ask(master, "DBSIZE"), ":1\r\n");
await cluster.stop();
