// Tests sentinels as real processes, against a user who publishes a hello or announces a replica on the master.
import { expect, test } from "bun:test";
import { type AddressInfo, createServer } from "node:net";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { MASTER, masterPort, startSentinel, untilWatching } from "../../support/replication/sentinels.ts";
import { startRedis7, startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

/** Opens a port that records what it receives. */
async function recorder(owner: Scope): Promise<{ readonly port: number; text: string }> {
  const server = createServer((socket) => {
    owner.defer(() => void socket.destroy());
    socket.on("data", (chunk) => (recorded.text += chunk.toString())).on("error", () => {});
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  owner.defer(() => void server.close());
  const recorded = { port: (server.address() as AddressInfo).port, text: "" };
  return recorded;
}

async function startMaster() {
  const master = await startRedis7(scope, {}, { password: "master-secret" });
  await (
    await master.connect()
  ).ok("ACL", "SETUSER", "app", "on", ">app", "~*", "&*", "+@all", "-@dangerous");
  const user = await master.connect({ username: "app", password: "app" });
  const trap = await recorder(scope);
  const hello = `127.0.0.1,${trap.port},${"f".repeat(40)},9,${MASTER},127.0.0.1,${trap.port},9`;
  const lines = [
    `sentinel monitor ${MASTER} 127.0.0.1 ${master.port} 2`,
    `sentinel auth-pass ${MASTER} master-secret`,
  ];
  return { master, user, trap, lines, forge: () => user.must("PUBLISH", "__sentinel__:hello", hello) };
}

test("signing sentinels find each other and ignore a user's hello, and Redis's Sentinel finds them", async () => {
  const { master, user, trap, lines, forge } = await startMaster();
  const access = { password: "sentinel-secret" };
  const sentinels = await Promise.all([0, 1].map(() => startSentinel(scope, "slotmesh", lines, access)));
  await Promise.all(sentinels.map((sentinel) => untilWatching(sentinel, 1, 0)));
  await forge();
  for (const sentinel of sentinels) {
    await sentinel.child.waitForOutput("Ignoring a hello");
    expect(sentinel.child.output).not.toContain("can make this sentinel send its passwords");
  }
  await untilWatching(await startSentinel(scope, "redis", lines, access), 2, 0);
  for (const sentinel of sentinels) expect(await masterPort(await sentinel.connect())).toBe(master.port);
  expect(trap.text).toBe("");
  await expect(user.must("REPLCONF", "listening-port", trap.port)).rejects.toThrow("NOPERM");
});

test("a sentinel that accepts plain hellos warns, and the manual's ACL rule stops the hello", async () => {
  const { master, trap, lines, forge } = await startMaster();
  const sentinel = await startSentinel(scope, "slotmesh", ["sentinel-signed-hellos no", ...lines]);
  await sentinel.child.waitForOutput("can make this sentinel send its passwords");
  await untilWatching(sentinel, 0, 0);
  await eventually(async () => (await forge(), trap.text.includes("master-secret")), "the warning is true");
  await (await master.connect()).ok("ACL", "SETUSER", "app", "resetchannels", "&app:*");
  await expect(forge()).rejects.toThrow("NOPERM");
});

test("a client without a login cannot make a sentinel reveal auth-pass", async () => {
  const { master, lines } = await startMaster();
  const connect = async (more: readonly string[], access = {}) =>
    (await startSentinel(scope, "slotmesh", [...lines, ...more], access)).connect();
  const [anonymous, withPeerPass, admin] = await Promise.all([
    connect([]),
    connect(["sentinel sentinel-pass peer-secret"]),
    connect([], { password: "own" }),
  ]);
  for (const request of [
    ["SENTINEL", "CONFIG", "SET", "sentinel-pass", "known"],
    ["SENTINEL", "SET", MASTER, "verify-replicas", "no"],
    ["SENTINEL", "SET", MASTER, "rename-command", "AUTH", "PUBLISH"],
    ["ACL", "SETUSER", "added", "on", ">known", "+@all"],
  ] as const) {
    await expect(anonymous.must(...request)).rejects.toThrow("without a login");
    await admin.ok(...request);
  }
  expect(await withPeerPass.must("SENTINEL", "CONFIG", "GET", "sentinel-pass")).toEqual([]);
  expect(await admin.must("SENTINEL", "CONFIG", "GET", "sentinel-pass")).toEqual(["sentinel-pass", "known"]);
  for (const request of [
    ["SENTINEL", "SET", MASTER, "quorum", 1],
    ["SENTINEL", "SET", MASTER, "auth-pass", "master-secret", "verify-replicas", "no"],
    ["SENTINEL", "CONFIG", "SET", "announce-port", 1],
    ["SENTINEL", "MONITOR", "other", "127.0.0.1", master.port, 1],
    ["SENTINEL", "REMOVE", MASTER],
  ] as const) {
    await expect(withPeerPass.must(...request)).rejects.toThrow("without a login");
    await anonymous.ok(...request);
  }
});

test("a sentinel logs in to a replica with the master's users, but not to an address that a client announces", async () => {
  const config = [
    "user replica on >replica-secret +psync +replconf +ping",
    "masteruser replica",
    "masterauth replica-secret",
  ];
  const start = (flags = {}) =>
    startSlotmesh(
      scope,
      { "cluster-enabled": "no", "repl-diskless-sync-delay": 0, ...flags },
      { config, password: "master-secret" },
    );
  const master = await start();
  const replica = await start({ replicaof: `127.0.0.1 ${master.port}` });
  const trap = await recorder(scope);
  const client = await master.connect({ username: "replica", password: "replica-secret" });
  await client.ok("REPLCONF", "listening-port", trap.port);
  await client.must("PSYNC", "?", -1);
  const sentinel = await startSentinel(scope, "slotmesh", [
    `sentinel monitor ${MASTER} 127.0.0.1 ${master.port} 1`,
    `sentinel auth-pass ${MASTER} master-secret`,
  ]);
  await sentinel.child.waitForOutput(`Ignoring the replica 127.0.0.1:${trap.port}`);
  await sentinel.child.waitForOutput(`+slave slave 127.0.0.1:${replica.port}`);
  await untilWatching(sentinel, 0, 1);
  expect(trap.text).toBe("");
});

test("a sentinel accepts the replicas of a Redis master only if they log in as its user, or if the operator asks", async () => {
  const { master, trap, lines } = await startMaster();
  const admin = await master.connect();
  await admin.ok("ACL", "SETUSER", "copier", "on", ">own", "+psync", "+replconf");
  await admin.ok("ACL", "SETUSER", "narrow", "on", ">master-secret", "&*", "+@all", "-client|list");
  const announce = async (port: number, login?: { username: string; password: string }): Promise<void> => {
    const client = await master.connect(login);
    await client.ok("REPLCONF", "listening-port", port);
    client.write("PSYNC ? -1\r\n");
  };
  const own = await recorder(scope);
  await announce(own.port);
  await (
    await startSentinel(scope, "slotmesh", lines)
  ).child.waitForOutput(`+slave slave 127.0.0.1:${own.port}`);

  await announce(trap.port, { username: "copier", password: "own" });
  await eventually(async () => String(await admin.must("INFO")).includes(`port=${trap.port}`));
  await (await startSentinel(scope, "slotmesh", lines)).child.waitForOutput("Ignoring the replica");
  expect(trap.text).toBe("");

  const narrow = await startSentinel(scope, "slotmesh", [...lines, `sentinel auth-user ${MASTER} narrow`], {
    password: "own",
  });
  await narrow.child.waitForOutput(`SENTINEL SET ${MASTER} verify-replicas no`);
  expect(trap.text).toBe("");
  const operator = await narrow.connect();
  await expect(operator.must("SENTINEL", "SET", MASTER, "verify-replicas", "maybe")).rejects.toThrow(
    "Invalid",
  );
  await operator.ok("SENTINEL", "SET", MASTER, "verify-replicas", "no");
  await narrow.child.waitForOutput(`+slave slave 127.0.0.1:${own.port}`);

  const trusting = await startSentinel(scope, "slotmesh", [
    ...lines,
    `sentinel verify-replicas ${MASTER} no`,
  ]);
  await trusting.child.waitForOutput("allow PSYNC and SYNC only to trusted users");
  await trusting.child.waitForOutput(`+slave slave 127.0.0.1:${trap.port}`);
});
