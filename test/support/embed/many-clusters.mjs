// Starts and stops embedded six-node clusters, one after another. For each cluster, prints a JSON line with its
// startup time, and the process's open files and resident memory in bytes after it stopped. Runs under Bun, Deno
// and Node:
//   node --expose-gc test/support/embed/many-clusters.mjs COUNT
import { readdirSync } from "node:fs";
import { startCluster } from "../../../dist/index.js";

for (let left = Number(process.argv[2]); left > 0; left--) {
  const startedAtMs = performance.now();
  const cluster = await startCluster({ masters: 3, replicas: 1 });
  const readyMs = performance.now() - startedAtMs;
  await cluster.stop();
  globalThis.gc();
  const files = readdirSync("/proc/self/fd").length;
  console.log(JSON.stringify({ readyMs, files, bytes: process.memoryUsage.rss() }));
}
// No process.exit() here: the process exits on its own unless a socket or a timer has leaked.
