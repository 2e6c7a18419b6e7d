// Sends requests to the real server at WITNESS_PORT, which is not intercepted. The argument is `onUnhandledRequest`.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, get } from "node:http";
import process from "node:process";
import { text } from "node:stream/consumers";
import { startCluster } from "slotmesh";
import { server } from "slotmesh/intercept";
import { CLIENTS } from "./raw-clients.mjs";

const [onUnhandledRequest, port] = [process.argv[2], Number(process.env.WITNESS_PORT)];
const isRefused = onUnhandledRequest === undefined;
server.configure({ onUnhandledRequest });
for (const send of CLIENTS)
  if (isRefused) await assert.rejects(send(port, "FLUSHALL"), /is not intercepted/);
  else assert.equal(await send(port, "PING"), "PONG");

const web = createServer((_, response) => response.end("web"));
await once(web.listen(0, "127.0.0.1"), "listening");
const [response] = await once(get(`http://127.0.0.1:${web.address().port}`, { agent: false }), "response");
assert.equal(await text(response), "web");
web.close();

if (isRefused) {
  const cluster = await startCluster({ masters: 1, replicas: 1 });
  for (const own of [...cluster.ports, (await cluster.proxy()).port])
    for (const send of CLIENTS) assert.equal(await send(own, "PING"), "PONG");
  await cluster.stop();
}
console.log("done");
