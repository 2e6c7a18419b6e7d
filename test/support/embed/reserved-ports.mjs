// Starts nodes while `listen` fails with EACCES, as it does for the ports that Hyper-V reserves.
import assert from "node:assert/strict";
import { Server } from "node:net";
import { startCluster, startSentinels, startServer } from "../../../dist/index.js";

let isReserved;
const { listen } = Server.prototype;
Server.prototype.listen = function (address, ...rest) {
  if (!isReserved(address.port)) return listen.call(this, address, ...rest);
  process.nextTick(() => this.emit("error", Object.assign(new Error("listen EACCES"), { code: "EACCES" })));
  return this;
};

for (const start of [
  () => startServer({ config: { "cluster-enabled": true } }),
  () => startCluster({ masters: 1, replicas: 0 }),
  () => startSentinels({ sentinels: 1, replicas: 0 }),
]) {
  // The first call is for a client port. The third is for a bus port or a sentinel.
  let calls = 0;
  isReserved = () => [1, 3].includes(++calls);
  await (await start()).stop();
  assert.ok(calls > 3);
}

isReserved = () => true;
for (const start of [startServer, startCluster]) {
  await assert.rejects(start({ port: 23_500 }), /port [23]350\d .*Permission denied/);
  await assert.rejects(start(), /Permission denied/);
}
console.log("done");
