// Tests the control API of an embedded cluster: fill, failover, addNode, reshard, injected errors and reset. Runs
// under Bun, Deno and Node:
//   node test/support/embed/steered-cluster.mjs
import assert from "node:assert";
import { startCluster } from "../../../dist/index.js";
import { ask } from "./first-reply.mjs";

const cluster = await startCluster();
const events = cluster.events();
assert.equal((await cluster.fill(1000)).length, 1000);
const master = cluster.ownerOf("key:0");
const replica = cluster.replicaOf("key:0");
await cluster.failover(replica);
assert.equal(cluster.ownerOf("key:0"), replica);
const { value: change } = await events.next();
assert([master, replica].includes(change.node ?? change.to));
const added = await cluster.addNode();
await cluster.reshard({ slots: replica.slots, to: added });
assert.equal(cluster.ownerOf("key:0"), added);
added.failOn({ command: "get", error: "TRYAGAIN later", times: 1 });
assert.equal(await ask(added, "GET key:0"), "-TRYAGAIN later\r\n");
assert.equal(await ask(added, "GET key:0"), "$7\r\nvalue:0\r\n");
cluster.drop(0.1);
await added.stop();
await cluster.reset();
assert.equal(cluster.nodes.length, 6);
assert.equal(cluster.ownerOf("key:0"), master);
assert.equal(await ask(master, "DBSIZE"), ":0\r\n");
await cluster.stop();
