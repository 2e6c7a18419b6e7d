// Tests that the library's handles (server, cluster, node and sentinel objects) behave as plain data, and that
// their methods work when destructured. Runs under Bun, Deno and Node:
//   node test/support/embed/handles.mjs
import assert from "node:assert/strict";
import { inspect } from "node:util";
import { startCluster, startSentinels, startServer } from "../../../dist/index.js";
import { ask } from "./first-reply.mjs";

const asJson = (value) => JSON.parse(JSON.stringify(value));

function assertShows(handle, state) {
  assert.deepEqual(asJson(handle), asJson(state));
  assert.equal(inspect(handle), inspect(state));
  for (const name of Object.keys(state))
    assert.deepEqual(asJson([{ ...handle }[name]]), asJson([state[name]]));
}

async function useDetached(node) {
  const { failOn, kill, pause, restart, resume, slowOn, stop } = node;
  failOn({ command: "ping", error: "TRYAGAIN later", times: 1 });
  assert.equal(await ask(node, "PING"), "-TRYAGAIN later\r\n");
  slowOn({ command: "ping", ms: 1, times: 1 });
  pause();
  resume();
  await kill();
  await restart();
  assert.equal(await ask(node, "PING"), "+PONG\r\n");
  await stop();
  await assert.rejects(ask(node, "PING"));
}

const host = "127.0.0.1";

const urlOf = ({ port }) => `redis://${host}:${port}`;

const server = await startServer();
assertShows(server, { host, port: server.port, url: urlOf(server), dir: server.dir, ports: [server.port] });
const { advance } = server.clock;
await advance(1);
await useDetached({ ...server });

const cluster = await startCluster({ masters: 1 });
const [master, replica] = cluster.nodes;
const stateOf = ({ id, port, dir }, masterPort) => ({
  id,
  host,
  port,
  url: urlOf({ port }),
  dir,
  role: masterPort === undefined ? "master" : "replica",
  masterPort,
  slots: masterPort === undefined ? [{ start: 0, end: 16_383 }] : [],
});
const nodes = [stateOf(master), stateOf(replica, master.port)];
assertShows(cluster, { host, ports: [master.port, replica.port], urls: nodes.map(urlOf), nodes });
assertShows(replica, nodes[1]);
assert.deepEqual(structuredClone(cluster.nodes), nodes);

const { addNode, delay, drop, events, failover, fill, heal, ownerOf, partition } = { ...cluster };
const { replicaOf, reset, reshard, stop, until } = cluster;
const changes = events();
await fill(10);
await failover(replicaOf("key"));
assert.equal((await changes.next()).done, false);
assertShows(master, stateOf(master, replica.port));
const added = await addNode();
await reshard({ slots: [{ start: 12_539, end: 12_539 }], to: added });
assert.equal(ownerOf("key"), added);
partition([added]);
delay(master, replica, 1);
drop(0.1);
heal();
await until((passed) => passed === cluster);
await useDetached(added);
cluster.nodes.reverse(); // a copy: changing it must not affect the cluster
await reset();
assertShows(cluster, { host, ports: [master.port, replica.port], urls: nodes.map(urlOf), nodes });
// Jest and Bun wait for a `done` callback if a hook declares a parameter.
for (const hook of [stop, reset, heal, server.stop, server.restart]) assert.equal(hook.length, 0);
await stop();
await assert.rejects(ask(master, "PING"));

const set = await startSentinels({ sentinels: 1, downAfterMs: 600_000 });
const addressOf = ({ port, dir }) => ({ host, port, url: urlOf({ port }), dir });
const [watched] = set.masters;
const [watchedReplica] = watched.replicas;
const replicas = [addressOf(watchedReplica)];
assertShows(set, {
  sentinels: set.sentinels.map(addressOf),
  masters: [{ name: "mymaster", ...addressOf(watched), replicas, replicaPorts: [watchedReplica.port] }],
});
for (const node of [set.sentinels[0], watchedReplica, watched]) await useDetached(node);
const { stop: stopSet } = set;
await stopSet();
