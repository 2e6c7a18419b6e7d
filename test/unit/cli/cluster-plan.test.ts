// Tests the command-line parsing of `slotmesh cluster`.
import { afterAll, describe, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { planCluster } from "../../../src/cli/cluster/cluster-plan.ts";
import { configure } from "../../../src/config/start.ts";
import { makeNodeConfiguration } from "../../../src/local-cluster/node-directories.ts";
import { Scope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = new Scope();
afterAll(() => scope.close());

const plan = (line: string) => planCluster(line.split(" ").filter(Boolean));

describe("flags", () => {
  test("the default is three masters with one replica each, starting at port 8001", () => {
    expect(plan("")).toMatchObject({
      masters: 3,
      replicas: 1,
      ports: [8001, 8002, 8003, 8004, 8005, 8006],
      dir: undefined,
      host: "127.0.0.1",
      tls: undefined,
    });
    expect(planCluster(["--masters 4", "--dir", "/\xc3\xa9"])).toMatchObject({ masters: 4, dir: "/é" });
    expect(plan("--masters 1 --replicas=0 --port 7000 --dir /d")).toMatchObject({
      masters: 1,
      replicas: 0,
      ports: [7000],
      dir: "/d",
    });
  });

  test("the nodes warm up only on request", () => {
    expect(plan("").directives).toContain("--warm-up no");
    expect(plan("--warm-up yes").directives).not.toContain("--warm-up no");
  });

  test.each([
    ["", "yes no"],
    ["--dir /d", "yes always"],
    ["--appendfsync everysec", "yes everysec"],
    ["--appendonly no", "no no"],
    ["--save", "no no"],
  ])("with %j, appendonly and appendfsync are %s", (line, expected) => {
    const config = configure(plan(line).directives);
    expect(`${config.text("appendonly")} ${config.text("appendfsync")}`).toBe(expected);
  });

  test("other flags are passed to every node as directives, in order", () => {
    const { directives } = plan("--maxmemory 1gb --masters 4 --bind 127.0.0.1 ::1");
    expect(directives.slice(0, 2)).toEqual(["--maxmemory 1gb", "--bind 127.0.0.1 ::1"]);
    expect(directives).toContain("--cluster-enabled yes");
    expect(directives).not.toContain("--masters");
  });

  test("a configuration file is shared by all nodes", () => {
    const file = join(tempDir(scope), "redis.conf");
    writeFileSync(file, "maxmemory 1gb\n");
    const { directives, ...planned } = plan(`${file} --masters 4 --hz 20`);
    expect(planned.file).toBe(file);
    expect(directives[0]).toBe("--hz 20");
  });

  test("a node's own configuration file includes the shared file and keeps directives that were added later", () => {
    const dir = tempDir(scope);
    const path = makeNodeConfiguration(dir, undefined);
    expect(readFileSync(path, "utf8")).toBe("");
    writeFileSync(path, "hz 20\n");
    makeNodeConfiguration(dir, "/etc/a b.conf");
    expect(readFileSync(path, "utf8")).toBe('include "/etc/a b.conf"\nhz 20\n');
    makeNodeConfiguration(dir, "/etc/c.conf");
    makeNodeConfiguration(dir, undefined);
    expect(readFileSync(path, "utf8")).toBe("hz 20\n");
  });

  test("the host to connect to is derived from bind and cluster-announce-ip", () => {
    expect(plan("--bind 127.0.0.2 127.0.0.1").host).toBe("127.0.0.2");
    expect(plan("--bind -::1").host).toBe("::1");
    expect(plan("--bind 0.0.0.0").host).toBe("127.0.0.1");
    expect(plan("--bind *").host).toBe("127.0.0.1");
    expect(plan("--bind 0.0.0.0 --cluster-announce-ip 10.0.0.1").host).toBe("10.0.0.1");
  });
});

test.each([
  ["--masters", /--masters needs a value/],
  ["--masters=", /--masters needs a value/],
  ["--masters 0", /--masters must be a number from 1 to 65535, not '0'/],
  ["--masters three", /not 'three'/],
  ["--replicas -1", /--replicas must be a number from 0 to 65535, not '-1'/],
  ["--replicas 1.5", /not '1.5'/],
  ["--port 99999", /--port must be a number/],
  ["--port 55531", /bus ports up to 65536; the highest/],
  [
    "--master 3",
    /--master is neither a flag of slotmesh cluster nor a directive.*: did you mean '--masters'\?/,
  ],
  ["--mastres=3", /: did you mean '--masters'\?/],
  ["--maxmemory lots", /maxmemory "lots"/],
  ["-", /cannot read directives from standard input/],
  ["--cluster-enabled no", /cluster-enabled yes/],
  ["--cluster-port 9000", /cluster-port must be different on each node/],
  ["--daemonize yes", /manages its nodes itself and does not support daemonize/],
  ["--rename-command INFO facts", /the nodes use info, which must not be renamed/],
  ["--rename-command GTE x", /did you mean 'get'/],
  ["/no/such/redis.conf", /can't open config file '\/no\/such\/redis.conf'/],
])("%s is rejected with a clear message", (line, message) => {
  expect(() => plan(line)).toThrow(message);
});

test("the last bus port may be 65535", () => {
  expect(plan("--port 55530 --masters 6 --replicas 0").ports.at(-1)).toBe(55535);
});

describe("--sentinels", () => {
  test("plans a master, a replica and sentinels 20000 ports higher, with cluster mode off", () => {
    const planned = plan("--sentinels 3");
    expect(planned).toMatchObject({ masters: 1, replicas: 1, ports: [6379, 6380] });
    expect(planned.sentinelPorts).toEqual([26_379, 26_380, 26_381]);
    expect(planned.directives).toContain("--cluster-enabled no");
    expect(plan("--sentinels 1 --port 8001 --sentinel-port 9000").sentinelPorts).toEqual([9000]);
    expect(plan("").sentinelPorts).toEqual([]);
  });

  test("invalid or overlapping ports are rejected", () => {
    expect(() => plan("--sentinels 3 --port 50000")).toThrow("the highest is 65535");
    expect(() => plan("--sentinels 3 --sentinel-port 6380")).toThrow(
      "the ports of servers and sentinels overlap",
    );
    expect(() => plan("--sentinels x")).toThrow("--sentinels must be a number");
  });
});

test("the nodes cannot share a cluster-config-file, unless cluster mode is off", () => {
  expect(() => plan("--cluster-config-file /data/nodes.conf")).toThrow("the same file for all 6 nodes");
  expect(plan("--sentinels 3 --cluster-config-file /data/nodes.conf").warnings).toEqual([]);
});
