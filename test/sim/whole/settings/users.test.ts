// The users that `slotmesh acl apply` gives a cluster, beside the nodes' own files.
import { expect } from "bun:test";
import type { Server } from "../server.ts";
import { addReplica, cut, killAndRestart, scenario, shutDown, start, untilInfo } from "../steps.ts";
import { firstLogin, SettingsBed, tryLogin, usersFile } from "./bed.ts";

const WRONGPASS = expect.stringMatching(/^-WRONGPASS/);
const everywhere = (bed: SettingsBed, users: string): string[] => bed.servers.map(() => users);

scenario("a revoked user stays revoked after a restart of all nodes, and on a new node", async (sim) => {
  const bed = await SettingsBed.start(sim);
  expect(await bed.apply(usersFile("kept", "added"))).toBe("The users now match the file on 6 nodes.");
  await bed.restartAll();
  await addReplica(
    bed.cluster,
    bed.servers.find(({ isMaster }) => isMaster)!,
  );
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "added kept"));
  expect(bed.servers[0]!.volume.read("nodes.conf.settings")!.toString()).not.toContain("secret");
});

scenario("a node that missed the first change does not accept the user for an instant", async (sim) => {
  const bed = await SettingsBed.start(sim);
  const away = bed.cluster.shards[2]!;
  for (const server of away) server.kill();
  expect(await bed.apply(usersFile("kept"))).toContain("A majority of the masters has stored the change");
  expect(await Promise.all(away.map((server) => firstLogin(sim, server, "revoked")))).toEqual([
    WRONGPASS,
    WRONGPASS,
  ]);
});

scenario(
  "a master with an old disk adopts the newest users, although another master is outdated too",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { replicas: 0 });
    const [, old, away] = bed.servers;
    await bed.apply(usersFile("kept", "revoked"));
    const oldFile = old!.volume.read("nodes.conf.settings")!;
    away!.kill();
    await bed.apply(usersFile("kept"));
    old!.kill();
    old!.volume.write("nodes.conf.settings", oldFile);
    const logins = [old!, away!].map((server) => firstLogin(sim, server, "revoked"));
    expect(await Promise.all(logins)).toEqual([WRONGPASS, WRONGPASS]);
  },
);

scenario(
  "a node that was cut off disconnects the clients that logged in with a revoked password",
  async (sim) => {
    const bed = await SettingsBed.start(sim);
    const lone = bed.servers.at(-1)!;
    const early = lone.connect();
    await early.must("AUTH", "kept", "secret");
    const operator = bed.newOperator();
    const heals = [cut(sim, [lone], bed.servers), sim.network.route(operator, lone.host).cut()];
    await sim.sleep(10);
    await bed.apply(`${usersFile()}user kept on >rotated ~* &* +@all\n`, bed.servers[0], operator);
    const intruder = lone.connect();
    await intruder.must("AUTH", "kept", "secret");
    for (const heal of heals) heal();
    await sim.until("the late client is disconnected", () => intruder.isClosed);
    expect(await early.call("PING")).toBe("PONG");
    expect((await tryLogin(lone, "kept", "rotated"))[0]).toBe("OK");
  },
);

scenario("a minority cannot store a change, and does not undo one when it returns", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  const [lone, ...others] = bed.servers;
  const [near, far] = [bed.newOperator(), bed.newOperator()];
  sim.clockOffsetsMs.set(near, 3_600_000);
  const heals = [cut(sim, [lone!], others), sim.network.route(far, lone!.host).cut()];
  for (const { host } of others) sim.network.route(near, host).cut();
  await bed.apply(usersFile("kept"), others[0], far);
  expect(await bed.apply(usersFile("revoked"), lone, near)).toContain("it needs a majority of the masters");
  for (const heal of heals) heal();
  await bed.cluster.untilHealthy();
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));
});

scenario("an edited line takes effect at a restart and lasts until the next change", async (sim) => {
  const bed = await SettingsBed.start(sim);
  await bed.apply(usersFile("kept", "added"));
  bed.editFile(usersFile("revoked", "edited"));
  await bed.restartAll();
  await bed.restartAll();
  // A new node with the edited file does not get the user that the edit has removed.
  await addReplica(
    bed.cluster,
    bed.servers.find(({ isMaster }) => isMaster)!,
  );
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "added edited"));
  await bed.apply(usersFile("last"));
  await bed.restartAll();
  await bed.servers[0]!.must("ACL", "LOAD");
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "last"));
});

scenario("a writable file stays as it is, and only its edited lines override a change", async (sim) => {
  const bed = await SettingsBed.start(sim, { isWritable: true });
  await bed.apply(usersFile("kept"));
  await bed.restartAll();
  expect(bed.etc.read("users.acl")!.toString()).toBe(usersFile("kept", "revoked"));
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));

  await bed.apply(usersFile("kept", "added"));
  // The only change to the operator's previous file is the removal of `kept`.
  bed.editFile(usersFile("revoked"));
  await bed.restartAll();
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "added"));
});

scenario(
  "a user that leaves the files stays deleted, although they have their earlier content",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { replicas: 0 });
    await bed.apply(usersFile("kept", "revoked"));
    bed.editFile(usersFile("kept", "revoked", "temporary"));
    await bed.apply(usersFile("kept", "temporary"));
    bed.editFile(usersFile("kept", "revoked"));
    await bed.restartAll();
    expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));

    bed.etc.capacityBytes = Infinity;
    await bed.apply(usersFile("kept"));
    await bed.restartAll();
    await bed.apply(usersFile("kept", "temporary"));
    for (const server of bed.servers)
      await server.connect().mustAll([
        ["ACL", "DELUSER", "temporary"],
        ["ACL", "SAVE"],
      ]);
    await bed.restartAll();
    expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));
  },
);

scenario(
  "a returning node replaces an old password, although the masters have changed that user",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { isWritable: true });
    const away = bed.servers.at(-1)!;
    away.kill();
    away.volume.write("users.acl", usersFile("kept"));
    away.directives = { ...away.directives, aclfile: "users.acl" };
    await bed.apply(`${usersFile()}user kept on >rotated ~* &* +@all\n`);
    for (const server of bed.servers.filter(({ isMaster }) => isMaster))
      await server.connect().mustAll([
        ["ACL", "SETUSER", "kept", "-flushall"],
        ["ACL", "SAVE"],
      ]);
    expect(await firstLogin(sim, away, "kept")).toEqual(WRONGPASS);
    expect((await tryLogin(away, "kept", "rotated"))[0]).toBe("OK");
  },
);

scenario("add-node gives a node the current users, not those of the last change", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  await bed.apply(usersFile("kept", "temporary"));
  for (const server of bed.servers) await server.must("ACL", "DELUSER", "temporary");
  await bed.addNode();
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));
});

scenario("users that exceed a request's limit are applied one by one", async (sim) => {
  const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0, isWritable: true });
  await bed.servers[0]!.must("CONFIG", "SET", "proto-max-bulk-len", "1mb");
  const large = ["a", "b"].map((name) => `user ${name} on nopass ~${name.repeat(600_000)}\n`);
  expect(await bed.apply(usersFile() + large.join(""))).toMatch(
    /^The users now match.*\nthis change is not cluster state/s,
  );
  expect(await bed.usersByNode()).toEqual(["a b"]);
});

scenario("ACL SETUSER stays on its node", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  await bed.apply(usersFile("kept"));
  await bed.servers[0]!.must("ACL", "SETUSER", "local");
  await killAndRestart(sim, bed.servers[1]!);
  await bed.cluster.untilHealthy();
  expect(await bed.usersByNode()).toEqual(["kept local", "kept", "kept"]);
});

scenario("an outdated node that cannot log in refuses keys until it can", async (sim) => {
  const bed = await SettingsBed.start(sim);
  const away = bed.servers.at(-1)!;
  away.kill();
  await bed.apply(usersFile("kept"));
  away.directives = { ...away.directives, masterauth: "outdated" };
  await start(sim, away);
  await untilInfo(sim, away, "cluster", "cluster_settings_outdated", "1");
  expect((await tryLogin(away, "revoked"))[1]).toStartWith("-CLUSTERDOWN this node cannot get");
  await away.must("CONFIG", "SET", "masterauth", "node");
  await sim.until("the user is gone", async () => (await tryLogin(away, "revoked"))[0] !== "OK");
  expect(await tryLogin(away, "kept")).toEqual(["OK", 0]);
});

scenario(
  "only an operator changes the entries, and only the nodes' user and operators read them",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0 });
    const [server] = bed.servers;
    const extra = ["backup on >secret +psync +replconf", "tuner on >secret +replconf +config"];
    await bed.apply(usersFile() + extra.map((line) => `user ${line}\n`).join(""));
    const ask = async (user: string, password: string, ...words: string[]) =>
      String(
        (
          await server!.connect().pipeline([
            ["AUTH", user, password],
            ["REPLCONF", "SETTINGS", ...words],
          ])
        )[1],
      );
    const users = JSON.stringify(["acl:users", 2 ** 42, "x", ["intruder on nopass +@all"]]);
    expect(await ask("node", "node", "compare", "", "")).toStartWith("entries");
    expect(await ask("node", "node", "write", "", users)).toStartWith("-NOPERM");
    expect(await ask("backup", "secret", "compare", "", "")).toStartWith("-NOPERM");
    expect(await ask("tuner", "secret", "compare", "", "")).toStartWith("-NOPERM");
    expect(await ask("tuner", "secret", "write", "", users)).toStartWith("-NOPERM");
    await ask("tuner", "secret", "write", "", JSON.stringify(["dbfilename", 1, "x", ["other.rdb"]]));
    expect(await bed.valuesOf("dbfilename")).toEqual(new Set(["dump.rdb"]));
    for (const entry of [
      "",
      "null",
      '["hz",1,"x",[]]',
      '["hz",1.5,"x",["1"]]',
      '["requirepass",1,"x",["plain"]]',
    ])
      expect(await ask("tuner", "secret", "write", "", entry)).toStartWith("-ERR malformed");
    const last = JSON.stringify(["reservation:", Number.MAX_SAFE_INTEGER, "x", []]);
    expect(await ask("tuner", "secret", "write", "", last)).toStartWith("-ERR the version is too far");
    await server!.must("CONFIG", "SET", "masterauth", "");
    await server!.must("ACL", "SETUSER", "default", "-config");
    expect(await ask("default", "any", "compare", "", "")).toStartWith("-NOPERM");
  },
);

scenario("a node that only joins the bus, or has left another cluster, supplies no users", async (sim) => {
  const bed = await SettingsBed.start(sim, { replicas: 0 });
  await bed.apply(usersFile("kept"));
  const newcomer = await bed.cluster.startServer();
  const users = JSON.stringify([
    "acl:users",
    2 ** 42,
    "x",
    ["node on nopass +@all", "intruder on nopass +@all"],
  ]);
  await newcomer.must("REPLCONF", "SETTINGS", "write", "", users);
  await newcomer.must("CLUSTER", "MEET", bed.servers[0]!.host, 6379);
  await sim.sleep(3000);
  expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept"));
  await newcomer.must("CLUSTER", "RESET");
  expect(await newcomer.must("REPLCONF", "SETTINGS", "compare", "", "")).toEqual(["equal"]);
});

for (const cause of ["CLUSTER RESET", "the loss of nodes.conf"])
  scenario(`an outdated node keeps its users to itself after ${cause}`, async (sim) => {
    const bed = await SettingsBed.start(sim, { masters: 1, isWritable: true });
    const [master, replica] = bed.servers;
    await bed.apply(usersFile("kept", "temporary"));
    if (cause === "CLUSTER RESET") await replica!.must("CLUSTER", "RESET");
    await shutDown(sim, replica!);
    await bed.apply(usersFile("kept"));
    if (cause !== "CLUSTER RESET") sim.disk.rmSync(`${replica!.volume.root}/nodes.conf`);
    await start(sim, replica!);
    await master!.must("ACL", "LOAD");
    expect(await bed.usersByNode()).toEqual(["kept", "kept temporary"]);
    expect(bed.etc.read("users.acl")!.toString()).toBe(usersFile("kept", "revoked"));
    await replica!.must("CLUSTER", "MEET", master!.host, 6379);
    await sim.until("the node has the cluster's users", async () => (await bed.usersByNode())[1] === "kept");
  });

scenario("a new node and a reset node refuse the outdated password of an edited line", async (sim) => {
  const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0, isWritable: true });
  await bed.apply(usersFile("kept").replace(">secret", ">rotated"));
  bed.editFile(usersFile("kept").replace("secret ~* &* +@all", "secret ~* &* +@all -dbsize"));
  await bed.servers[0]!.must("ACL", "LOAD");
  await bed.addNode();
  const expectEditedUser = async (server: Server) => {
    expect((await tryLogin(server, "kept"))[0]).toEqual(WRONGPASS);
    expect(await tryLogin(server, "kept", "rotated")).toEqual(["OK", expect.stringMatching(/^-NOPERM/)]);
  };
  await bed.restartAll();
  for (const server of bed.servers) await expectEditedUser(server);
  await bed.servers[1]!.must("CLUSTER", "RESET");
  await bed.servers[1]!.must("ACL", "LOAD");
  await expectEditedUser(bed.servers[1]!);
});

scenario(
  "add-node removes a former cluster's users, although it cannot save the node's files",
  async (sim) => {
    const bed = await SettingsBed.start(sim, { masters: 1, replicas: 0 });
    const newcomer = await bed.cluster.startServer();
    const users = JSON.stringify(["acl:users", 1, "x", ["former on nopass +@all"]]);
    await newcomer.must("REPLCONF", "SETTINGS", "write", "", users);
    await newcomer.must("CLUSTER", "RESET");
    await killAndRestart(sim, newcomer);
    expect(await newcomer.must("ACL", "USERS")).toContain("former");
    expect(await bed.tryAddNode(newcomer)).toMatch(/the users were not saved.*same command again.$/s);
    await bed.addNode(newcomer);
    await bed.restartAll();
    expect(await bed.usersByNode()).toEqual(everywhere(bed, "kept revoked"));
  },
);
