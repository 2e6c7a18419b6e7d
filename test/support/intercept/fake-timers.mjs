// Replaces every scheduling function with one that never calls back, like Sinon, and then uses each client. The
// variable PROGRAM may name further checks.
import assert from "node:assert/strict";
import process from "node:process";
import { server } from "slotmesh/intercept";
import { CLIENTS } from "./raw-clients.mjs";

const never = () => 0;
process.nextTick = never;
for (const name of ["queueMicrotask", "setImmediate", "setInterval", "setTimeout"]) globalThis[name] = never;

const port = Number(process.env.WITNESS_PORT);
for (const send of CLIENTS) assert.equal(await send(port, "PING"), "PONG");

// Each of these commands has a connection of its own, which must close.
await server.command("ECHO", "earlier");
await server.command("PING");
assert.doesNotMatch(await server.command("CLIENT", "LIST"), /cmd=echo/);

if (process.env.PROGRAM) await import(`./${process.env.PROGRAM}`);
else console.log("done");
process.exit();
