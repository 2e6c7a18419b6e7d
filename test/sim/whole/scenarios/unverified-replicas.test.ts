// A client that may replicate announces an address of its own, to which sentinels and FAILOVER would send a password.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import { type Connection, PORT } from "../connection.ts";
import type { Directives, Server } from "../server.ts";
import { scenario, startStandalone, untilInfo } from "../steps.ts";

const REPLICATION = ["+psync", "+replconf", "+ping"];
const FALSE_PORT = 7777;

async function startWithUsers(sim: Simulation, number: number, directives?: Directives): Promise<Server> {
  const server = await startStandalone(sim, number, {
    ...directives,
    masteruser: "replica",
    masterauth: "replica-password",
  });
  await server.must("ACL", "SETUSER", "replica", "on", ">replica-password", ...REPLICATION);
  await server.must("ACL", "SETUSER", "backup", "on", ">backup-password", ...REPLICATION);
  await server.must("ACL", "SETUSER", "sentinel", "on", ">sentinel-password", "+info");
  return server;
}

async function logIn(server: Server, user: string, password = `${user}-password`): Promise<Connection> {
  const connection = server.connect();
  await connection.must("AUTH", user, password);
  return connection;
}

async function announceFalseReplica(sim: Simulation, master: Server, user: string): Promise<Connection> {
  await master.must("CONFIG", "SET", "repl-diskless-sync-delay", 60); // the client cannot read a snapshot
  const client = await logIn(master, user);
  await client.must("REPLCONF", "listening-port", FALSE_PORT);
  void client.call("PSYNC", "?", -1).catch(() => {});
  await sim.until("the client is listed", async () =>
    String(await master.must("INFO")).includes(`port=${FALSE_PORT}`),
  );
  return client;
}

async function isVerified(reader: Connection, port: number): Promise<boolean | undefined> {
  const lines = String(await reader.must("INFO", "replication")).split("\r\n");
  const line = lines.find((each) => each.includes(`,port=${port},`));
  return line === undefined ? undefined : !line.includes("unverified=1");
}

scenario(
  "a master marks a replica that has only the replicas' password, but not a node with its users",
  async (sim) => {
    const [master, replica] = [await startWithUsers(sim, 1), await startWithUsers(sim, 2)];
    const sentinel = await logIn(master, "sentinel");
    await replica.must("REPLICAOF", master.host, PORT);
    await sim.until("the replica is verified", async () => (await isVerified(sentinel, PORT)) === true);

    await master.must("ACL", "SETUSER", "sentinel", "resetpass", ">rotated");
    expect(await isVerified(sentinel, PORT)).toBe(false);
    await replica.must("ACL", "SETUSER", "sentinel", "resetpass", ">rotated");
    await sim.until("the replica is verified again", async () => (await isVerified(sentinel, PORT)) === true);

    await announceFalseReplica(sim, master, "replica");
    expect(await isVerified(sentinel, FALSE_PORT)).toBe(false);
  },
);

scenario("a replica proves a password that it had before its master", async (sim) => {
  const [master, replica] = [await startWithUsers(sim, 1), await startWithUsers(sim, 2)];
  await replica.must("ACL", "SETUSER", "monitor", "on", ">monitor-password", "+info");
  await replica.must("REPLICAOF", master.host, PORT);
  await untilInfo(sim, replica, "replication", "master_link_status", "up");
  await master.must("ACL", "SETUSER", "monitor", "on", ">monitor-password", "+info");
  const monitor = await logIn(master, "monitor");
  await sim.until("the replica is verified", async () => (await isVerified(monitor, PORT)) === true);
  await sim.sleep(3000);
  expect(await master.must("INFO", "stats")).toContain("sync_full:1\r\nsync_partial_ok:1\r\n");
});

scenario("a master keeps the link of a replica that could not log in again", async (sim) => {
  const [master, replica] = [await startWithUsers(sim, 1), await startWithUsers(sim, 2)];
  await replica.must("REPLICAOF", master.host, PORT);
  await untilInfo(sim, replica, "replication", "master_link_status", "up");
  for (const server of [master, replica])
    await server.must("ACL", "SETUSER", "replica", "resetpass", ">rotated");
  await sim.sleep(3000);
  expect(await replica.must("INFO", "replication")).toContain("master_link_status:up");
});

scenario(
  "FAILOVER chooses a replica that logs in as another user, but has proved masterauth",
  async (sim) => {
    const [master, replica] = [await startWithUsers(sim, 1), await startWithUsers(sim, 2)];
    await replica.must("CONFIG", "SET", "masteruser", "backup", "masterauth", "backup-password");
    await replica.must("REPLICAOF", master.host, PORT);
    await untilInfo(sim, replica, "replication", "master_link_status", "up");
    await master.must("FAILOVER");
    await untilInfo(sim, replica, "replication", "role", "master");
  },
);

scenario("a solo node marks such a replica too", async (sim) => {
  const master = await startWithUsers(sim, 1, { "cluster-enabled": "yes" });
  await announceFalseReplica(sim, master, "replica");
  const sentinel = await logIn(master, "sentinel");
  expect(await isVerified(sentinel, FALSE_PORT)).toBe(false);
  expect(await sentinel.must("INFO", "replication")).toContain("verifies_replicas:1");
});

scenario("FAILOVER does not choose a client that lacks masterauth", async (sim) => {
  const master = await startWithUsers(sim, 1);
  await announceFalseReplica(sim, master, "backup");
  expect(await master.call("FAILOVER")).toContain("has not proved this password");
  expect(await master.must("SET", "key", "value")).toBe("OK");
});

scenario("RESET does not give a replica the rights of the default user", async (sim) => {
  const master = await startWithUsers(sim, 1);
  const [admin, sentinel] = [master.connect(), await logIn(master, "sentinel")];
  const client = await announceFalseReplica(sim, master, "replica");
  await admin.must("CONFIG", "SET", "requirepass", "secret");
  void client.call("RESET");
  await sim.sleep(100);
  expect(await admin.must("CLIENT", "LIST", "TYPE", "replica")).not.toContain("user=default");
  expect(await isVerified(sentinel, FALSE_PORT)).not.toBe(true);
});
