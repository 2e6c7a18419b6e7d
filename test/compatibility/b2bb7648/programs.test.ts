// Checks that the library API, commands, flags, HTTP routes and exit codes that release b2bb7648 added still
// work.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { ask } from "../../support/client.ts";
import { nodesOf } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort, freePorts } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import {
  commandRunner,
  consecutivePorts,
  runProgram,
  spawnSlotmesh,
  START_MS,
  startNode,
  startSupervisor,
} from "../subject.ts";

const scope = fileScope();
const exits = commandRunner(scope);

test("a program that uses the library runs under Node", async () => {
  const [port] = await consecutivePorts(2);
  const ended = await runProgram(scope, "node", `${import.meta.dir}/library.mjs`, [port]);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});

test("check-config, completion and commands that cannot start keep their exit codes", async () => {
  const dir = tempDir(scope);
  writeFileSync(`${dir}/redis.conf`, "maxmemory 1gb\n");
  await exits(0, "check-config redis.conf --hz 20", dir);
  await exits(1, "check-config redis.conf --hz many", dir);
  for (const shell of ["bash", "zsh", "fish"])
    expect(await exits(0, `completion ${shell}`)).toContain("rebalance");
  for (const line of ["completion csh", "sentinel", "proxy missing.yml", `status --port ${await freePort()}`])
    await exits(1, line);
});

test("the value of a directive may look like a flag", async () => {
  const server = await startNode(scope, ["server"], { masterauth: "--help", masteruser: "-v" });
  const client = await server.connect();
  expect(await client.ask("CONFIG", "GET", "masterauth")).toEqual(["masterauth", "--help"]);
  expect(await client.ask("CONFIG", "GET", "masteruser")).toEqual(["masteruser", "-v"]);
});

test("cluster --json, status, add-node, rebalance, drain and chaos keep their flags and JSON output", async () => {
  const [port, replica] = await consecutivePorts(2);
  const host = "127.0.0.1";
  const supervisor = await startSupervisor(scope, port, ["--masters", 1, "--json", "--engine", "release"]);
  const nodes = [
    { port, role: "master", slots: [[0, 16383]] },
    { port: replica, role: "replica" },
  ];
  expect(JSON.parse(supervisor.output)).toMatchObject({
    host,
    dir: expect.any(String),
    nodes: [
      { ...nodes[0], pid: expect.any(Number) },
      { ...nodes[1], replicaOf: port },
    ],
  });
  await ask({ port }, "SET", "key", "value");
  const vitals = {
    keys: 1,
    memoryBytes: expect.any(Number),
    opsPerSecond: expect.any(Number),
    clients: expect.any(Number),
  };
  expect(JSON.parse(await exits(0, `status ${host}:${port} --json`))).toMatchObject({
    state: "ok",
    nodes: [{ ...nodes[0], ...vitals, host, id: expect.any(String) }, nodes[1]],
  });

  const added = await startNode(scope, ["server"], { save: "" });
  const at = `--host ${host} --port ${port}`;
  await exits(0, `add-node ${added.address} ${at} --dry-run`);
  expect(await nodesOf(port)).toHaveLength(2);
  await exits(0, `add-node ${added.address} ${at} --by slots --weight ${added.port}=0.01 --yes`);
  expect((await nodesOf(added.port)).find((node) => node.port === added.port)!.slots).not.toEqual([]);
  await exits(0, `cluster rebalance ${at} --by keys --dry-run`);
  await exits(0, `rebalance ${at} --user admin --dry-run`); // without a password, the user need not exist
  await exits(1, `rebalance ${at} --user admin --pass wrong --dry-run`);
  await exits(1, `rebalance ${at} --by colour`);
  await exits(0, `drain ${added.port} ${at} --yes`);
  expect(await nodesOf(port)).toHaveLength(2);

  for (const fault of [`failover ${replica}`, `pause ${port}`, `delay all all 1`, "heal"])
    await exits(0, `chaos --port ${port} ${fault}`);
  await exits(1, `chaos --port ${port} no-such-fault`);
  expect(await ask({ port: replica! }, "GET", "key")).toBe("value");
  expect((await supervisor.stop()).code).toBe(0);
});

test("the proxy routes to a master monitored by Sentinel, and the proxy and the node serve their HTTP routes", async () => {
  const [port, sentinel] = await consecutivePorts(2);
  const [proxyPort, statsPort, metricsPort] = await freePorts(3);
  const shape = ["--sentinels", 1, "--replicas", 0, "--sentinel-port", sentinel!, "--json"];
  const supervisor = await startSupervisor(scope, port, shape);
  expect(JSON.parse(supervisor.output)).toMatchObject({
    nodes: [
      { port, role: "master", name: "mymaster" },
      { port: sentinel, role: "sentinel", watches: ["mymaster"] },
    ],
  });
  const file = `${tempDir(scope)}/proxy.yml`;
  const pool = {
    listen: `127.0.0.1:${await freePort()}`,
    stats_port: statsPort,
    sentinels: [`127.0.0.1:${sentinel}`],
  };
  writeFileSync(file, JSON.stringify({ shop: { ...pool, hash_tag: "{}", servers: ["mymaster"] } }));
  const proxy = spawnSlotmesh(scope, ["proxy", file, "--port", proxyPort!]);
  await proxy.waitForOutput("Try: redis-cli", START_MS);
  const get = async (at: number | undefined, path: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${at}${path}`)).text();
  const isHealthy = async (): Promise<boolean> =>
    (await get(statsPort, "/health")) === '{"status":"ok","shards":{"mymaster":true}}';
  await eventually(isHealthy, START_MS, "/health reports the shard");
  expect(await ask({ port: proxyPort! }, "SET", "key", "value")).toBe("OK");
  expect(await ask({ port }, "GET", "key")).toBe("value");
  expect(JSON.parse(await get(statsPort, "/"))).toHaveProperty("shop.mymaster.requests");
  await ask({ port }, "CONFIG", "SET", "metrics-port", String(metricsPort));
  expect(await get(metricsPort, "/metrics")).toMatch(/^redis_db_keys\{db="db0"\} 1$/m);
  expect((await proxy.stop()).code).toBe(0);
  expect((await supervisor.stop()).code).toBe(0);
});
