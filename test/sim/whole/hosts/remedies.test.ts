// An operator follows the remedies and the plans that are printed for damaged hosts, and loses nothing unannounced.
import { expect } from "bun:test";
import { NEW_RECORD } from "../../../../src/admin/host/host.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { recover } from "../../../../src/admin/recovery/recover.ts";
import { prepareFill } from "../../../../src/copy/restore/fill.ts";
import { PINNED_SLOTS } from "../../../../src/engine/pinned-slots.ts";
import { takeBackup } from "../../../support/copy/backups.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { PORT } from "../connection.ts";
import { addressAfter, remediesAt } from "../doctor.ts";
import { Server } from "../server.ts";
import { scenario, start } from "../steps.ts";
import { BACKUP, Disaster } from "./disaster.ts";
import { FIRST_PORT, type SimHost } from "./hosts.ts";

const OTHER_COMMANDS = /--cluster fix|TAKEOVER|slotmesh (create|drain|add-node|rebalance)/;
const FOREIGN = "may be from another cluster";

const entryOf = ({ ip }: SimHost) => ({ host: ip, port: FIRST_PORT });
const adviceAt = async (host: SimHost): Promise<string> =>
  [...(await remediesAt(entryOf(host))).values()].join("\n");
const dryRun = async (disaster: Disaster, path: string | null): Promise<string> =>
  (await disaster.recover({ path, ui: new RecordingUi(() => false) }))!;

for (const restarted of [0, 1, 2])
  scenario(
    `doctor advises only recover when ${restarted} of two lost hosts run with empty disks`,
    async (sim) => {
      const disaster = await Disaster.prepare(sim);
      const { group, lost } = disaster;
      await disaster.strike();
      for (const host of lost) host.wipe();
      const empty = lost.slice(0, restarted).map((host) => host.start());
      await sim.until("the new hosts wait", () =>
        empty.every(({ problem }) => problem?.includes("slotmesh recover")),
      );
      await sim.sleep(5 * NODE_TIMEOUT_MS);
      for (const host of group.running) expect(await adviceAt(host)).not.toMatch(OTHER_COMMANDS);

      const entry = addressAfter("slotmesh recover", await adviceAt(empty[0] ?? disaster.survivor));
      const ui = new RecordingUi();
      await recover(
        await LiveCluster.connect(entry),
        (...plan) => prepareFill({ path: BACKUP }, ...plan, ui),
        ui,
      );
      expect(ui.text).not.toContain(FOREIGN);
      for (const host of lost.slice(restarted)) host.start();
      await group.untilSafe();
      await disaster.verify();
    },
  );

scenario("doctor does not advise a new cluster at an empty host whose peers are down", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const { survivor: empty, lost: peers, group, expected } = disaster;
  for (const key of expected.keys()) expected.set(key, await disaster.must("GET", key));
  empty.kill();
  await sim.until("its master is replaced", () => peers.flatMap(({ masters }) => masters).length === 3);
  await disaster.strike();
  empty.wipe();
  empty.start();
  await sim.sleep(3 * NODE_TIMEOUT_MS);
  expect(await adviceAt(empty)).not.toMatch(OTHER_COMMANDS);
  expect(await adviceAt(empty)).toContain("Start its peers");
  for (const host of peers) host.start();
  await group.untilSafe();
  await disaster.verify();
});

scenario(
  "hosts that start with their data lose nothing, even without their damaged host.json",
  async (sim) => {
    const disaster = await Disaster.prepare(sim);
    const { survivor, lost, group, expected } = disaster;
    for (const key of expected.keys()) expected.set(key, await disaster.must("GET", key));
    await disaster.strike();
    expect((await remediesAt(entryOf(survivor))).get("host-down")).toStartWith(
      "Start the missing nodes with their data",
    );
    for (const host of lost) host.record = NEW_RECORD;
    for (const host of lost) host.start();
    await group.untilSafe();
    await disaster.verify();
  },
);

scenario(
  "doctor does not advise starting the lost nodes once a recovery has taken their slots",
  async (sim) => {
    const disaster = await Disaster.prepare(sim);
    await disaster.strike();
    expect(await disaster.recover({ isKilled: (changes) => changes >= 2 })).toBeUndefined();
    const advice = await adviceAt(disaster.survivor);
    expect(advice).not.toMatch(/start the/i);
    expect(advice).toContain("finish it with: slotmesh recover");
    await disaster.recover();
    await disaster.verify();
  },
);

scenario("the plan of a recovery names the point to which each database goes back", async (sim) => {
  const disaster = await Disaster.prepare(sim, { directives: { "cluster-pinned-databases": "yes" } });
  const lines = await disaster.lines();
  const own = lines.filter(({ ip }) => ip === disaster.survivor.ip);
  const masters = lines.filter(({ slots }) => slots.length > 0);
  const replica = own.find(({ masterId }) => masterId !== undefined)!;
  await disaster.strike();
  const plans = [await dryRun(disaster, BACKUP), await dryRun(disaster, null)];
  const backup = `Back to the backup of ${/ at (\S+Z),/.exec(plans[0]!)![1]}`;
  for (const master of masters) {
    const { start: first, end: last } = master.slots[0]!;
    const databases = PINNED_SLOTS.slice(0, 15).flatMap((slot, i) =>
      first <= slot && slot <= last ? i + 1 : [],
    );
    const content = `${(last - first + 1).toLocaleString("en-US")} slots of database 0, and all of databases ${databases.join(", ")}.`;
    const promoted =
      master.id === replica.masterId
        ? `Back to the last write that ${replica.ip}:${replica.port} received`
        : undefined;
    const surviving = own.includes(master) ? "Unchanged" : promoted;
    expect(plans[0]).toContain(`\n${surviving ?? backup}: ${content}`);
    expect(plans[1]).toContain(`\n${surviving ?? "Lost"}: ${content}`);
  }
});

scenario("a recovery refuses a backup that is not known to be the cluster's", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const other = await start(sim, new Server(sim, disaster.group.nextNumber(), {}));
  await other.must("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await sim.until("the other cluster serves", async () => (await other.call("SET", "a", 1)) === "OK");
  await takeBackup({ host: other.host, port: PORT }, `${BACKUP}-other`);
  await disaster.strike();
  expect(await dryRun(disaster, BACKUP)).not.toContain(FOREIGN);
  const refusalOf = (path: string): Promise<string> => dryRun(disaster, path).catch(String);
  expect(await refusalOf(`${BACKUP}-other`)).toMatch(
    new RegExp(`${FOREIGN}: none of its nodes.*--allow-partial`, "s"),
  );
  expect(await refusalOf(`${BACKUP}/shard-1.rdb`)).toMatch(
    new RegExp(`${FOREIGN}: it records no node ID.*--allow-partial`, "s"),
  );
});
