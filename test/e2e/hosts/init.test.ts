// `slotmesh init`, three copies and the three printed `host` commands, on 127.0.0.11 to .13. The tests run in order.
import { expect, test as anyTest } from "bun:test";
import { Cluster, Redis } from "ioredis";
import { appendFileSync, cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { openServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { filesIn, mustInit } from "../../support/deploy/init.ts";
import { eventually } from "../../support/eventually.ts";
import { SETTLE_MS } from "../../support/hosts/host-group.ts";
import { MAIN } from "../../support/install/runtimes.ts";
import { freePort, freePortsAt } from "../../support/ports.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

/** Other systems have only 127.0.0.1 on the loopback interface. */
const test = anyTest.skipIf(process.platform !== "linux");
const scope = fileScope();
const ADDRESSES = ["127.0.0.11", "127.0.0.12", "127.0.0.13"];
const PROXY_DISTANCE = 7000 - 6379;
const directory = tempDir(scope);
const hosts: { readonly folder: string; readonly child: Child }[] = [];
const dataRoot = tempDir(scope);
let port: number;
let initOutput: string;

const read = (name: string): string => readFileSync(join(directory, name), "utf8").trim();

/** Runs a subcommand with only the profile, and returns its output. Throws unless it exits with 0. */
async function slotmesh(...args: string[]): Promise<string> {
  const env = { SLOTMESH_PROFILE: join(directory, "admin.profile"), REDISCLI_AUTH: "of another cluster" };
  const { code, output } = await run([process.execPath, MAIN, ...args], { env });
  if (code !== 0) throw new Error(output);
  return output;
}

/** Sends a request to the last host's proxy. */
async function askProxy(username: string, password: string, ...words: string[]): Promise<unknown> {
  const client = await Client.open(port - PROXY_DISTANCE, {
    host: ADDRESSES[2]!,
    tls: { ca: read("ca.crt") },
    username,
    password,
  });
  return await client.must(...words).finally(() => client.close());
}

/** Runs the printed line that sets REDIS_URL. */
async function printedUrl(): Promise<string> {
  const [line] = /export REDIS_URL=.*/.exec(initOutput)!;
  const { output: url } = await run(["sh", "-c", `${line}; printf %s "$REDIS_URL"`]);
  return url;
}

test("the printed commands give a cluster with TLS and users in which doctor finds nothing serious", async () => {
  port = (await freePortsAt([0, PROXY_DISTANCE, PROXY_DISTANCE + 1])) + PROXY_DISTANCE;
  initOutput = await mustInit(directory, "--hosts", ADDRESSES.join(), "--port", String(port));
  for (const [i, command] of initOutput.match(/(?<=^ {2}slotmesh )host .*/gm)!.entries()) {
    const folder = join(tempDir(scope), "copied here");
    cpSync(join(directory, "hosts", ADDRESSES[i]!), folder, { recursive: true });
    const args = command
      .split(" ")
      .map((word) =>
        word.replace("/etc/slotmesh", folder).replace("/var/lib/slotmesh", join(dataRoot, `host-${i}`)),
      );
    args.push(..."--nodes 2 --memory 2gb --cluster-node-timeout 60000 --warm-up no".split(" "));
    hosts.push({ folder, child: spawn(scope, [process.execPath, MAIN, ...args]) });
  }
  await eventually(() => hosts.every(({ child }) => child.output.includes("The host is ready")), SETTLE_MS);
  expect(await eventually(() => slotmesh("doctor", "--json"), SETTLE_MS)).not.toContain("certificate");
  expect(filesIn(hosts[0]!.folder)).toEqual(filesIn(join(directory, "hosts", ADDRESSES[0]!)));
  for (const text of [initOutput, await slotmesh("doctor")])
    expect(text).toMatch(
      /loses no acknowledged write.* cluster-write-acks 1.*\n.*cluster-node-timeout.*\n.*appendfsync always/,
    );
});

test("an application verifies every node and the proxy, and cannot flush", async () => {
  const password = read("app.password");
  const redisOptions = { username: "app", password, tls: { ca: read("ca.crt") } };
  const cluster = new Cluster([{ host: ADDRESSES[0]!, port }], { redisOptions });
  scope.defer(() => cluster.disconnect());
  for (const key of ["a", "b", "c"]) await cluster.set(key, key);
  cluster.disconnect();
  expect(await askProxy("app", password, "MGET", "a", "b", "c")).toEqual(["a", "b", "c"]);
  await expect(askProxy("app", password, "FLUSHALL")).rejects.toThrow("NOPERM");
});

test("the printed URL leads to a pinned database, and so does that of every other host", async () => {
  const url = await printedUrl();
  for (const [i, address] of ADDRESSES.entries()) {
    const redis = new Redis(url.replace(ADDRESSES[0]!, address), { tls: { ca: read("ca.crt") } });
    scope.defer(() => redis.disconnect());
    const replies = await redis.multi().incr("a").incr("b").exec();
    expect(replies!.map(([error, count]) => error ?? count)).toEqual([i + 1, i + 1]);
    if (i === 2) await redis.del("a", "b");
    redis.disconnect();
  }
});

test("restore --until finds timestamps in the hosts' AOFs", async () => {
  const until = new Date().toISOString().replace(/\.\d+/, "");
  expect(await slotmesh("restore", dataRoot, "--until", until, "--replace", "--dry-run")).toContain("3 keys");
});

test("an application that moves from openServer finds its search index through the printed URL", async () => {
  await using opened = await openServer({ dir: tempDir(scope), port: await freePort() });
  await opened.command("FT.CREATE", "guests", "SCHEMA", "name", "TEXT");
  await opened.command("HSET", "guest:1", "name", "Ada Lovelace");
  await opened.close();
  const output = await slotmesh("restore", opened.dir, "--map-db", "0=1", "--keep-existing", "--yes");
  expect(output).toContain("Create the search index guests in database 1.");
  const redis = new Redis(await printedUrl(), { tls: { ca: read("ca.crt") }, protocol: 2 });
  scope.defer(() => redis.disconnect());
  const search = () => redis.call("FT.SEARCH", "guests", "ada", "NOCONTENT");
  expect(await eventually(search, SETTLE_MS).finally(() => redis.disconnect())).toEqual([1, "guest:1"]);
});

test("acl apply takes the directory's users", async () => {
  appendFileSync(join(directory, "users.acl"), "user reader on >secret ~* +@read\n");
  await slotmesh("acl", "apply", join(directory, "users.acl"), "--yes");
  expect(await eventually(() => askProxy("reader", "secret", "GET", "a"))).toBe("a");
});

test("a running host loads a renewed certificate", async () => {
  await mustInit(directory, "--renew", "--days", "20");
  cpSync(join(directory, "hosts", ADDRESSES[1]!, "node.crt"), join(hosts[1]!.folder, "node.crt"));
  await hosts[1]!.child.waitForOutput("TLS certificates reloaded");
  await eventually(async () =>
    (await slotmesh("doctor")).includes("certificate of 2 nodes expires in 19 days"),
  );
});

test("subcommands work while the profile's first host is down", async () => {
  hosts[0]!.child.kill("SIGTERM");
  expect((await hosts[0]!.child.exited).code).toBe(0);
  expect(await eventually(() => slotmesh("status"))).toContain(ADDRESSES[1]!);
  const backup = join(tempDir(scope), "backup");
  await slotmesh("backup", backup);
  expect(JSON.parse(/^\{.*/m.exec(await slotmesh("verify", backup, "--json"))![0])).toMatchObject({
    ok: true,
  });
});
