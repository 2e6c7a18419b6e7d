// The command line of `slotmesh host`, and how it divides a machine among nodes.
import { expect, test } from "bun:test";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { memoryDirectives } from "../../../src/admin/host/sizing.ts";
import { planHost } from "../../../src/cli/host/host-plan.ts";
import { cgroupLimits } from "../../../src/io/resources.ts";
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
