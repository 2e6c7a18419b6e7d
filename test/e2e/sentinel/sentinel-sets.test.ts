// Tests the two ways to start masters, replicas and sentinels together: `slotmesh cluster --sentinels` and
// `startSentinels()`.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { DEFAULT_WAIT_MS, eventually } from "../../support/eventually.ts";
import { startSentinels } from "../../../src/embed/index.ts";
import { freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { untilLinked } from "../../support/replication/replication.ts";
import {
  LONG_DOWN_AFTER_MS,
  fieldsOf,
  masterPort,
  patientSentinelDir,
  SENTINEL_TIMEOUT_MS,
  setDownAfter,
  SHORT_DOWN_AFTER_MS,
  shortenTilt,
} from "../../support/replication/sentinels.ts";
import { MAIN, ROOT } from "../../support/servers.ts";

const scope = fileScope();

async function open(port: number, password?: string, username?: string): Promise<Client> {
  const client = await Client.open(port, { password, username });
  scope.defer(() => client.close());
  return client;
}

interface Set {
  readonly child: Child;
  readonly sentinelPort: number;
}

/** Runs `slotmesh cluster --sentinels 3` and waits until it is ready. */
async function startSet(
  flags: Readonly<Record<string, string | number>>,
  port: number,
  servers: number,
): Promise<Set> {
  const sentinelPort = port + servers;
  const all = { sentinels: 3, port, "sentinel-port": sentinelPort, ...flags };
  const args = Object.entries(all).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const child = spawn(scope, [process.execPath, MAIN, "cluster", ...args], { cwd: ROOT, group: true });
  await child.waitForOutput("ready in");
  await shortenTilt(
    [0, 1, 2].map((i) => ({ port: sentinelPort + i })),
    flags["requirepass"]?.toString(),
  );
  return { child, sentinelPort };
}

test("slotmesh cluster --sentinels: a killed master is failed over, and a restart keeps the new roles", async () => {
  const port = await freePortRun(7);
  const flags = { masters: 2, replicas: 1, dir: patientSentinelDir(scope, 3, [port, port + 1]) };
  const { child, sentinelPort } = await startSet(flags, port, 4);
  const sentinels = await Promise.all([0, 1, 2].map((i) => open(sentinelPort + i)));
  const [sentinel] = sentinels as [Client, ...Client[]];
  expect(await masterPort(sentinel)).toBe(port);
  const watchers = [0, 1, 2].map((i) => ({ port: sentinelPort + i }));
  const master = await open(port);
  const pid = /^process_id:(\d+)/m.exec(await master.text("INFO", "server"))?.[1];
  process.kill(Number(pid), "SIGKILL");
  await setDownAfter(watchers, SHORT_DOWN_AFTER_MS);
  await eventually(
    async () => (await Promise.all(sentinels.map(masterPort))).every((each) => each === port + 2),
    SENTINEL_TIMEOUT_MS,
    "all sentinels report the promoted replica as the master",
  );
  expect((await fieldsOf(sentinel, "master", "mymaster2")).get("port")).toBe(String(port + 1));
  await setDownAfter(watchers, 600_000); // prevents a failover during the restart
  await child.stop("SIGINT");

  const again = await startSet(flags, port, 4);
  expect(await masterPort(await open(sentinelPort + 1))).toBe(port + 2);
  await again.child.waitForOutput(`replica of ${port + 2}`);
  await again.child.stop("SIGTERM");
});

test("a crashed master is restarted after its replica is promoted, and no key is lost", async () => {
  const [port, password] = [await freePortRun(5), "a secret"];
  const dir = patientSentinelDir(scope, 3, [port], { name: "default", password });
  const { child } = await startSet({ requirepass: password, "enable-debug-command": "yes", dir }, port, 2);
  expect(String(await (await open(port + 2)).ask("SENTINEL", "MASTERS"))).toContain("NOAUTH");
  const connect = (to: number): Promise<Client> => open(to, password);
  const master = await connect(port);
  for (let i = 0; i < 20; i++) await master.ok("SET", `key${i}`, i);
  expect(await master.ask("WAIT", 1, DEFAULT_WAIT_MS)).toBe(1);
  await master.ask("DEBUG", "PANIC").catch(() => {});
  const sentinels = [2, 3, 4].map((i) => ({ port: port + i }));
  await setDownAfter(sentinels, SHORT_DOWN_AFTER_MS, password);
  await child.waitForOutput(`node ${port} was restarted`, SENTINEL_TIMEOUT_MS);
  await untilLinked(await connect(port));
  expect(await (await connect(port)).ask("DBSIZE")).toBe(20);
  expect((await (await connect(port + 1)).text("INFO", "replication")).includes("role:master")).toBe(true);
  await child.stop("SIGINT");
});

test("startSentinels resolves after discovery is complete, and SIMULATE-FAILURE crashes only one sentinel", async () => {
  const crashed: number[] = [];
  const set = await startSentinels({
    masters: 1,
    replicas: 2,
    config: { requirepass: "secret" },
    downAfterMs: LONG_DOWN_AFTER_MS,
    onCrash: (_, port) => crashed.push(port),
  });
  scope.defer(() => set.stop());
  const [first] = set.sentinels;
  expect(String(await (await open(first!.port)).ask("SENTINEL", "MASTERS"))).toContain("NOAUTH");
  const client = await open(first!.port, "secret");
  const fields = await fieldsOf(client, "master", "mymaster");
  expect([fields.get("num-slaves"), fields.get("num-other-sentinels"), fields.get("flags")]).toEqual([
    "2",
    "2",
    "master",
  ]);
  await client.must(
    "PUBLISH",
    "__sentinel__:hello",
    `127.0.0.1,0,${"f".repeat(40)},9,mymaster,127.0.0.1,0,9`,
  );
  expect(await masterPort(client)).toBe(set.masters[0]!.port); // with a password, only signed hellos count
  await client.ok("SENTINEL", "SIMULATE-FAILURE", "crash-after-election");
  await client.ask("SENTINEL", "FAILOVER", "mymaster").catch(() => {}); // the sentinel may crash before it replies
  await eventually(() => crashed.length === 1, "the sentinel has crashed");
  expect(crashed).toEqual([first!.port]);
  expect(await masterPort(await open(set.sentinels[1]!.port, "secret"))).toBe(set.masters[0]!.port);
});

test("sentinels accept the servers' users, and a restricted user cannot reconfigure them", async () => {
  const users = { default: "off", app: "on >app-password ~* &* +@all -@dangerous" };
  await using set = await startSentinels({ sentinels: 2, users, downAfterMs: LONG_DOWN_AFTER_MS });
  const { port } = set.sentinels[0]!;
  expect(String(await (await open(port)).ask("SENTINEL", "MASTERS"))).toContain("NOAUTH");
  const app = await open(port, "app-password", "app");
  expect(await masterPort(app)).toBe(set.masters[0]!.port);
  expect(String(await app.ask("SENTINEL", "SET", "mymaster", "quorum", 1))).toContain("NOPERM");
});
