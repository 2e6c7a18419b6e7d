// Checks that a wait for a reply keeps the process alive, and that nothing else does. Only unreferenced timers end
// the waits. The program stops no node and closes no connection.
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout } from "node:timers";
import { startCluster, startSentinels } from "../../../dist/index.js";
import { server } from "../../../dist/intercept.js";

const later = (run) => setTimeout(run, 100).unref();

async function expectReply(socket, request, expected) {
  socket.write(`${request}\r\n`);
  let reply = "";
  while (reply.length < expected.length) reply += await once(socket, "data");
  assert.equal(reply, expected);
}

const socket = connect(6379);
await expectReply(socket, "PING\r\nBLPOP jobs 0.1", "+PONG\r\n*-1\r\n");
assert.equal(await server.command("BLPOP", "jobs", 0.1), null);

const handle = await server.start();
handle.slowOn({ command: "ping", ms: 100, times: 1 });
await expectReply(socket, "PING", "+PONG\r\n");
handle.pause();
later(handle.resume);
await expectReply(socket, "PING", "+PONG\r\n");

const cluster = await startCluster({ intercept: "redis://cluster.invalid", masters: 1 });
cluster.partition(["clients"]);
later(cluster.heal);
await expectReply(connect(6379, "cluster.invalid"), "PING", "+PONG\r\n");
await cluster.nodes[1].restart();
cluster.delay(cluster.nodes, cluster.nodes, 2000);

const { masters } = await startSentinels({ intercept: "redis://sentinel.invalid:26379" });
await masters[0].kill();

socket.write("SUBSCRIBE news\r\n");
connect(6379).write("CLIENT REPLY OFF\r\nPING\r\n");
connect(6379).unref().write("BLPOP jobs 0\r\n");
console.log("done");
