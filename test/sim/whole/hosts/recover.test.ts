// `slotmesh recover` after the loss of two of three hosts.
import { expect } from "bun:test";
import { diagnose } from "../../../../src/admin/doctor/diagnosis.ts";
import { ClusterSurveyor } from "../../../../src/admin/doctor/survey.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import type { NodeLine } from "../../../../src/admin/node-view.ts";
import { rebalance } from "../../../../src/admin/reshard/rebalance.ts";
import { setEverywhere } from "../../../../src/admin/settings/set.ts";
import { applyUsers } from "../../../../src/admin/users/apply.ts";
import { parseUsersFile } from "../../../../src/admin/users/definitions.ts";
import { append } from "../../../../src/io/disk.ts";
import { failureOf, takeBackup } from "../../../support/copy/backups.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import { variants } from "../../../support/repetitions.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { Connection } from "../connection.ts";
import { usersFile } from "../settings/bed.ts";
import { cut, longScenario, scenario } from "../steps.ts";
import { HostsClient } from "./client.ts";
import { BACKUP, Disaster, hasKey, slotOfKey } from "./disaster.ts";
import { FIRST_PORT, type SimHost } from "./hosts.ts";

const DONE = "The cluster serves all slots again";
const NOTHING = "There is nothing to recover";
const LIBRARY = "#!lua name=lib\nredis.register_function('one', function() return 1 end)";
const ACKS = { directives: { "cluster-write-acks": 1 } };

const serversOf = (hosts: readonly SimHost[]) => hosts.flatMap(({ servers }) => servers);

scenario(
  "each run continues where the previous one was killed, also without acknowledging replicas",
  async (sim) => {
    const disaster = await Disaster.prepare(sim, ACKS);
    await disaster.strike();
    let runs = 1;
    while ((await disaster.recover({ isKilled: (changes) => changes >= runs })) === undefined) runs++;
    expect(runs).toBeGreaterThan(4);
    expect(await disaster.lines()).toHaveLength(2);
    await sim.sleep(3 * NODE_TIMEOUT_MS);
    await disaster.verify();
    expect(await disaster.survivor.call(0, "CONFIG", "GET", "cluster-write-acks")).toContain("1");
    await disaster.rebuild();
    expect(await disaster.recover()).toStartWith(NOTHING);
  },
);

scenario("the backup fills a lost pinned database whole, and adds nothing to the others", async (sim) => {
  const disaster = await Disaster.prepare(sim, { directives: { "cluster-pinned-databases": "yes" } });
  const databases = [1, 2, 3];
  const keys = disaster.lostKeys.concat("a", "b", "c");
  /** Returns the replies of the masters that serve the databases. */
  const inEach = async (...request: string[]): Promise<unknown[]> => {
    const replies: unknown[] = [];
    for (const { ip, port } of (await disaster.lines()).filter(({ slots }) => slots.length > 0)) {
      const connection = new Connection(sim, ip, port);
      for (const database of databases)
        replies.push((await connection.pipeline([["SELECT", database], request]))[1]);
      connection.close();
    }
    return replies.filter((reply) => !String(reply).startsWith("-MOVED"));
  };
  expect(await inEach("MSET", ...keys.flatMap((key) => [key, "old"]))).toEqual(["OK", "OK", "OK"]);
  const path = `${BACKUP}-pinned`;
  await takeBackup({ host: disaster.survivor.ip, port: FIRST_PORT }, path);
  expect(await inEach("FLUSHDB")).toEqual(["OK", "OK", "OK"]);
  await sim.sleep(100); // for the replicas
  await disaster.strike();
  expect(await disaster.recover({ path })).toContain(DONE);
  expect((await inEach("DBSIZE")).toSorted()).toEqual([0, 0, keys.length]);
});

scenario("a run that only promotes replicas is finished too", async (sim) => {
  const disaster = await Disaster.prepare(sim, { nodes: 3, replicas: 2 });
  await disaster.strike();
  expect(await disaster.recover({ isKilled: (changes) => changes >= 3 })).toBeUndefined();
  expect(await disaster.recover()).toContain("Remove 6 lost nodes");
  expect(await disaster.lines()).toHaveLength(3);
  await disaster.verify();
});

scenario("half-filled slots stay closed across a restart, while new hosts wait", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const { survivor, lost, lostKeys, group } = disaster;
  await disaster.strike();
  await disaster.fillHalf();
  survivor.kill(true);
  for (const host of lost) host.wipe();
  for (const host of group.hosts) host.start();
  await sim.until("the new hosts wait", () =>
    lost.every(({ problem }) => problem?.includes("slotmesh recover")),
  );

  const counts = lostKeys.flatMap((key) =>
    [0, 1].map((i) => survivor.call(i, "CLUSTER", "COUNTKEYSINSLOT", slotOfKey(key))),
  );
  expect((await Promise.all(counts)).filter((count) => count === 1).length).toBeWithin(1, lostKeys.length);
  const client = new HostsClient(group);
  for (const key of lostKeys) expect(await client.call("SET", key, "early")).toStartWith("-CLUSTERDOWN");
  const kept = [...disaster.expected.keys()].find((key) => !lostKeys.includes(key))!;
  await disaster.must("SET", kept, "newest");
  disaster.expected.set(kept, "newest");
  const entry = { host: survivor.ip, port: FIRST_PORT };
  const { findings } = diagnose(await new ClusterSurveyor().survey(await LiveCluster.connect(entry)));
  expect(findings.find(({ id }) => id === "slots-uncovered")!.remedy).toContain("slotmesh recover");
  expect(await failureOf(takeBackup(entry, `${BACKUP}-2`))).toContain("has not finished");

  expect(await disaster.recover()).toContain(DONE);
  await group.untilSafe();
  await disaster.verify();
});

for (const kind of variants(["half-filled", "just claimed"], 1))
  scenario(`${kind} slots stay closed after a restart of the replica and a failover`, async (sim) => {
    const disaster = await Disaster.prepare(sim, { hosts: 5, nodes: 2 });
    const { survivor, group, lostKeys, expected } = disaster;
    const lines = await disaster.lines();
    const hostsOf = (master: NodeLine): SimHost[] =>
      group.hosts.filter((host) =>
        lines.some(({ id, masterId, ip }) => ip === host.ip && (masterId ?? id) === master.id),
      );
    const masters = lines.filter(({ slots }) => slots.length > 0);
    const lost = hostsOf(masters.find((master) => !hostsOf(master).includes(survivor))!);
    const lostMasters = masters.filter((master) => hostsOf(master).every((host) => lost.includes(host)));
    lostKeys.splice(
      0,
      Infinity,
      ...[...expected.keys()].filter((key) => lostMasters.some((line) => hasKey(line, key))),
    );
    for (const key of expected.keys())
      expected.set(key, lostKeys.includes(key) ? "old" : await disaster.must("GET", key));
    for (const host of lost) host.kill(true);
    await sim.sleep(5 * NODE_TIMEOUT_MS);
    const claimCount = masters.length - lostMasters.length;
    if (kind === "half-filled") await disaster.fillHalf();
    else expect(await disaster.recover({ isKilled: (changes) => changes >= claimCount })).toBeUndefined();
    await sim.sleep(NODE_TIMEOUT_MS);

    const entryId = survivor.servers[0]!.node!.cluster!.state.myself.id;
    const replica = (await disaster.lines()).find(
      ({ masterId = entryId, ip }) => masterId !== entryId && !lost.some((each) => each.ip === ip),
    )!;
    const host = group.hosts.find(({ ip }) => ip === replica.ip)!;
    const server = host.servers[replica.port - FIRST_PORT]!;
    server.kill();
    host.restartNodes();
    await sim.sleep(3 * NODE_TIMEOUT_MS);
    const master = (await disaster.lines()).find(({ id }) => id === replica.masterId)!;
    group.hosts.find(({ ip }) => ip === master.ip)!.servers[master.port - FIRST_PORT]!.kill();
    await sim.until("the replica is elected", () => server.isMaster);
    await sim.sleep(NODE_TIMEOUT_MS);
    for (const key of lostKeys) expect(await disaster.client.call("SET", key, "early")).toStartWith("-");
    expect(await disaster.recover()).toContain(DONE);
    await disaster.verify();
  });

scenario("a replica opens the slots of a master that returns before they are claimed", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const { survivor, lost, group } = disaster;
  await disaster.strike();
  const index = survivor.servers.findIndex(({ isMaster }) => !isMaster);
  const ownLine = async () => /.*myself.*/.exec(String(await survivor.call(index, "CLUSTER", "NODES")))![0];
  const slot = slotOfKey(disaster.lostKeys[0]!);
  expect(await survivor.call(index, "CLUSTER", "RECOVER", "MARK", slot, slot)).toBe("OK");
  expect(await ownLine()).toContain(`[${slot}->-`);
  for (const host of lost) host.start();
  await group.untilSafe();
  expect(await ownLine()).not.toContain("[");
});

scenario("hosts that return together with higher epochs take no slot back", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const { survivor, lost } = disaster;
  // The other hosts are a majority, so they replace the survivor's master.
  const heals = [cut(sim, survivor.servers, serversOf(lost)), cut(sim, serversOf(lost), survivor.servers)];
  await sim.until(
    "the majority has three masters",
    () => lost.flatMap(({ masters }) => masters).length === 3,
  );
  for (let i = 0; i < 10; i++)
    for (const host of lost) await host.must(host.servers.indexOf(host.masters[0]!), "CLUSTER", "BUMPEPOCH");
  await sim.sleep(2 * NODE_TIMEOUT_MS);
  expect(await disaster.recover()).toContain("still answers");
  await disaster.strike();
  for (const heal of heals) heal();
  expect(await disaster.recover()).toContain(DONE);
  for (const key of disaster.lostKeys.slice(0, 10)) {
    await disaster.must("SET", key, "recovered");
    disaster.expected.set(key, "recovered");
  }

  await sim.sleep(sim.random.pick([0, 61_000])); // CLUSTER FORGET bans a node for a minute
  for (const host of lost) host.start();
  await sim.until("the hosts know their state", () =>
    lost.every(({ problem }) => problem?.includes("has removed this host")),
  );
  expect(await disaster.lines()).toHaveLength(2);
  for (const host of lost)
    for (const index of host.servers.keys()) {
      const owners = (await disaster.lines(host, index)).filter(({ slots }) => slots.length > 0);
      expect(owners.map(({ ip }) => ip)).toEqual([survivor.ip, survivor.ip]);
    }
  await disaster.verify();
  // Even an operator's CLUSTER MEET does not change the owners.
  await survivor.must(0, "CLUSTER", "MEET", lost[0]!.ip, FIRST_PORT);
  await sim.until("the nodes have met", async () => (await disaster.lines()).length > 2);
  await sim.sleep(3 * NODE_TIMEOUT_MS);
  await disaster.verify();
});

scenario("a master that returns between two runs does not open the unfilled slots", async (sim) => {
  const disaster = await Disaster.prepare(sim);
  const { survivor, lost } = disaster;
  const owner = (await disaster.lines()).find((line) => hasKey(line, disaster.lostKeys[0]!))!;
  await disaster.strike();
  expect(await disaster.recover({ isKilled: (changes) => changes >= 3 })).toBeUndefined();
  // The master deletes its keys only two seconds after it has lost its slots.
  lost.find(({ ip }) => ip !== owner.ip)!.wipe();
  for (const host of lost) host.start();
  await sim.sleep(100);
  expect(await disaster.recover()).toContain(DONE);
  expect(await survivor.call(0, "CLUSTER", "NODES")).not.toContain("[");
  await disaster.verify();
});

longScenario("hosts that were started empty before the recovery take the lost slots", async (sim) => {
  const disaster = await Disaster.prepare(sim, ACKS);
  const { lost, group } = disaster;
  for (const host of group.hosts)
    await host.must(host.servers.indexOf(host.masters[0]!), "FUNCTION", "LOAD", LIBRARY);
  await disaster.strike();
  for (const host of lost) host.wipe();
  for (const host of lost) host.start();
  await sim.until("the new hosts wait", () =>
    lost.every(({ problem }) => problem?.includes("slotmesh recover")),
  );
  expect(await disaster.recover()).toContain("with 3 masters");
  await group.untilSafe();
  await disaster.verify();
  for (const host of group.hosts)
    expect(await host.call(host.servers.indexOf(host.masters[0]!), "FCALL", "one", 0)).toBe(1);
});

scenario(
  "restarted nodes keep the cluster's users, and new masters get its libraries and indexes",
  async (sim) => {
    const disaster = await Disaster.prepare(sim, { nodes: 1, replicas: 0 });
    const { survivor, lost, group } = disaster;
    const cluster = await LiveCluster.connect({ host: survivor.ip, port: FIRST_PORT });
    await applyUsers(cluster, parseUsersFile(usersFile("app"), "users.acl"), new RecordingUi(), "save");
    await survivor.must(0, "FUNCTION", "LOAD", LIBRARY);
    await survivor.must(0, "FT.CREATE", "idx", "PREFIX", 1, "doc", "SCHEMA", "n", "NUMERIC");
    await disaster.strike();
    for (const host of lost) host.wipe();
    for (const host of lost) host.start();
    await sim.sleep(3 * NODE_TIMEOUT_MS);
    for (const host of group.hosts) host.kill();
    for (const host of group.hosts) host.start();
    await sim.sleep(5 * NODE_TIMEOUT_MS);
    expect(await survivor.call(0, "DBSIZE")).toContain("users and settings");
    expect(await disaster.recover()).toContain(DONE);
    await group.untilSafe();
    await disaster.verify();
    for (const host of group.hosts) {
      expect(await host.call(0, "ACL", "USERS")).toContain("app");
      expect(await host.call(0, "FCALL", "one", 0)).toBe(1);
      expect(await host.call(0, "FT.SEARCH", "idx", "*")).toEqual([0]);
    }
  },
);

scenario(
  "nothing changes without a loss, in a dry run, with a damaged backup, or if a host returns",
  async (sim) => {
    const disaster = await Disaster.prepare(sim);
    const { lost, group } = disaster;
    lost[0]!.kill();
    await sim.until(
      "its master is replaced",
      () => group.running.flatMap(({ masters }) => masters).length === 3,
    );
    await sim.sleep(NODE_TIMEOUT_MS);
    expect(await disaster.recover()).toStartWith(NOTHING);
    await disaster.strike();
    const plan = await disaster.recover({ path: null, ui: new RecordingUi(() => false) });
    expect(plan).toMatch(/^No copy of 5,46\d slots|^No copy of 2,73\d slots/m);
    expect(plan).toContain("pass --backup");
    const returning = new RecordingUi(async () => {
      await sim.until("the hosts are started", () => lost.every(({ isRunning }) => isRunning));
      await sim.sleep(5000);
      return true;
    });
    const run = disaster.recover({ ui: returning });
    await sim.until("the plan is shown", () => returning.lines.length > 0);
    for (const host of lost) host.start();
    expect(await run).toContain("the cluster has changed");
    await group.untilSafe();
    await disaster.strike();
    append(`${BACKUP}/shard-1.rdb`, "x");
    expect(await disaster.recover()).toContain("The backup is damaged");
    expect(await disaster.lines()).toHaveLength(6);
  },
);

scenario("the replica with the highest offset is promoted, and its sibling follows it", async (sim) => {
  const disaster = await Disaster.prepare(sim, { hosts: 4, nodes: 4, replicas: 3 });
  const { survivor, group } = disaster;
  const [lagging, ...lost] = disaster.lost as [SimHost, SimHost, SimHost];
  const owners = (await disaster.lines()).filter(({ ip }) => lost.some((host) => host.ip === ip));
  const keys = [...disaster.expected.keys()].filter((key) => owners.some((line) => hasKey(line, key)));
  const heal = cut(sim, serversOf(lost), lagging.servers);
  await Promise.all(keys.map((key) => disaster.must("SET", key, "newest")));
  for (const key of keys) disaster.expected.set(key, "newest");
  await sim.sleep(50);
  for (const host of lost) host.kill(true);
  await sim.sleep(3 * NODE_TIMEOUT_MS);
  heal();
  const output = await disaster.recover();
  expect([...output!.match(/^Promote [\d.]+/gm)!]).toEqual(lost.map(() => `Promote ${survivor.ip}`));
  await disaster.verify();
  expect((await disaster.lines()).filter(({ masterId }) => masterId !== undefined)).toHaveLength(
    group.hosts.length,
  );
});

scenario("key-by-key migrations to a survivor keep their keys, and can be finished", async (sim) => {
  const disaster = await Disaster.prepare(sim, ACKS);
  const { survivor, group, expected } = disaster;
  const lines = await disaster.lines();
  const target = lines.find(({ ip, slots }) => ip === survivor.ip && slots.length > 0)!;
  for (const source of lines.filter((line) => line !== target && line.slots.length > 0)) {
    const key = [...expected.keys()].find((each) => hasKey(source, each))!;
    const [slot, host] = [slotOfKey(key), group.hosts.find(({ ip }) => ip === source.ip)!];
    for (const each of [key, `{${key}}-stays`]) await disaster.must("SET", each, "moved");
    expected.set(key, "moved");
    if (!disaster.lostKeys.includes(key)) expected.set(`{${key}}-stays`, "moved");
    // No key of the other two slots moves.
    for (const open of [slot, source.slots[0]!.start, source.slots[0]!.end]) {
      await survivor.must(target.port - FIRST_PORT, "CLUSTER", "SETSLOT", open, "IMPORTING", source.id);
      await host.must(source.port - FIRST_PORT, "CLUSTER", "SETSLOT", open, "MIGRATING", target.id);
    }
    expect(await host.call(source.port - FIRST_PORT, "MIGRATE", target.ip, target.port, key, 0, 1000)).toBe(
      "OK",
    );
  }
  await sim.sleep(100);
  await disaster.strike();
  expect(await disaster.recover()).toContain("Finish the migration of 3 slots");
  const entry = { host: survivor.ip, port: FIRST_PORT };
  const setAcks = (value: string): Promise<void> =>
    setEverywhere(entry, { name: "cluster-write-acks", value, ifUnchanged: "save" }, new RecordingUi());
  await setAcks("0");
  const cluster = await LiveCluster.connect(entry);
  await rebalance(
    cluster,
    { node: "", by: "slots", weights: new Map(), replicaOf: undefined },
    new RecordingUi(),
  );
  await setAcks("1");
  await disaster.rebuild();
});

scenario(
  "if no shard survives, an empty node gets the keys, libraries and indexes of the backup",
  async (sim) => {
    const disaster = await Disaster.prepare(sim, ACKS);
    const { survivor, group } = disaster;
    const master = survivor.servers.indexOf(survivor.masters[0]!);
    await survivor.must(master, "FUNCTION", "LOAD", LIBRARY);
    await survivor.must(master, "FT.CREATE", "idx", "PREFIX", 1, "doc", "SCHEMA", "n", "NUMERIC");
    await survivor.must(master, "FT.ALIASADD", "live", "idx");
    await survivor.must(master, "FT.SYNUPDATE", "idx", "g", "car");
    await disaster.must("HSET", "doc", "n", 1);
    const path = `${BACKUP}-2`;
    await takeBackup({ host: survivor.ip, port: FIRST_PORT }, path);
    survivor.kill();
    survivor.wipe();
    await sim.until(
      "its master is replaced",
      () => group.running.flatMap(({ masters }) => masters).length === 3,
    );
    // Without its agent, the host's nodes get no roles.
    for (const [i, server] of survivor.servers.entries()) {
      server.directives = {
        port: FIRST_PORT + i,
        "cluster-announce-ip": survivor.ip,
        "cluster-node-timeout": NODE_TIMEOUT_MS,
        ...ACKS.directives,
      };
      server.start();
      await sim.until(
        "the node meets",
        async () => (await survivor.call(i, "CLUSTER", "MEET", disaster.lost[0]!.ip, FIRST_PORT)) === "OK",
      );
    }
    await sim.sleep(3000);
    await disaster.strike();
    expect(await disaster.recover({ path })).toContain(DONE);
    for (const i of survivor.servers.keys()) await survivor.must(i, "CONFIG", "SET", "cluster-write-acks", 0);
    await sim.sleep(3000); // for the masters to compare their indexes
    for (const i of survivor.servers.keys()) {
      expect(await survivor.call(i, "FCALL", "one", 0)).toBe(1);
      expect(await survivor.call(i, "FT.SEARCH", "live", "*", "NOCONTENT")).toEqual([1, "doc"]);
      expect(await survivor.call(i, "FT.SYNDUMP", "idx")).toEqual(["car", ["g"]]);
    }
  },
);
