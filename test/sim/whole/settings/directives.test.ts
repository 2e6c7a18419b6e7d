// The settings that `slotmesh config set` gives a cluster whose nodes cannot rewrite their configuration.
import { expect } from "bun:test";
import { addReplica, killAndRestart, scenario, shutDown, start, untilInfo, untilLogged } from "../steps.ts";
import { SettingsBed, tryLogin } from "./bed.ts";

scenario("a setting survives restarts, and reaches a node that was down and a new node", async (sim) => {
  const bed = await SettingsBed.start(sim);
  const away = bed.servers.at(-1)!;
  away.kill();
  await bed.set("maxmemory-policy", "allkeys-lru");
  await bed.set("save", "900 1");
  await bed.set("client-output-buffer-limit", "pubsub 1 1 1");
  await bed.set("client-output-buffer-limit", "normal 2000000 2000000 2");
  await start(sim, away);
  await bed.cluster.untilHealthy();
  await bed.restartAll();
  await addReplica(
    bed.cluster,
    bed.servers.find(({ isMaster }) => isMaster)!,
  );
  expect(await bed.valuesOf("maxmemory-policy")).toEqual(new Set(["allkeys-lru"]));
  expect(await bed.valuesOf("save")).toEqual(new Set(["900 1"]));
  expect([...(await bed.valuesOf("client-output-buffer-limit"))]).toEqual([
    expect.stringMatching(/^normal 2000000 .* pubsub 1 1 1$/),
  ]);
});

scenario("an edited directive takes effect, even if it names the default", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  await bed.set("maxmemory-policy", "allkeys-lru");
  await bed.set("hz", "20");
  // All servers share this object, including the new one.
  Object.assign(bed.servers[0]!.directives, { "maxmemory-policy": "noeviction" });
  await bed.restartAll();
  await addReplica(bed.cluster, bed.servers[0]!);
  expect(await bed.valuesOf("maxmemory-policy")).toEqual(new Set(["noeviction"]));
  expect(await bed.valuesOf("hz")).toEqual(new Set(["20"]));
  await bed.set("maxmemory-policy", "volatile-ttl");
  await bed.restartAll();
  expect(await bed.valuesOf("maxmemory-policy")).toEqual(new Set(["volatile-ttl"]));
});

scenario("a node that adopts appendonly keeps the keys of its snapshot", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  const away = bed.servers[2]!;
  await away.must("SET", "foo", "value");
  await away.must("SAVE");
  away.kill();
  await bed.set("appendonly", "yes");
  await start(sim, away);
  const hasAof = async () =>
    /aof_enabled:1.*aof_rewrite_in_progress:0/s.test(String(await away.call("INFO")));
  await sim.until("the node has an AOF", hasAof);
  await killAndRestart(sim, away);
  expect(await bed.cluster.retry(away, "GET", "foo")).toBe("value");
  expect(await bed.valuesOf("appendonly")).toEqual(new Set(["yes"]));
});

scenario("a node that has lost its entries does not replace the AOF that it has not loaded", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  const server = bed.servers[2]!;
  await bed.set("appendonly", "yes");
  await server.must("SET", "foo", "value");
  await untilInfo(sim, server, "persistence", "aof_rewrite_in_progress", "0");
  await shutDown(sim, server);
  sim.disk.rmSync(`${server.volume.root}/nodes.conf.settings`);
  // With this record, which 0.5.0 did not write, the node would refuse to start.
  sim.disk.rmSync(`${server.volume.root}/appendonly.aof.dump`);
  await untilLogged(sim, server.start(), "Cannot apply the cluster's appendonly: the AOF is newer");
  server.directives = { ...server.directives, appendonly: "yes" };
  await killAndRestart(sim, server);
  expect(await bed.cluster.retry(server, "GET", "foo")).toBe("value");
});

scenario("a node that misses the return of the AOF replaces its earlier AOF", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  const away = bed.servers[2]!;
  await bed.set("appendonly", "yes");
  await untilInfo(sim, away, "persistence", "aof_rewrite_in_progress", "0");
  await bed.set("appendonly", "no");
  away.kill();
  await bed.set("appendonly", "yes");
  await untilInfo(sim, away.start(), "persistence", "aof_enabled", "1");
});

scenario("concurrent changes of one directive end with one value", async (sim) => {
  const bed = await SettingsBed.start(sim);
  for (let round = 1; round <= 5; round++) {
    await Promise.all(bed.servers.slice(0, 3).map((entry, i) => bed.set("timeout", `${round}00${i}`, entry)));
    const values = await bed.valuesOf("timeout");
    expect([...values]).toEqual([expect.stringContaining(`${round}00`)]);
  }
});

scenario("requirepass reaches other nodes only as a hash, and survives a restart", async (sim) => {
  const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0 });
  const [server] = bed.servers;
  server!.directives = { masteruser: "node", masterauth: "node", user: "node on >node +@all" };
  await killAndRestart(sim, server!);
  expect(await bed.set("requirepass", "hunter2")).toStartWith("requirepass is set on 1 node.");
  const { entries } = JSON.parse(server!.volume.read("nodes.conf.settings")!.toString());
  expect(entries.join()).toMatch(/^(?!.*hunter2).*"requirepass"/);
  server!.kill();
  server!.start();
  await sim.until(
    "the password works",
    async () => (await tryLogin(server!, "default", "hunter2"))[0] === "OK",
  );
  expect((await tryLogin(server!, "default", "other"))[0]).toStartWith("-WRONGPASS");
});

for (const cause of ["has lost nodes.conf", "leaves cluster mode"])
  scenario(
    `a node with only flags that ${cause} warns that it ignores the cluster's settings`,
    async (sim) => {
      const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0 });
      const server = bed.servers[0]!;
      await bed.set("hz", "20");
      await shutDown(sim, server);
      server.directives = { ...server.directives, aclfile: "" };
      if (cause === "has lost nodes.conf") sim.disk.rmSync(`${server.volume.root}/nodes.conf`);
      else server.directives = { ...server.directives, "cluster-enabled": "no" };
      const warning = untilLogged(sim, server, "Ignoring the cluster's users and settings");
      await Promise.all([warning, start(sim, server)]);
      expect(await bed.valuesOf("hz")).toEqual(new Set(["10"]));
    },
  );

scenario(
  "a node with only flags warns at CLUSTER RESET that it loses the cluster's settings",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0 });
    const server = bed.servers[0]!;
    server.directives = { ...server.directives, aclfile: "" };
    await killAndRestart(sim, server);
    await bed.set("hz", "20");
    const warning = untilLogged(sim, server, "a restart loses the cluster's users and settings");
    await Promise.all([warning, server.must("CLUSTER", "RESET")]);
    expect(server.volume.read("nodes.conf.settings")).toBeUndefined();
  },
);

scenario("a change of only the event classes that CONFIG GET omits counts as a change", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  await bed.set("notify-keyspace-events", "KEA");
  for (const classes of ["KEAo", "KEAn", "KEA"])
    expect(await bed.set("notify-keyspace-events", classes)).not.toContain("already");
});
