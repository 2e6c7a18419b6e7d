// `slotmesh recover` and CLUSTER RECOVER in a cluster of plain servers. hosts/recover.test.ts covers hosts and backups.
import { expect } from "bun:test";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { PORT } from "../connection.ts";
import type { Server } from "../server.ts";
import { scenario, startCluster, untilCaughtUp, untilState } from "../steps.ts";

/** The keys are in the first, the second and the third of three shards. */
const [FIRST, SECOND, THIRD] = ["b", "c", "a"];
const FIRST_SLOT = 3300;
const SHARDS = { replicas: 1 };
type Shards = [[Server, Server], [Server, Server], [Server, Server]];

const recoverAt = async ({ host }: Server, ui = new RecordingUi()): Promise<string> =>
  await recover(await LiveCluster.connect({ host, port: PORT }), undefined, ui).then(() => ui.text, String);

scenario("a slot that was migrating atomically to a lost master is served again", async (sim) => {
  const cluster = await startCluster(sim, SHARDS);
  const [[source], [target, replica], lostShard] = cluster.shards as Shards;
  await source.must("SET", FIRST, "kept");
  await target.must("SET", SECOND, "kept");
  await lostShard[0].must("SET", THIRD, "lost");
  await untilCaughtUp(sim, replica, target);
  await source.must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", FIRST_SLOT, FIRST_SLOT, "NODE", target.id);
  await sim.until(
    "the slot is frozen",
    () => source.node!.cluster!.state.slots.leaving.has(FIRST_SLOT),
    5000,
    0.01,
  );
  for (const server of [target, ...lostShard]) server.losePower();
  await sim.sleep(3 * NODE_TIMEOUT_MS);

  expect(await recoverAt(replica)).toContain("The cluster serves all slots again, with 2 masters");
  const read = async (key: string) =>
    (await Promise.all([source, replica].map((server) => server.call("GET", key)))).filter(
      (reply) => !String(reply).startsWith("-"),
    );
  await sim.until("the slot is served", async () => (await read(FIRST)).length > 0);
  expect([await read(FIRST), await read(SECOND), await read(THIRD)]).toEqual([["kept"], ["kept"], [null]]);

  for (const server of [target, ...lostShard]) server.start();
  await sim.sleep(5 * NODE_TIMEOUT_MS);
  expect(await recoverAt(target)).toContain("has not been removed from the cluster");
  expect(await lostShard[0].connect().call("SET", THIRD, "stale")).toStartWith("-MOVED");
});

scenario("a replica that has lost its data does not count as a copy", async (sim) => {
  const cluster = await startCluster(sim, { ...SHARDS, directives: { appendonly: "no", save: "" } });
  const [[survivor], [master, replica]] = cluster.shards as Shards;
  await master.must("SET", SECOND, "lost");
  await sim.sleep(1500); // for nodes.conf
  for (const server of [master, replica]) server.kill();
  replica.start();
  await sim.sleep(5 * NODE_TIMEOUT_MS);
  const output = await recoverAt(survivor);
  expect(output).toMatch(new RegExp(`No copy of 5,46\\d slots .* ${replica.host}:${PORT} takes them`));
  expect(output).not.toContain("Promote");
  expect(await replica.call("SET", SECOND, "new")).toBe("OK");
});

scenario("CLUSTER RECOVER takes nothing from a reachable master, and rejects bad arguments", async (sim) => {
  const cluster = await startCluster(sim, SHARDS);
  const [[first, replica], [second]] = cluster.shards as Shards;
  for (const [server, words, error] of [
    [second, `CLAIM 9 ${FIRST_SLOT} ${FIRST_SLOT}`, `The master ${first.id} is reachable`],
    [replica, "CLAIM 9", `The master ${first.id} is reachable`],
    [first, "CLAIM", "syntax error"],
    [first, "CLAIM 4294967297", "Invalid config epoch specified: 4294967297"],
    [first, "CLAIM 9 0", "Invalid or out of range slot"],
    [first, "CLAIM 9 0 16384", "Invalid or out of range slot"],
    [first, "CLAIM 9 0 5 5 9", "syntax error"],
    [replica, "MARK", "syntax error"],
    [replica, "MARK 5 9 0 5", "syntax error"],
    [first, "FILL 1", "syntax error"],
    [first, "FINISH 1", "syntax error"],
  ] as const)
    expect(await server.call("CLUSTER", "RECOVER", ...words.split(" "))).toBe(`-ERR ${error}`);
  await first.must("CONFIG", "SET", "min-replicas-to-write", 2);
  const filler = first.connect();
  await filler.must("CLUSTER", "RECOVER", "FILL");
  expect(await filler.call("SET", FIRST, "unreplicated")).toStartWith("-NOREPLICAS");
  for (let i = 0; i < 2; i++) await first.must("CLUSTER", "RECOVER", "CLAIM", 2 ** 32);
  const added = await cluster.startServer();
  await added.must("CLUSTER", "MEET", first.host, PORT);
  await untilState(sim, [...cluster.servers, added], "ok");
  expect(await added.call("GET", FIRST)).toStartWith("-MOVED");
});
