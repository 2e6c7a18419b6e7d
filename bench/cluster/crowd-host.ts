// The process that `bun bench crowd` measures: so many masters with a replica each, until it is told to end.
import { startCluster } from "../../src/embed/index.ts";

const startedAtMs = performance.now();
const cluster = await startCluster({ masters: Number(process.argv[2]), replicas: 1 });
console.log(`ready in ${Math.round(performance.now() - startedAtMs)} ms`);
process.once("SIGTERM", () => void cluster.stop());
