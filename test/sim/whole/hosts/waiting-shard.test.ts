// A shard waits for a lost node of its in-sync list. `status` and `doctor` name that node, and `recover` ends the wait.
import { expect } from "bun:test";
import { diagnose } from "../../../../src/admin/doctor/diagnosis.ts";
import { ClusterSurveyor } from "../../../../src/admin/doctor/survey.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { StatusCollector } from "../../../../src/admin/status.ts";
import { statusJson, statusTable } from "../../../../src/cli/status/texts.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import type { Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { scenario, start, startCluster, untilInfo } from "../steps.ts";

/** Its slot belongs to the first shard. */
const KEY = "b";

const nameOf = ({ host }: Server): string => `${host}:${PORT}`;
const connect = ({ host }: Server): Promise<LiveCluster> => LiveCluster.connect({ host, port: PORT }, 1000);

async function startShards(sim: Simulation, replicas: number) {
  const directives = { appendonly: "yes", appendfsync: "always" };
  const { shards } = await startCluster(sim, { replicas, directives });
  for (const replica of shards.flatMap((shard) => shard.slice(1)))
    await untilInfo(sim, replica, "replication", "in_sync_status", "listed");
  const [master, replica, sibling] = shards[0] as [Server, Server, Server];
  await master.must("SET", KEY, 1);
  return { master, replica, sibling, entry: shards[1]![0]!, others: shards.slice(1).flat() };
}

async function expectWait(sim: Simulation, entry: Server, master: Server, awaited: Server): Promise<void> {
  await sim.sleep(4 * NODE_TIMEOUT_MS);
  const text = `the shard of ${nameOf(master)} waits for ${nameOf(awaited)},`;
  const status = await new StatusCollector(await connect(entry)).collect();
  expect(statusTable(status)).toMatch(new RegExp(`${text}.* slotmesh recover`));
  expect(JSON.parse(statusJson(status))).toMatchObject({
    state: "fail",
    nodes: expect.arrayContaining([expect.objectContaining({ id: master.id, waitingFor: [awaited.id] })]),
  });
  const { findings } = diagnose(await new ClusterSurveyor().survey(await connect(entry)));
  expect(findings.find(({ id }) => id === "shard-waiting")).toMatchObject({
    message: expect.stringContaining(text),
    remedy: expect.stringContaining("slotmesh recover "),
    nodes: [nameOf(awaited)],
  });
}

/** Returns the output, after checking that `owner` has the value and takes writes. */
async function expectRecovery(entry: Server, owner: Server, value: number): Promise<string> {
  const ui = new RecordingUi();
  await recover(await connect(entry), undefined, ui);
  expect(await owner.call("INCR", KEY)).toBe(value + 1);
  return ui.text;
}

scenario("the master is lost, and its replica has missed a write", async (sim) => {
  const { master, replica, entry } = await startShards(sim, 1);
  replica.kill();
  await master.must("SET", KEY, 2);
  master.kill();
  await start(sim, replica);
  await expectWait(sim, entry, master, master);
  expect(await expectRecovery(entry, replica, 1)).toContain(`Promote ${nameOf(replica)}`);
});

scenario("the master is lost, and its listed replica has restarted", async (sim) => {
  const { master, replica, entry } = await startShards(sim, 1);
  for (const server of [master, replica]) server.kill();
  await start(sim, replica);
  await expectWait(sim, entry, master, master);
  await expectRecovery(entry, replica, 1);
});

scenario("the master has restarted, and its listed replica is lost", async (sim) => {
  const { master, replica, entry } = await startShards(sim, 1);
  for (const server of [master, replica]) server.kill();
  await start(sim, master);
  await expectWait(sim, entry, master, replica);
  expect(await expectRecovery(entry, master, 1)).toContain("unless a running replica has newer data");
});

scenario("a surviving replica replaces a master that has restarted with an older AOF", async (sim) => {
  const { master, replica, sibling, entry } = await startShards(sim, 2);
  const { volume } = master;
  const aofs = volume.list().filter((path) => path.endsWith(".incr.aof"));
  const older = aofs.map((path) => [path, volume.read(path)!.slice()] as const);
  await master.must("SET", KEY, 2);
  for (const server of [master, replica, sibling]) server.kill();
  for (const [path, bytes] of older) volume.write(path, bytes);
  for (const server of [master, replica]) await start(sim, server);
  await expectWait(sim, entry, master, sibling);
  await expectRecovery(entry, replica, 2);
});

scenario("a master that has lost its replica and all other masters writes again", async (sim) => {
  const { master, replica, others } = await startShards(sim, 1);
  for (const server of [replica, ...others]) server.kill();
  await sim.sleep(4 * NODE_TIMEOUT_MS);
  expect(await master.call("GET", KEY)).toStartWith("-CLUSTERDOWN");
  await expectRecovery(master, master, 1);
});
