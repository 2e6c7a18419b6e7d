// Tests failover for clients without Sentinel support: a script from docs/operators/sentinel/ moves a virtual
// IP address or a DNS name to the new master, and a plain client keeps writing. Two network namespaces on one
// bridge simulate two machines. Needs root, iproute2, arping and dnsmasq.
import { RedisClient } from "bun";
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from "bun:test";
import { Resolver } from "node:dns/promises";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { Scope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { type Child, run, spawn } from "../../support/process.ts";
import { MAIN, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const DOWN_AFTER_MS = 2000;
const VIRTUAL = "10.77.0.100";
const NAME = "mymaster.redis.cache.example.internal";
const BRIDGE = "slotmesh-br";
const HOSTS = { a: "10.77.0.2", b: "10.77.0.3" } as const;
const TOOLS = ["ip", "arping", "dnsmasq"];

const isPossible = process.getuid?.() === 0 && TOOLS.every((tool) => Bun.which(tool) !== null);
const network = new Scope();
let scope = new Scope();
beforeAll(() => (isPossible ? buildNetwork() : undefined));
afterAll(() => network.close());
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

async function ip(...args: readonly string[]): Promise<void> {
  const { code, output } = await run(["ip", ...args]);
  if (code !== 0) throw new Error(`ip ${args.join(" ")}: ${output}`);
}

/** Creates the namespaces `a` and `b`, and a bridge that connects them to each other and to this process. */
async function buildNetwork(): Promise<void> {
  await ip("link", "add", BRIDGE, "type", "bridge");
  network.defer(() => ip("link", "del", BRIDGE));
  await ip("addr", "add", "10.77.0.1/24", "dev", BRIDGE);
  await ip("link", "set", BRIDGE, "up");
  for (const [name, address] of Object.entries(HOSTS)) {
    const space = `slotmesh-${name}`;
    await ip("netns", "add", space);
    network.defer(() => ip("netns", "del", space));
    await ip("link", "add", `sm-${name}`, "type", "veth", "peer", "name", "eth0", "netns", space);
    await ip("link", "set", `sm-${name}`, "master", BRIDGE, "up");
    await ip("-n", space, "addr", "add", `${address}/24`, "dev", "eth0");
    await ip("-n", space, "link", "set", "eth0", "up");
    await ip("-n", space, "link", "set", "lo", "up");
  }
}

function start(
  host: keyof typeof HOSTS | undefined,
  args: readonly string[],
  env: Record<string, string> = {},
): Child {
  const inside = host === undefined ? [] : ["ip", "netns", "exec", `slotmesh-${host}`];
  return spawn(scope, [...inside, process.execPath, MAIN, ...args], { cwd: tempDir(scope), env });
}

function startServer(host: keyof typeof HOSTS, ...more: readonly string[]): Child {
  const common = ["--cluster-enabled", "no", "--save", "", "--bind", "*", "--protected-mode", "no"];
  return start(host, ["server", "--port", "6379", ...common, ...more]);
}

async function startSentinel(
  host: keyof typeof HOSTS | undefined,
  script: string,
  env: Record<string, string>,
): Promise<void> {
  const file = join(tempDir(scope), "sentinel.conf");
  const lines = [
    `monitor mymaster ${HOSTS.a} 6379 2`,
    `down-after-milliseconds mymaster ${DOWN_AFTER_MS}`,
    `client-reconfig-script mymaster ${ROOT}docs/operators/sentinel/${script}`,
  ];
  writeFileSync(file, lines.map((line) => `sentinel ${line}\n`).join(""));
  const child = start(host, ["sentinel", file, "--port", "26379", "--protected-mode", "no"], env);
  // A sentinel discovers the replica and the other sentinels in any order.
  await child.waitForOutput("+slave");
  await child.waitForOutput(/\+sentinel[^]*\+sentinel/);
}

/**
 * Starts three sentinels: one in each of the two network namespaces, and one in the namespace of this
 * process.
 */
async function startSentinels(script: string, env: Record<string, string>): Promise<void> {
  await Promise.all((["a", "b", undefined] as const).map((host) => startSentinel(host, script, env)));
}

/** Returns true if a SET on a new connection to `host` succeeds. */
function writes(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port: 6379 });
    const end = (isDone: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isDone);
    };
    const timer = setTimeout(end, 300, false);
    socket.on("error", () => end(false));
    socket.on("connect", () => socket.write("SET key value\r\n"));
    socket.on("data", (data) => end(data.toString() === "+OK\r\n"));
  });
}

/** Kills the master and returns the milliseconds until the client can write again. */
async function outageMs(master: Child, canWrite: () => Promise<boolean>): Promise<number> {
  await eventually(canWrite, "the client writes before the fault");
  const killedAtMs = performance.now();
  await master.stop("SIGKILL");
  expect(await canWrite()).toBe(false);
  await eventually(canWrite, "the client writes again");
  return performance.now() - killedAtMs;
}

test.skipIf(!isPossible)(
  "a virtual IP address moves to the new master",
  async () => {
    const master = startServer("a");
    const replica = startServer("b", "--replicaof", `${HOSTS.a} 6379`);
    await replica.waitForOutput("Ready");
    await ip("-n", "slotmesh-a", "addr", "add", `${VIRTUAL}/24`, "dev", "eth0");
    const address = { VIRTUAL_IP: `${VIRTUAL}/24`, INTERFACE: "eth0" };
    await startSentinels("virtual-ip.sh", address);
    const byAddress = await outageMs(master, () => writes(VIRTUAL));
    console.log(`virtual address: ${Math.round(byAddress)} ms`);
    expect(byAddress).toBeGreaterThan(DOWN_AFTER_MS);
    expect(byAddress).toBeLessThan(5000);
    const client = new RedisClient(`redis://${VIRTUAL}:6379`);
    scope.defer(() => client.close());
    expect(await client.get("key")).toBe("value");
  },
  120_000,
);

test.skipIf(!isPossible)(
  "a DNS name moves to the new master",
  async () => {
    const hosts = join(tempDir(scope), "hosts");
    writeFileSync(hosts, `${HOSTS.a} ${NAME}\n`);
    const flags = ["--no-daemon", "--no-resolv", "--no-hosts", "--port=5353", "--local-ttl=1", "--user=root"];
    const dns = spawn(scope, [
      "dnsmasq",
      ...flags,
      `--addn-hosts=${hosts}`,
      "--listen-address=127.0.0.1",
      "--bind-interfaces",
    ]);
    await dns.waitForOutput("started");
    const pidFile = `${hosts}.pid`;
    writeFileSync(pidFile, String(dns.pid));
    const resolver = new Resolver();
    resolver.setServers(["127.0.0.1:5353"]);
    const canWrite = async (): Promise<boolean> => {
      const [address = ""] = await resolver.resolve4(NAME).catch(() => []);
      return address !== "" && (await writes(address));
    };

    const master = startServer("a");
    const replica = startServer("b", "--replicaof", `${HOSTS.a} 6379`);
    await replica.waitForOutput("Ready");
    const name = { HOSTS: hosts, PID_FILE: pidFile, DOMAIN: NAME.slice("mymaster.".length) };
    await startSentinels("dnsmasq-hosts.sh", name);
    const byName = await outageMs(master, canWrite);
    console.log(`name: ${Math.round(byName)} ms`);
    expect(byName).toBeLessThan(10_000);
  },
  120_000,
);
