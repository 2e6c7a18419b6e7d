// Tests `slotmesh chaos`, which injects faults into a cluster started by `slotmesh cluster`.
import { beforeAll, expect, test } from "bun:test";
import { existsSync, mkdirSync, rmdirSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { clusterInfo, info, nodesOf, untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, type ExitResult, run, spawn } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { redisCli } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
/**
 * A private TMPDIR, which is removed after the tests. A killed cluster leaves its control socket and other
 * files there.
 */
const env = { TMPDIR: tempDir(scope) };

async function startCluster(...flags: readonly (string | number)[]): Promise<Child> {
  const child = spawn(scope, [...slotmesh(TESTED_RUNTIME), "cluster", ...flags.map(String)], { env });
  await child.waitForOutput("next: ");
  return child;
}

const attempt = (...words: readonly (string | number)[]): Promise<ExitResult> =>
  run([...slotmesh(TESTED_RUNTIME), "chaos", ...words.map(String)], { env });

let ports: readonly number[] = [];

async function chaos(...words: readonly (string | number)[]): Promise<string> {
  const { code, output } = await attempt("--port", ports[0]!, ...words);
  expect({ code, output }).toMatchObject({ code: 0 });
  return output;
}

const pidOf = async (port: number): Promise<string | undefined> => (await info(port, "server"))["process_id"];

const roleOf = async (port: number): Promise<string | undefined> => (await info(port, "replication"))["role"];

const acceptsConnections = (port: number): Promise<boolean> =>
  Client.open(port).then(
    (client) => {
      client.close();
      return true;
    },
    () => false,
  );

beforeAll(async () => {
  const first = await freePortRun(6);
  ports = Array.from({ length: 6 }, (_, i) => first + i);
  await startCluster("--port", first, "--cluster-node-timeout", DETECTION_MS, "--cluster-fast-fail", "yes");
});

test("a killed master is failed over, stays down, and rejoins as a replica after restart", async () => {
  const [master, , , replica] = ports as [number, number, number, number];
  await chaos("kill", master);
  await eventually(async () => (await roleOf(replica)) === "master");
  expect(await acceptsConnections(master)).toBe(false);
  expect(await attempt("--port", master, "kill", replica, master)).toMatchObject({ code: 1 });
  expect(await acceptsConnections(replica)).toBe(true);
  await chaos("restart", master);
  await eventually(async () => (await roleOf(master)) === "slave");
  await untilAgreed(ports);
});

test("stop shuts a node down, and restart runs the same node in a new process", async () => {
  const port = ports[4]!;
  const before = { process: await pidOf(port), id: (await nodesOf(port))[0]?.id };
  await chaos("stop", port);
  expect(await acceptsConnections(port)).toBe(false);
  await chaos("restart", port);
  const between = await pidOf(port);
  expect(between).not.toBe(before.process);
  await chaos("restart", port);
  expect(await pidOf(port)).not.toBe(between);
  expect((await nodesOf(port)).find(({ id }) => id === before.id)?.port).toBe(port);
});

test.each([
  ["an AOF", []],
  ["no persistence", ["--save", ""]],
])("with %s, restart keeps a master's keys unless --lose-data is given", async (_, settings) => {
  const port = await freePortRun(2);
  const cluster = await startCluster("--port", port, "--masters", 1, ...settings);
  const restart = (...flags: readonly string[]): Promise<ExitResult> =>
    attempt("--port", port, "restart", ...flags, port);
  await redisCli(["-p", port, "set", "key", "value"]);
  expect((await restart()).output).toMatch(/^\d+ was restarted as process \d+\n$/);
  expect((await info(port, "keyspace"))["db0"]).toStartWith("keys=1,");

  if (settings.length === 0) {
    expect(await attempt("--port", port, "kill", port)).toMatchObject({ code: 0 });
    expect(await restart()).toMatchObject({ code: 0 });
  } else {
    const { dir } = Object.fromEntries([(await redisCli(["-p", port, "config", "get", "dir"])).split("\n")]);
    mkdirSync(`${dir}/dump.rdb`); // a directory at this path makes the save fail; mkdirSync also checks that the previous restart left no RDB file
    expect(await restart()).toMatchObject({ code: 1, output: expect.stringContaining("could not save") });
    rmdirSync(`${dir}/dump.rdb`);
  }
  expect((await info(port, "keyspace"))["db0"]).toStartWith("keys=1,");

  expect((await restart("--lose-data")).output).toEndWith("without its keys\n");
  expect(await redisCli(["-p", port, "dbsize"])).toBe("0\n");
  await eventually(
    async () => (await redisCli(["-p", port + 1, "dbsize"])) === "0\n",
    "the replica is empty",
  );
  const misplaced = await attempt("--port", port, "kill", "--lose-data", port);
  expect(misplaced).toMatchObject({ code: 1, output: expect.stringContaining("only for restart") });
  await cluster.stop();
});

test("a paused node does not reply until it is resumed", async () => {
  const port = ports[5]!;
  const client = await Client.open(port);
  await chaos("pause", `127.0.0.1:${port}`);
  let isAnswered = false;
  const answer = client.ask("PING").then((reply) => {
    isAnswered = true;
    return reply;
  });
  const isMarkedFailed = async (): Promise<boolean> =>
    (await nodesOf(ports[1]!)).some((node) => node.port === port && node.flags.includes("fail"));
  await eventually(isMarkedFailed, "another node marks the paused node as FAIL");
  expect(isAnswered).toBe(false);
  expect(await attempt("--port", ports[0]!, "failover", port)).toMatchObject({
    code: 1,
    output: expect.stringContaining("paused"),
  });
  await chaos("resume", port);
  expect(await answer).toBe("PONG");
  client.close();
});

test("failover promotes a replica, and given a master names the replica to use", async () => {
  await chaos("heal");
  const replica = (await nodesOf(ports[0]!)).find(({ flags }) => flags.includes("slave"))!.port;
  await chaos("failover", replica);
  expect(await roleOf(replica)).toBe("master");
  const refused = await attempt("--port", ports[0]!, "failover", replica);
  expect(refused).toMatchObject({ code: 1, output: expect.stringContaining(`node ${replica} is a master`) });
  const master = await eventually(
    async () =>
      /chaos failover (\d+)/.exec((await attempt("--port", ports[0]!, "failover", replica)).output)?.[1],
    "the error names the former master, which is now the replica",
  );
  expect((await info(Number(master), "replication"))["master_port"]).toBe(String(replica));
});

test("heal restores a healthy cluster, and no key of a killed master is lost", async () => {
  await chaos("heal");
  const keys = Array.from({ length: 30 }, (_, i) => `key${i}`);
  const askEach = async (request: (key: string) => string): Promise<string> => {
    const stdin = keys.map((key) => `${request(key)}\n`).join("");
    return (await redisCli(["-c", "-p", ports[0]!], { stdin })).replaceAll(/^-> .*\n/gm, "");
  };
  expect(await askEach((key) => `set ${key} ${key}`)).toBe("OK\n".repeat(keys.length));
  const masters = (await nodesOf(ports[0]!)).filter(({ flags }) => flags.includes("master"));
  await chaos("kill", masters[0]!.port);
  await chaos("pause", masters[1]!.port);
  expect(await chaos("heal")).toContain("the cluster is healthy");
  expect((await untilAgreed(ports)).length).toBe(6);
  expect(await askEach((key) => `get ${key}`)).toBe(`${keys.join("\n")}\n`);
});

test("random faults are reproducible with --seed, and leave the cluster healthy", async () => {
  const faults = async (seed: number): Promise<readonly string[]> => {
    const output = await chaos("--for", 3, "--seed", seed);
    expect(output.trimEnd()).toEndWith("the cluster is healthy");
    return output.match(/^.+(?=, for )/gm) ?? [];
  };
  const first = await faults(7);
  const again = await faults(7);
  expect(first.length).toBeGreaterThan(0);
  expect(again[0]).toBe(first[0]!);
  await untilAgreed(ports);
});

test("invalid arguments are rejected with a hint", async () => {
  const [first] = ports as [number];
  const refusals = [
    [["puase", first], "did you mean 'pause'?"],
    [["drop", "0.1", first], "specify a loss rate"],
    [["delay", "all", "all", 5, 5], "specify senders"],
    [["heal", first], "heal takes no arguments"],
    [["--sede", 3, "heal"], "did you mean '--seed'?"],
  ] as const;
  for (const [words, hint] of refusals)
    expect(await attempt("--port", first, ...words)).toMatchObject({
      code: 1,
      output: expect.stringContaining(hint),
    });
  expect(await attempt("--port", ports[1]!, "heal")).toMatchObject({
    code: 1,
    output: expect.stringMatching(
      new RegExp(`no cluster has ${ports[1]} as its first port.* --port ${first}\\b`),
    ),
  });
});

test("random faults stop when standard output is closed", async () => {
  const command = [...slotmesh(TESTED_RUNTIME), "chaos", "--port", String(ports[0]), "--for", "3600"].join(
    " ",
  );
  const { output } = await run(["sh", "-c", `${command} | head -1`], { env }); // returns when both processes have exited
  expect(output).toStartWith("use --seed ");
  await chaos("heal");
});

test("a socket directory that other users can access is rejected, and the error names it", async () => {
  const TMPDIR = tempDir(scope);
  const shared = `${TMPDIR}/slotmesh-${process.getuid!()}`;
  mkdirSync(shared, { mode: 0o755 });
  const { code, output } = await run([...slotmesh(TESTED_RUNTIME), "chaos", "heal"], { env: { TMPDIR } });
  expect({ code, output }).toEqual({ code: 1, output: expect.stringContaining(`${shared}: `) });
});

test("paused nodes exit when their supervisor is killed", async () => {
  const port = await freePortRun(2);
  const cluster = await startCluster("--masters", 1, "--replicas", 1, "--port", port);
  const processes = await Promise.all([port, port + 1].map(pidOf));
  expect(await attempt("--port", port, "pause", "all")).toMatchObject({ code: 0 });
  await cluster.stop("SIGKILL");
  const areGone = (): boolean => processes.every((pid) => !existsSync(`/proc/${pid}`));
  await eventually(areGone, "both processes have exited");
});

test("--port selects one of two clusters, and the stale socket of a killed cluster does not block a new one", async () => {
  const port = await freePortRun(1);
  const flags = ["--masters", 1, "--replicas", 0, "--port", port];
  const killed = await startCluster(...flags);
  expect(await attempt("resume", port)).toMatchObject({
    code: 1,
    output: expect.stringContaining(`--port ${port}`),
  });
  await killed.stop("SIGKILL");
  await eventually(async () => !(await acceptsConnections(port)), "the killed cluster's node has exited");
  expect(await attempt("--port", port, "resume", port)).toMatchObject({ code: 1 });
  await startCluster(...flags);
  const before = await pidOf(port);
  expect(await attempt("--port", port, "restart", port)).toMatchObject({ code: 0 });
  expect(await pidOf(port)).not.toBe(before);
});

test("a partitioned master is failed over, stays isolated across a restart, and becomes a replica after heal", async () => {
  await chaos("heal");
  const nodes = await nodesOf(ports[0]!);
  const master = nodes.find(({ flags }) => flags.includes("master"))!;
  const replica = nodes.find((node) => node.master === master.id)!;
  const isReplaced = async (): Promise<boolean> => (await roleOf(replica.port)) === "master";
  await chaos("partition", master.port);
  await eventually(isReplaced, "the replica is promoted");
  const isIsolated = async (): Promise<boolean> =>
    (await clusterInfo(master.port))["cluster_state"] === "fail" && (await roleOf(master.port)) === "master";
  await eventually(isIsolated, "the isolated master reports cluster_state:fail");
  await chaos("restart", master.port);
  await eventually(isIsolated, "the restarted master is still isolated");
  await chaos("heal");
  expect(await roleOf(master.port)).toBe("slave");
});

test("delay slows traffic in either direction, and drop stalls it, until heal", async () => {
  // Neither a stall nor the outage may cause a failover or CLUSTERDOWN.
  for (const port of ports) await redisCli(["-p", port, "config", "set", "cluster-node-timeout", 60_000]);
  const nodes = await nodesOf(ports[0]!);
  const replica = nodes.find(({ flags }) => flags.includes("slave"))!;
  const master = nodes.find(({ id }) => id === replica.master)!;
  const client = await Client.open(master.port);
  let key = "k";
  while (String(await client.ask("GET", key)).startsWith("-MOVED")) key += "k";
  const writeMs = async (): Promise<number> => {
    const startedAtMs = performance.now();
    await client.ok("SET", key, "1");
    expect(await client.ask("WAIT", "1", "0")).toBe(1);
    return performance.now() - startedAtMs;
  };
  await chaos("delay", master.port, replica.port, 300);
  await eventually(async () => (await writeMs()) >= 299, "the write is delayed");
  await chaos("heal");
  await chaos("delay", replica.port, master.port, 300);
  await eventually(async () => (await writeMs()) >= 299, "the acknowledgement is delayed");
  await chaos("heal");
  await eventually(async () => (await writeMs()) < 299, "the delay is removed");
  await chaos("drop", 0.999999);
  // The master reaches neither its replica nor the voters that could unlist the replica.
  let write: Promise<unknown> | undefined;
  const isStalled = async (): Promise<boolean> => {
    write = client.ask("SET", key, "2");
    return (await Promise.race([write, Bun.sleep(1000)])) === undefined;
  };
  await eventually(isStalled, "the write gets no reply");
  await chaos("heal");
  expect(await write).toBe("OK");
  expect(await client.ask("WAIT", "1", "0")).toBe(1);
  client.close();
});
