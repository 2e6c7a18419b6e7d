// One random run: rival servers share a bucket while faults hit both, and must then recover.
import { SimulatedBucket } from "../../io/bucket.ts";
import type { Simulation } from "../../io/simulation.ts";
import type { Counts } from "../chaos/run.ts";
import { BucketServer } from "./bucket-server.ts";
import { Checker } from "./checker.ts";
import { Faults } from "./faults.ts";
import { historyInMemory, requirePrefix } from "./history.ts";
import { pickProfile, type Profile } from "./profile.ts";
import { Workload } from "./workload.ts";

const FAULTS_MS = 16_000;
const RECOVERY_MS = 20_000;
const POLL_MS = 100;

export async function runWithBucket(sim: Simulation, counts: Counts = {}): Promise<void> {
  const profile = pickProfile(sim.random);
  sim.note(`* ${JSON.stringify(profile)}`);
  const bucket = new SimulatedBucket(sim);
  bucket.pageSize = sim.random.pick([3, 10, 1000]);
  const checker = new Checker(sim, bucket, profile, counts);
  const servers = Array.from({ length: profile.machineCount }, (_, i) => {
    const server = new BucketServer(sim, i + 1, bucket, profile.directives);
    server.volume.fsyncMs = sim.random.pick([0.3, 0.3, 8]);
    checker.watch(server);
    void sim.spawn(supervise(sim, checker, server));
    void sim.spawn(watchBuffer(sim, profile, server));
    return server;
  });
  const workload = new Workload(sim, checker, servers);
  await new Faults(sim, checker, profile, servers).run(FAULTS_MS);
  sim.note("* the faults have ended");
  await workload.stop();
  await requireProgress(sim, checker, workload, servers);
  checker.checkRestore();
  await checker.untilRestored();
  for (const [name, count] of Object.entries(bucket.counts)) counts[name] = (counts[name] ?? 0) + count;
}

/** Restarts a stopped server after a delay. After a divergence, it keeps the bucket's data, as an operator would. */
async function supervise(sim: Simulation, checker: Checker, server: BucketServer): Promise<never> {
  for (;;) {
    await sim.sleep(sim.random.below(sim.random.pick([200, 3000])));
    if (!server.isRunning && server.startError?.includes("have diverged") === true)
      checker.deleteDirectory(server);
    server.start();
    await sim.poll(() => !server.isRunning, Infinity, POLL_MS);
  }
}

/** Fails if a server buffers more writes of clients although it has not renewed its lease in time. */
async function watchBuffer(sim: Simulation, { leaseMs }: Profile, server: BucketServer): Promise<never> {
  let [cutAtMs, limit] = [Infinity, Infinity];
  for (let { starts } = server; ; { starts } = server) {
    await sim.sleep(POLL_MS);
    const { isCut, failureRate } = server.route;
    if (
      !(isCut || failureRate === 1) ||
      !server.isServing ||
      server.process!.isPaused ||
      server.starts !== starts
    ) {
      cutAtMs = limit = Infinity;
      continue;
    }
    cutAtMs = Math.min(cutAtMs, sim.nowMs);
    const bytes = historyInMemory(server).length;
    if (bytes > limit) throw new Error(`${server.name} buffers more writes although its lease has expired`);
    // A script that has begun in time still ends.
    if (sim.nowMs > cutAtMs + leaseMs + 4 * POLL_MS) limit = bytes;
  }
}

/** Waits until a server accepts a write and has shipped everything. */
async function requireProgress(
  sim: Simulation,
  checker: Checker,
  workload: Workload,
  servers: readonly BucketServer[],
): Promise<void> {
  const isHealthy = async (server: BucketServer): Promise<boolean> => {
    if (!server.isServing) return false;
    const [run, connection] = [checker.runOf(server), server.connect()];
    const isConfirmed = (await workload.write(run, connection)) && (await workload.sync(run, connection));
    const { bucket_lag_ms: lag, bucket_unshipped_bytes: bytes } = await server.info("persistence");
    connection.close();
    if (!isConfirmed || lag !== "0" || bytes !== "0" || !run.process.isAlive) return false;
    requirePrefix(historyInMemory(server), checker.history.text, `${server.name} reports no lag too early`);
    return true;
  };
  const hasRecovered = async (): Promise<boolean> => {
    for (const server of servers) if (await isHealthy(server)) return true;
    return false;
  };
  await sim.until("a server accepts writes and has no lag", hasRecovered, RECOVERY_MS, POLL_MS);
}
