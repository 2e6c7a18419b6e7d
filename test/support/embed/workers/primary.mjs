// Keeps WORKER_COUNT workers of node:cluster running. A line on standard input reloads them one by one, as PM2 does.
import cluster from "node:cluster";
import { once } from "node:events";

const workers = new Set();

function startWorker() {
  const worker = cluster.fork().process;
  workers.add(worker);
  return worker.on("exit", () => workers.delete(worker) && startWorker());
}

async function reload() {
  for (const worker of Array.from(workers)) {
    await once(startWorker(), "message");
    workers.delete(worker);
    // Under Deno, worker.kill() also closes the IPC channel.
    process.kill(worker.pid, "SIGINT");
    await once(worker, "exit");
  }
  console.log("reloaded");
}

cluster.setupPrimary({ exec: "worker.mjs" });
for (let i = 0; i < Number(process.env.WORKER_COUNT); i++) startWorker();
process.stdin.on("data", reload);
