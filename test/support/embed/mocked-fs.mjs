// An embedded node replies although the test has replaced `fs.writeSync`, before or after the node started.
// Each case runs in a worker thread, which has its own modules.
import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import { isMainThread, Worker, workerData } from "node:worker_threads";

function discardWrites() {
  fs.writeSync = (_file, bytes, _offset, length = bytes.length) => length;
  syncBuiltinESMExports();
}

if (isMainThread) {
  const workers = ["before", "after"].map(
    (when) => new Worker(new URL(import.meta.url), { workerData: when }),
  );
  await Promise.all(workers.map((worker) => once(worker, "exit")));
} else {
  if (workerData === "before") discardWrites();
  const { startServer } = await import("../../../dist/index.js");
  const server = await startServer();
  if (workerData === "after") discardWrites();
  const socket = connect(server.port, server.host).end("PING\r\n");
  const [reply] = await Promise.race([once(socket, "data"), once(socket, "close")]);
  assert.equal(String(reply), "+PONG\r\n");
  await server.stop();
}
