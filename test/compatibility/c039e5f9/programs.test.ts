// Checks that the library API, subcommands, flags, commands and routes that release c039e5f9 added still work.
// data.test.ts covers the new flags of `restore`.
import { expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { ask, Client, must } from "../../support/client.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { tempDir } from "../../support/temp.ts";
import { hostPorts } from "../d4308903/host.ts";
import {
  commandRunner,
  consecutivePorts,
  runProgram,
  runSlotmesh,
  START_MS,
  startNode,
  startSupervisor,
} from "../subject.ts";
import { HOST_FOLDER, logIn, PROFILE, startDeployment } from "./operator.ts";

const scope = fileScope();
const exits = commandRunner(scope);

test("a program that uses the library runs under Node", async () => {
  const ended = await runProgram(scope, "node", `${import.meta.dir}/library.mjs`, [await freePort()]);
  expect(ended).toMatchObject({ code: 0, output: "done\n" });
});

test("run keeps its flags, its variables and the command's exit status", async () => {
  const [cwd, [port]] = [tempDir(scope), await consecutivePorts(3)];
  const runShell = (flags: string, script: string): ReturnType<typeof runSlotmesh> =>
    runSlotmesh(["run", "--quiet", ...flags.split(" "), "--", "sh", "-c", script], { cwd });
  for (const output of ["1\n", "2\n"])
    expect(
      await runShell("--dir data --appendonly yes", 'redis-cli -u "$REDIS_URL" INCR runs; exit 7'),
    ).toMatchObject({ code: 7, output });
  const script =
    'redis-cli -u "$REDIS_URL/1" MSETNX a 1 b 2; printenv REDIS_CLUSTER_URLS UPSTASH_REDIS_REST_URL UPSTASH_REDIS_REST_TOKEN';
  const { output } = await runShell(`--cluster --masters 2 --replicas 0 --port ${port}`, script);
  expect(output.trimEnd().split("\n")).toEqual([
    "1",
    `redis://127.0.0.1:${port},redis://127.0.0.1:${port + 1}`,
    expect.stringMatching(/^http:\/\/127\.0\.0\.1:\d+$/),
    expect.stringMatching(/^\S+$/),
  ]);
});

test("init keeps its flags, and its host serves the tools through a profile", async () => {
  const [dir, ports] = [tempDir(scope), await hostPorts()];
  await exits(0, `init init --hosts 127.0.0.1 --port ${ports.nodes[0]} --names cache.test --days 90`, dir);
  const certificate = new X509Certificate(readFileSync(`${dir}/${HOST_FOLDER}/node.crt`));
  expect(certificate.checkHost("cache.test")).toBe("cache.test");
  expect((Date.parse(certificate.validTo) - Date.now()) / 86_400_000).toBeCloseTo(90, 0);
  await exits(0, "init pods --kubernetes shop --dns-domain cluster.test", dir);
  expect(readFileSync(`${dir}/pods/kubernetes/secret.yaml`, "utf8")).toContain("kind: Secret");

  const host = await startDeployment(scope, dir, ports);
  await eventually(async () => (await fetch(`http://127.0.0.1:${ports.http}/serving`)).ok, START_MS);
  const app = await logIn(scope, dir, ports.proxy, "app");
  await app.ok("SELECT", 1);
  await app.ok("MSET", "a", 1, "b", 2);
  await exits(0, `rebalance --database 1=${ports.nodes[1]} ${PROFILE} --yes`, dir);
  const owner = await logIn(scope, dir, ports.nodes[1], "admin");
  const masterId = await owner.text("CLUSTER", "MYID");
  // `status` omits a node that stalls.
  await eventually(async () => {
    const { stdout } = await runSlotmesh(["status", "--json"], {
      env: { SLOTMESH_PROFILE: `${dir}/init/admin.profile` },
    });
    expect(JSON.parse(stdout).databases).toContainEqual(
      expect.objectContaining({ database: 1, slot: 545, masterId, keys: 2 }),
    );
    return true;
  }, START_MS);
  expect((await host.stop()).code).toBe(0);
});

test("cluster --proxy-port serves aggregations, hybrid search, CONFIG GET and PUBSUB", async () => {
  const [port] = await consecutivePorts(3);
  const supervisor = await startSupervisor(scope, port, [
    "--masters",
    2,
    "--replicas",
    0,
    "--proxy-port",
    port + 2,
    "--json",
  ]);
  const proxy = await Client.open(port + 2);
  scope.defer(() => proxy.close());
  const send = (line: string): Promise<unknown> => proxy.must(...line.split(" "));
  await send("FT.CREATE sales SCHEMA city TEXT v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2");
  await send("FT.ALTER sales SCHEMA ADD amount NUMERIC");
  await send("HSET a city oslo amount 30 v AAAA");
  await send("HSET b city oslo amount 12 v BBBB");
  // A search is rejected while its index is being built.
  const totals = await eventually(
    () => send("FT.AGGREGATE sales * GROUPBY 1 @city REDUCE SUM 1 @amount AS total"),
    START_MS,
  );
  expect(totals).toEqual([1, ["city", "oslo", "total", "42"]]);
  const [first, cursor] = (await send(
    "FT.AGGREGATE sales * SORTBY 1 @amount WITHCURSOR COUNT 1",
  )) as unknown[];
  const [second] = (await send(`FT.CURSOR READ sales ${cursor}`)) as unknown[];
  expect(first).toContainEqual(["amount", "12"]);
  expect(second).toContainEqual(["amount", "30"]);
  const nearest = await send(
    "FT.HYBRID sales SEARCH rome VSIM @v $v KNN 2 K 1 LOAD 1 @__key PARAMS 2 v BBBB",
  );
  expect(nearest).toContainEqual([["__key", "b"]]);
  expect(await send("CONFIG GET maxmemory-policy")).toEqual(["maxmemory-policy", "noeviction"]);
  expect(await send("PUBSUB NUMSUB news")).toEqual(["news", 0]);
  expect((await supervisor.stop()).code).toBe(0);
});

test("recover keeps its flags, and fills a lost shard from a backup", async () => {
  const dir = tempDir(scope);
  const start = (): ReturnType<typeof startNode> =>
    startNode(scope, ["server"], { "cluster-node-timeout": 5000 });
  const [survivor, lost] = await Promise.all([start(), start()]);
  await exits(0, `create ${survivor.address} ${lost.address} --replicas 0 --yes`);
  await untilAgreed([survivor.port, lost.port]);
  // The two keys are in different shards.
  for (const key of ["a", "b"])
    await eventually(
      () => Promise.any([survivor, lost].map((node) => must(node, "SET", key, key))),
      START_MS,
    );
  await exits(0, `backup ${survivor.address} saved`, dir);
  await lost.stop("SIGKILL");
  await eventually(async () => String(await ask(survivor, "CLUSTER", "NODES")).includes("fail"), START_MS);
  await exits(0, `recover ${survivor.address} --backup saved --dry-run`, dir);
  await exits(0, `recover --port ${survivor.port} --backup saved --skip-memory-check --yes`, dir);
  for (const key of ["a", "b"])
    expect(await eventually(() => must(survivor, "GET", key), START_MS)).toBe(key);
  await survivor.stop();
});
