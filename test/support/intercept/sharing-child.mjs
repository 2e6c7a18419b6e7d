// A child process or worker of sharing.mjs.
import assert from "node:assert/strict";
import { connect } from "node:net";
import process from "node:process";
import { text } from "node:stream/consumers";
import { parentPort } from "node:worker_threads";
import { CLIENTS, encode } from "./raw-clients.mjs";

if (globalThis.Deno && parentPort) await import("slotmesh/intercept");
const port = Number(process.env.WITNESS_PORT);
for (const send of CLIENTS) await send(port, "INCR", "visits");

const [socket, large] = [connect(port), "x".repeat(3_000_000)];
socket.write(`${encode("ECHO", large)}BLPOP nothing 0.05\r\nQUIT\r\n`);
assert.ok((await text(socket)) === `$3000000\r\n${large}\r\n*-1\r\n+OK\r\n`);
await assert.rejects((await import("slotmesh/intercept")).server.reset(), /only the parent/);
parentPort?.postMessage("done", []);
