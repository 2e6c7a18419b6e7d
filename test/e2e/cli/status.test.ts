// Tests the output and exit codes of `slotmesh status` against redis-server and slotmesh clusters, including
// clusters with unreachable nodes.
import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { type Child, type ExitResult, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { MAIN, startSlotmesh, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();
const password = "open sesame";
const env = { REDISCLI_AUTH: password };

const command = (...words: (string | number)[]): string[] =>
  [process.execPath, MAIN, "status", ...words].map(String);
const status = (...words: (string | number)[]): Promise<ExitResult & { stdout: string }> =>
  run(command(...words), { env });

/** Polling a node costs less than starting `status` again and again. */
const untilNodeIsOk = (client: Client): Promise<boolean> =>
  eventually(async () => (await client.text("CLUSTER", "INFO")).includes("cluster_state:ok"));

test.each(
  variants(
    [
      ["redis-server", startRedis7],
      ["slotmesh", startSlotmesh],
    ] as const,
    1,
  ),
)("reports a %s master and its replica", async (_, start) => {
  const flags = { "cluster-enabled": "yes", requirepass: password, masterauth: password, save: "" };
  const [master, replica] = await Promise.all([
    start(scope, flags, { password }),
    start(scope, flags, { password }),
  ]);
  const [first, second] = await Promise.all([master.connect(), replica.connect()]);
  await first.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_382);
  await second.ok("CLUSTER", "MEET", "127.0.0.1", master.port);
  const id = await first.text("CLUSTER", "MYID");
  await eventually(
    async () => (await second.text("CLUSTER", "NODES")).includes(`${id} 127.0.0.1`),
    "the replica knows the master",
  );
  await second.ok("CLUSTER", "REPLICATE", id);

  expect(await status(master.port)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining("cluster fail: 2 nodes, 16,383 of 16,384 slots served"),
  });
  await first.ok("CLUSTER", "ADDSLOTS", 16_383);
  await Promise.all([first, second].map(untilNodeIsOk));
  await eventually(async () => (await status(master.port)).code === 0, "the cluster is ok");

  const watch: Child = spawn(scope, command("--port", replica.port, "--watch", "--json"), { env });
  await watch.waitForOutput('"isFollowing":true');
  await first.ok("SET", "key", "value");
  await watch.waitForOutput(/"keys":1,.*"keys":1,/);
  await watch.stop();

  await replica.stop("SIGKILL");
  const { code, stdout } = await status(`127.0.0.1:${master.port}`);
  expect(code).toBe(0);
  expect(stdout).toMatch(new RegExp(`^  ${master.port}  master +0-16383 +16,384 +1 `, "m"));
  expect(stdout).toMatch(
    new RegExp(`^  ${replica.port}  replica +replica of ${master.port} .*Connection refused`, "m"),
  );
});

test("the slots of a dead master are reported as unreachable before the cluster detects the failure", async () => {
  const flags = { "cluster-enabled": "yes", "cluster-node-timeout": 600_000, requirepass: password };
  const [alive, dead] = await Promise.all([
    startSlotmesh(scope, flags, { password }),
    startSlotmesh(scope, flags, { password }),
  ]);
  const [first, second] = await Promise.all([alive.connect(), dead.connect()]);
  await first.ok("CLUSTER", "ADDSLOTSRANGE", 0, 9999);
  await second.ok("CLUSTER", "ADDSLOTSRANGE", 10_000, 16_383);
  await first.ok("CLUSTER", "MEET", "127.0.0.1", dead.port);
  await Promise.all([first, second].map(untilNodeIsOk));
  await eventually(async () => (await status(alive.port)).code === 0, "the cluster is ok");

  await dead.stop("SIGKILL");
  expect(await status(alive.port)).toMatchObject({
    code: 1,
    stdout: expect.stringContaining(
      "cluster fail: 2 nodes, 10,000 of 16,384 slots served, 6,384 unreachable",
    ),
  });
  const { code, stdout } = await status(alive.port, "--json");
  expect([code, JSON.parse(stdout)]).toMatchObject([1, { state: "fail", unreachableSlots: 6384 }]);
  expect(await first.text("CLUSTER", "INFO")).toContain("cluster_state:ok");
});

test("the lag of a replica and the memory limits are shown", async () => {
  const flags = { "cluster-enabled": "yes", save: "", "repl-diskless-sync-delay": 0, maxmemory: "64mb" };
  const servers = await Promise.all([startRedis7(scope, flags), startRedis7(scope, flags)]);
  const [master, replica] = await Promise.all([servers[0].connect(), servers[1].connect()]);
  await master.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await replica.ok("CLUSTER", "MEET", "127.0.0.1", servers[0].port);
  const id = await master.text("CLUSTER", "MYID");
  await eventually(() => replica.ok("CLUSTER", "REPLICATE", id).then(() => true));
  await Promise.all([master, replica].map(untilNodeIsOk));
  await untilReplicating([servers[1].port]);
  const table = async () => (await run(command(servers[0].port))).stdout;
  await eventually(async () => /^cluster ok.* 64\.0 MB +0 B$/ms.test(await table()));

  await replica.ok("CLIENT", "PAUSE", 600_000, "WRITE"); // Redis then applies no write of its master
  await master.ok("SET", "key", "v".repeat(2048));
  expect(await table()).toMatch(/ 64\.0 MB +2\.\d KiB\n(.*\n)?\d+ is 2\.\d KiB behind its master/);
});

test.each([
  ["redis-server", startRedis7],
  ["slotmesh", startSlotmesh],
] as const)("a failed save of %s fails the status only if it stops writes", async (_, start) => {
  const flags = { "cluster-enabled": "yes", requirepass: password, save: "3600 1" };
  const server = await start(scope, flags, { password });
  mkdirSync(join(server.dir, "dump.rdb"));
  const client = await server.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", 0, 16_383);
  await client.must("BGSAVE");
  await eventually(async () => String(await client.ask("SET", "key", "value")).startsWith("-MISCONF"));
  const { code, stdout } = await status(server.port);
  expect(code).toBe(1);
  expect(stdout).toContain("16,384 refusing writes");
  expect(stdout).toContain(`${server.port} cannot write to its disk`);
  await client.ok("CONFIG", "SET", "stop-writes-on-bgsave-error", "no");
  await client.ok("SET", "key", "value");
  expect(await status(server.port)).toMatchObject({ code: 0, stdout: expect.not.stringContaining("disk") });
  await server.stop("SIGKILL");
});

test("a single node is reported as serving every slot", async () => {
  const { port } = await startSlotmesh(scope, { requirepass: password }, { password });
  const { code, stdout } = await status(port, "--json");
  expect(code).toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({
    state: "ok",
    nodes: [{ host: "127.0.0.1", port, role: "master", slots: [[0, 16_383]], keys: 0 }],
  });
});

test("a wrong password and an unreachable node exit with 1", async () => {
  const redis = await startRedis7(scope, { "cluster-enabled": "yes", requirepass: password }, { password });
  expect(await status(redis.port, "--pass", "wrong")).toMatchObject({
    code: 1,
    stdout: "",
    output: expect.stringContaining("rejected AUTH: WRONGPASS"),
  });
  await redis.stop();
  expect(await status(redis.port)).toMatchObject({ code: 1, stdout: "" });
});
