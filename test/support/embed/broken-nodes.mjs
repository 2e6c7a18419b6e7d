// Tests how clients and other nodes see an embedded node that is killed, paused, stopped or restarted, or whose
// clock is advanced. Runs under Bun, Deno and Node:
//   node test/support/embed/broken-nodes.mjs
import assert from "node:assert";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout } from "node:timers/promises";
import { startCluster, startServer } from "../../../dist/index.js";

async function textOf(socket) {
  let text = "";
  for await (const chunk of socket) text += chunk;
  return text;
}

async function ask({ host, port }, command) {
  const socket = connect({ host, port });
  socket.end(`${command}\r\n`);
  return await textOf(socket);
}

const cluster = await startCluster({ config: { "cluster-node-timeout": 1000 } });
for (const breaks of ["kill", "pause"]) {
  const master = cluster.ownerOf("key");
  const replica = cluster.replicaOf("key");
  assert.equal(await ask(master, `SET key ${breaks}`), "+OK\r\n");
  await cluster.until("ok");
  await master[breaks]();
  await cluster.until("failed over");
  assert.equal(await ask(replica, "GET key"), `$${breaks.length}\r\n${breaks}\r\n`);
  await (breaks === "kill" ? master.restart() : master.resume());
  await cluster.until("ok");
  assert.equal(master.masterPort, replica.port);
}
await cluster.stop();

const server = await startServer({ config: { appendonly: true } });
const before = connect(server);
await once(before, "connect");
before.write("INCR count\r\n");
await once(before, "data");
server.pause();
let isAnswered = false;
before.end("INCR count\r\n".repeat(1000));
const late = Promise.all([textOf(before), ask(server, "PING")]).finally(() => (isAnswered = true));
await setTimeout(100);
assert(!isAnswered);
server.resume();
const [counts, pong] = await late;
assert.equal(counts.split("\r\n").at(-2), ":1001");
assert.equal(pong, "+PONG\r\n");
await server.kill();
await assert.rejects(ask(server, "PING"), { code: "ECONNREFUSED" });
await server.restart();
assert.equal(await ask(server, "INCR count"), ":1002\r\n");
assert.equal(await ask(server, "EXPIRE count 3600"), ":1\r\n");
await server.clock.advance(3_600_000);
assert.equal(await ask(server, "EXISTS count"), ":0\r\n");
// Stopping the server must also end a delayed request and an endless script.
server.slowOn({ command: "get", ms: 3_600_000 });
assert.equal(await ask(server, "CONFIG SET busy-reply-threshold 50"), "+OK\r\n");
const unanswered = Promise.allSettled([ask(server, "GET count"), ask(server, "EVAL 'while true do end' 0")]);
while (!(await ask(server, "DBSIZE")).startsWith("-BUSY"));
await server.stop();
await unanswered;
// No process.exit() here: the process exits on its own unless a socket or a timer has leaked.
