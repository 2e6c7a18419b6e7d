// The command line of `slotmesh host`, and how it divides a machine among nodes.
import { expect, spyOn, test } from "bun:test";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { memoryDirectives } from "../../../src/admin/host/sizing.ts";
import { planHost } from "../../../src/cli/host/host-plan.ts";
import { writeNodeFiles } from "../../../src/cli/host/node-files.ts";
import { findOwnAddress } from "../../../src/cli/host/own-address.ts";
import { cgroupLimits } from "../../../src/io/resources.ts";
import { builtin } from "../../../src/io/runtime.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const GIB = 2 ** 30;
const scope = fileScope();
const dir = tempDir(scope);
const PEERS = "--peers a,b,c";

const plan = (args: string, cores = 2, gib = 8) =>
  planHost(["--dir", dir, ...args.split(" ").filter(Boolean)], { cores, memoryBytes: gib * GIB });

test.each([
  ["a node per core", 8, 16, "", 8],
  ["enough nodes for the memory", 2, 48, "", 10],
  ["--memory instead of the machine's", 2, 256, "--memory 16gb", 4],
  ["no more nodes than the memory carries", 64, 4, "", 8],
  ["a multiple of a shard's nodes", 3, 8, PEERS, 4],
  ["at least a shard's nodes", 1, 1, `${PEERS} --replicas 2`, 3],
  ["--nodes", 8, 16, "--nodes 3", 3],
])("a host runs %s", (_name, cores, gib, args, nodes) => {
  expect(plan(args, cores, gib).ports).toEqual(Array.from({ length: nodes }, (_, i) => 7000 + i));
});

test("a host keeps the nodes that its directory has", () => {
  const used = tempDir(scope);
  for (const name of ["node-1", "node-3"]) mkdirSync(join(used, name));
  expect(plan(`--dir ${used}`, 16, 64).ports).toHaveLength(3);
  expect(() => plan(`--dir ${used} --nodes 2`)).toThrow("contains 3 nodes, but --nodes is 2");
});

test("a node's keys and backlog fit in its share and in the engine", () => {
  expect(memoryDirectives(0.25 * GIB)).toEqual({ maxmemory: "102mb", "repl-backlog-size": "8mb" });
  expect(memoryDirectives(2 * GIB)).toEqual({ maxmemory: "1536mb", "repl-backlog-size": "64mb" });
  expect(memoryDirectives(64 * GIB)).toEqual({ maxmemory: "3840mb", "repl-backlog-size": "128mb" });
});

test("a peer has the host's own port by default", () => {
  expect(plan("--port 7100 --peers a,10.0.0.2:7200,[::1]:7300,a:7100").peers).toEqual([
    { host: "a", port: 7100 },
    { host: "10.0.0.2", port: 7200 },
    { host: "::1", port: 7300 },
  ]);
});

test.each([
  ["--peers ,", "--peers needs a value"],
  ["--peers []", "--peers needs a value"],
  ["--cluster-config-file /data/nodes.conf", "/data/nodes.conf would be the same file for all 2 nodes"],
  ["--cluster-config-file ../nodes.conf", "../nodes.conf would be the same file for all 2 nodes"],
  ["--peers 7000", "each peer must be a host name or an IP address"],
  ["--peers a:99999", "a:99999 is not a valid address"],
  ["--peers redis://user:secret@a", "a URL is not a valid address"],
  ["--memory lots", "--memory must be a size such as 48gb"],
  ["--memory 256mb", "256 MiB is too little memory for 1 node"],
  ["--nodes 0", "--nodes must be a number from 1"],
  ["--port 55535 --nodes 2", "the bus port of node 55536, is above 65535"],
  ["--proxy-port 7001", "port 7001, the proxy port, is also needed as the port of a node"],
  ["--metrics-port 9000 --http-port 9001", "is also needed as the metrics port of node 7001"],
  ["--tls-cluster yes", "TLS needs tls-cert-file"],
  ["--daemonize yes", "slotmesh host manages its nodes itself"],
  ["--peer a", "--peer is neither a flag of slotmesh host nor a directive"],
])("%s is refused", (args, message) => {
  expect(() => plan(args)).toThrow(message);
});

test("--dir is required", () => {
  expect(() => planHost([], { cores: 1, memoryBytes: GIB })).toThrow("--dir is required");
});

test.each([
  ["no cgroup", {}, Infinity, Infinity],
  [
    "cgroup v2 without limits",
    {
      "/proc/self/cgroup": "0::/\n",
      "/sys/fs/cgroup/cpu.max": "max 100000\n",
      "/sys/fs/cgroup/memory.max": "max\n",
    },
    Infinity,
    Infinity,
  ],
  [
    "the lowest limits among the ancestors in cgroup v2",
    {
      "/proc/self/cgroup": "0::/pods/one\n",
      "/sys/fs/cgroup/pods/memory.max": "2000\n",
      "/sys/fs/cgroup/pods/one/memory.max": "3000\n",
      "/sys/fs/cgroup/pods/one/cpu.max": "150000 100000\n",
    },
    1.5,
    2000,
  ],
  [
    "cgroup v1 in a container",
    {
      "/proc/self/cgroup": "4:memory:/docker/abc\n3:cpu,cpuacct:/docker/abc\n",
      "/sys/fs/cgroup/memory/memory.limit_in_bytes": "5000\n",
      "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us": "400000\n",
      "/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us": "100000\n",
    },
    4,
    5000,
  ],
])("container limits: %s", (_, files: Record<string, string>, cores, memoryBytes) => {
  expect(cgroupLimits((path) => files[path] ?? "")).toEqual({ cores, memoryBytes });
});

test.each([
  ["[a:7000,b:7001]", "a 7000 b 7001"],
  ["[a:7000 b]", "a 7000 b 7000"],
  ["['a:7000', \"b:7001\"]", "a 7000 b 7001"],
  ["[a:7001]", "a 7001"],
  ["[[::1]:7001,[::2]]", "::1 7001 ::2 7000"],
  ["[::1]:7001,[fe80::2%eth0]", "::1 7001 fe80::2%eth0 7000"],
  ["[::1]", "::1 7000"],
])("--peers %s is a list", (list, expected) => {
  const { peers } = planHost(["--dir", dir, "--peers", list], { cores: 2, memoryBytes: GIB });
  expect(peers.map(({ host, port }) => `${host} ${port}`).join(" ")).toBe(expected);
});

test("a single node may have any cluster-config-file, and a shared announced port gets a warning", () => {
  expect(plan("--nodes 1 --cluster-config-file /data/nodes.conf --replica-announce-port 1").warnings).toEqual(
    [],
  );
  expect(plan("--cluster-config-file own.conf").warnings).toEqual([]);
  for (const name of [
    "replica-announce-port",
    "cluster-announce-client-port",
    "cluster-announce-client-tls-port",
  ])
    expect(plan(`--${name} 6379`).warnings).toEqual([
      expect.stringContaining(`announce the port of ${name},`),
    ]);
});

test.each([
  ["dump.rdb", "is not loaded"],
  ["monday.rdb", "is not loaded"],
  ["appendonly.aof", "is not loaded"],
  ["appendonlydir", "is not loaded"],
  ["node-1/dump.rdb", "belongs to no cluster"],
  ["node-2/appendonly.aof", "belongs to no cluster"],
])("a host warns about %s in its directory", (name, problem) => {
  const used = tempDir(scope);
  for (const node of ["node-1", "node-2", "node-3"]) mkdirSync(join(used, node));
  for (const file of [name, "node-3/nodes.conf", "node-3/dump.rdb"]) writeFileSync(join(used, file), "");
  const [warning, ...more] = plan(`--dir ${used}`).warnings;
  expect(warning).toStartWith(`${join(used, name)} ${problem}`);
  expect(warning).toContain("slotmesh restore");
  expect(more).toEqual([]);
});

test("a host warns about a dump in the dir of its configuration file", () => {
  const old = tempDir(scope);
  writeFileSync(join(old, "dump.rdb"), "");
  writeFileSync(join(old, "redis.conf"), `dir ${old}\n`);
  const { warnings } = planHost([join(old, "redis.conf"), "--dir", dir], { cores: 2, memoryBytes: GIB });
  expect(warnings).toEqual([expect.stringContaining(`${old}/dump.rdb is not loaded`)]);
});

test("a host binds to any name, and announces only a valid hostname", async () => {
  using lookup = spyOn(builtin("node:dns/promises"), "lookup");
  lookup.mockResolvedValue([{ address: "127.0.2.1", family: 4 }] as never);
  const find = (args: string): ReturnType<typeof findOwnAddress> => findOwnAddress(plan(args).config, []);
  expect(await find("--bind redis-node-0")).toMatchObject({ ip: "127.0.2.1", hostname: "redis-node-0" });
  expect(await find("--bind redis_node_0")).toMatchObject({ ip: "127.0.2.1", hostname: undefined });
  await expect(find("--bind redis_node_0 --cluster-preferred-endpoint-type hostname")).rejects.toThrow(
    "clients cannot be redirected to redis_node_0",
  );
});

test.each([
  ["--memory 1gb", true],
  ["--memory 512mb", false],
  ["--memory 1gb --maxmemory 300mb", false],
  ["--memory 512mb --warm-up yes", true],
])("with %s, the two nodes of a host warm up: %p", (args, warmsUp) => {
  const own = tempDir(scope);
  writeNodeFiles({ ...plan(`--nodes 2 ${args}`), dir: own });
  const lines = readFileSync(join(own, "common.conf"), "utf8").match(/^warm-up .*/gm);
  expect(lines?.at(-1) !== "warm-up no").toBe(warmsUp);
});
