// Tests the operations of the built library with TLS and a disabled default user. Runs under Bun, Deno and Node:
//   node test/support/embed/secure-cluster.mjs
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:tls";
import { startCluster, startSentinels, startServer } from "../../../dist/index.js";

const options = { tls: true, users: { default: "off", app: "on >secret ~key:* +@all" } };

/** Sends an inline request as the user `app`, without a client certificate. Returns all replies as text. */
async function ask({ tls: { ca } }, { host, port }, request) {
  const socket = connect({ host, port, ca });
  let text = "";
  socket.on("data", (chunk) => {
    text += chunk;
    if (text.endsWith("+PONG\r\n")) socket.destroy();
  });
  socket.write(`AUTH app secret\r\n${request}\r\nPING\r\n`);
  await once(socket, "close");
  return text;
}

const server = await startServer(options);
await server.stop();
await server.restart();
assert.match(await ask(server, server, "GET other"), /NOPERM/);
await server.stop();

// Keep the default node timeout. It also limits a TLS handshake on the bus, and one thread runs both sides of
// every handshake.
const cluster = await startCluster(options);
const owner = () => cluster.ownerOf("key:0");
await cluster.fill(100);
cluster.delay(cluster.nodes, cluster.nodes, 2);
await cluster.failover(cluster.replicaOf("key:0"));
cluster.heal();
for (const [inject, undo] of [
  [(node) => node.kill(), (node) => node.restart()],
  [(node) => node.pause(), (node) => node.resume()],
  [(node) => cluster.partition([node]), () => cluster.heal()],
]) {
  await cluster.until("ok");
  const node = owner();
  await inject(node);
  await cluster.clock.advance(30_000);
  await cluster.until("failed over");
  await undo(node);
}
await cluster.until("ok");
const added = await cluster.addNode();
await cluster.reshard({ slots: [{ start: 2592, end: 2592 }], to: added });
assert.match(await ask(cluster, added, "GET key:0"), /value:0/);
await cluster.reset();
assert.match(await ask(cluster, owner(), "GET key:0"), /\$-1/);
await cluster.stop();

// On a busy machine, the handshakes can take longer than the default `downAfterMs`.
const set = await startSentinels({ ...options, sentinels: 2, downAfterMs: 5000 });
const [master] = set.masters;
await set.sentinels[0].restart();
await master.kill();
while (!(await ask(set, master.replicas[0], "ROLE")).includes("master")) await set.clock.advance(1000);
await set.stop();
