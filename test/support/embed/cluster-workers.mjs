// Starts each kind of listener in two workers of node:cluster, and prints what happened to each start.
//   node test/support/embed/cluster-workers.mjs DIR PORT... (eight free ports)
import cluster from "node:cluster";
import { once } from "node:events";
import { startServer } from "../../../dist/index.js";

const [dir, ...words] = process.argv.slice(2);
const ports = words.map(Number);
const STARTS = {
  plain: () => startServer({ port: ports[0] }),
  tls: () => startServer({ port: ports[1], tls: true }),
  bus: () =>
    startServer({
      port: ports[3 + cluster.worker.id],
      config: { "cluster-port": ports[2], "cluster-enabled": true },
    }),
  metrics: () => startServer({ port: ports[5 + cluster.worker.id], config: { "metrics-port": ports[3] } }),
  unix: () => startServer({ config: { unixsocket: `${dir}/socket` } }),
};

if (cluster.isPrimary) {
  const reports = [];
  for (let i = 0; i < 2; i++) reports.push((await once(cluster.fork(), "message"))[0]);
  console.log(JSON.stringify(reports));
  for (const worker of Object.values(cluster.workers)) worker.send("exit");
} else {
  const starts = {};
  for (const [name, start] of Object.entries(STARTS))
    starts[name] = await start().then(
      () => "started",
      ({ message }) => (/in use/.test(message) ? "refused" : message),
    );
  // node:cluster would also give all workers the same free port.
  const server = await startServer();
  const urls = [await server.dashboard(), (await server.rest()).url];
  process.on("message", () => process.exit());
  process.send({ starts, freePorts: urls.map((url) => new URL(url).port) });
}
