// Checks that a short node timeout causes no failover when the nodes are busy or the whole machine is
// suspended for a while.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import {
  clusterInfo,
  createWithCli,
  info,
  nodesOf,
  startNodes,
  untilOk,
  untilReplicating,
} from "../../support/cluster.ts";
import { type Child, spawn } from "../../support/process.ts";
import { timedLoops } from "../../support/repetitions.ts";

const scope = fileScope();
const rounds = timedLoops(1);
const TIMEOUT_MS = 300;
const SUSPENDED_MS = 5000;
/** Time between two suspensions of all processes. */
const RUNS_MS = 20_000;
/** A node that runs fewer commands between two suspensions was not under load. */
const MIN_COMMANDS = 10_000;

function startLoad(port: number, pipeline: number): Child {
  const options = `--cluster -p ${port} -l -q -P ${pipeline} -r 100000 -t set,get,lpush,hset`;
  return spawn(scope, ["redis-benchmark", ...options.split(" ")]);
}

const commandsOf = (ports: readonly number[]): Promise<number[]> =>
  Promise.all(ports.map(async (port) => Number((await info(port, "stats"))["total_commands_processed"])));

async function suspend(children: readonly Child[]): Promise<void> {
  for (const child of children) child.kill("SIGSTOP");
  await Bun.sleep(SUSPENDED_MS);
  for (const child of children) child.kill("SIGCONT");
}

test(`no failover happens under full load, with a node timeout of ${TIMEOUT_MS} ms`, async () => {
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
  for (const _ of rounds(2)) {
    // Each round starts new loads: after a suspension, redis-benchmark sleeps for every CLUSTERDOWN reply.
    const loads = [1, 16].map((pipeline) => startLoad(ports[0]!, pipeline));
    const commandsBefore = await commandsOf(ports);
    await Bun.sleep(RUNS_MS);
    const commandsAfter = await commandsOf(ports);
    expect(loads.filter(({ isRunning }) => !isRunning).map(({ output }) => output)).toEqual([]);
    await suspend([...servers.map(({ child }) => child), ...loads]);
    await untilOk(ports);
    // Every election increments currentEpoch.
    expect(await epochs(), servers.map(({ child }) => child.output).join("\n")).toEqual(agreed);
    for (const [i, commands] of commandsAfter.entries())
      expect(commands - commandsBefore[i]!).toBeGreaterThan(MIN_COMMANDS);
    await Promise.all(loads.map((load) => load.stop()));
  }
});
