// Checks that a short node timeout causes no failover when the nodes are busy or the whole machine is
// suspended for a while.
import { expect, test } from "bun:test";
import { fileScope } from "../support/cleanup.ts";
import {
  clusterInfo,
  createWithCli,
  nodesOf,
  startNodes,
  untilOk,
  untilReplicating,
} from "../support/cluster.ts";
import { type Child, spawn } from "../support/process.ts";

const scope = fileScope();
const MINUTES = Number(process.env["SLOTMESH_MINUTES"] ?? 30);
const TIMEOUT_MS = 300;
const SUSPENDED_MS = 5000;
/** Time between two suspensions of all processes. */
const RUNS_MS = 20_000;

test(
  `no failover happens in ${MINUTES} minutes of full load, with a node timeout of ${TIMEOUT_MS} ms`,
  async () => {
    // The debug engine can need longer than the node timeout for one batch of requests.
    const settings = { "cluster-node-timeout": TIMEOUT_MS, engine: "release" };
    const servers = await startNodes(scope, { ours: 6 }, settings);
    await createWithCli(servers, 1);
    const ports = servers.map(({ port }) => port);
    await untilOk(ports);
    const before = await nodesOf(ports[0]!);
    await untilReplicating(before.filter(({ flags }) => flags.includes("slave")).map(({ port }) => port));
    const epochs = async () =>
      Promise.all(ports.map(async (port) => (await clusterInfo(port))["cluster_current_epoch"]));
    const agreed = await epochs();
    const [port] = ports;
    const loads = ["1", "16"].map((pipeline) =>
      spawn(scope, [
        "redis-benchmark",
        "--cluster",
        "-p",
        String(port),
        "-l",
        "-q",
        "-P",
        pipeline,
        "-r",
        "100000",
        "-t",
        "set,get,lpush,hset",
      ]),
    );
    const all: readonly Child[] = [...servers.map(({ child }) => child), ...loads];
    const endAtMs = performance.now() + MINUTES * 60_000;
    while (performance.now() < endAtMs) {
      await Bun.sleep(Math.min(RUNS_MS, endAtMs - performance.now()));
      for (const child of all) child.kill("SIGSTOP");
      await Bun.sleep(SUSPENDED_MS);
      for (const child of all) child.kill("SIGCONT");
      await untilOk(ports);
      expect(await epochs()).toEqual(agreed); // every election increments currentEpoch
    }
    expect(loads.map(({ isRunning }) => isRunning)).toEqual([true, true]);
  },
  MINUTES * 60_000 + 120_000,
);
