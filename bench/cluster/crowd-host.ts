// The child process that `bun bench crowd` measures. It starts an in-process cluster with one replica per
// master and runs until SIGTERM. The argument is the number of masters.
import { startCluster } from "../../src/embed/index.ts";

const startedAtMs = performance.now();
const cluster = await startCluster({ masters: Number(process.argv[2]), replicas: 1 });
console.log(`ready in ${Math.round(performance.now() - startedAtMs)} ms`);
process.once("SIGTERM", () => void cluster.stop());
