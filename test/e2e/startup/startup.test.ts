// Tests server startup and shutdown: startup output, configuration files, startup errors, signals and safe
// defaults.
import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { type ExitResult, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { MAIN, redisCli, ROOT, startSlotmesh } from "../../support/servers.ts";
import { RELEASES, stockConfiguration } from "../../support/config/stock-configurations.ts";
import { tempDir } from "../../support/temp.ts";

setDefaultTimeout(120_000);

let scope: Scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

/** Runs a server that is expected to fail, and returns its exit code and output. */
function runServer(...args: readonly (string | number)[]): Promise<ExitResult> {
  return run([process.execPath, MAIN, "server", ...args.map(String)], { cwd: tempDir(scope) });
}

/** Returns the non-empty lines of the output. Tests count these lines to detect a stack trace. */
function nonEmptyLines(ended: ExitResult): string[] {
  return ended.output.split("\n").filter((line) => line.trim() !== "");
}

describe("startup output", () => {
  test("includes the version, runtime, ports, process ID and a redis-cli hint", async () => {
    const server = await startSlotmesh(scope);
    await server.child.waitForOutput("redis-cli"); // the server may accept connections before the test has read all of its output
    const { output, pid } = server.child;
    const { version } = JSON.parse(readFileSync(`${ROOT}package.json`, "utf8")) as { version: string };
    expect(output).toContain(version);
    expect(output).toMatch(/bun/i);
    expect(output).toContain(Bun.version);
    expect(output).toContain(String(server.port));
    expect(output).toContain(String(server.port + 10_000));
    expect(output).toContain(String(pid));
    expect(output).toContain("redis-cli");
  });

  test("bun run server starts a working server", async () => {
    const port = await freePort();
    const command = [process.execPath, "run", "server", "--port", String(port), "--dir", tempDir(scope)];
    const child = spawn(scope, [...command, "--warm-up", "no"], { cwd: ROOT, group: true });
    await child.waitForOutput(String(port));
    await eventually(
      async () => (await redisCli(["-p", port, "ping"], { mayFail: true })) === "PONG\n",
      "PONG",
    );
    expect(await redisCli(["-c", "-p", port, "set", "a", "b"])).toBe("OK\n");
    expect(await redisCli(["-c", "-p", port, "get", "a"])).toBe("b\n");
  });
});

describe("a configuration file", () => {
  function configure(text: string): string {
    const file = join(tempDir(scope), "redis.conf");
    writeFileSync(file, text);
    return file;
  }

  test("in Redis's format is loaded, and flags override it", async () => {
    const logs = tempDir(scope);
    const config = [
      "# a comment", "", "port 1", "Cluster-Enabled yes", "  maxmemory   1gb  ", "bind 127.0.0.1", `logfile "${logs}/server.log"`,
      'save ""', "tcp-keepalive 123", "maxmemory-policy noeviction", 'requirepass "open\\x20sesame"', "enable-debug-command local",
    ]; // prettier-ignore
    const server = await startSlotmesh(scope, { "tcp-keepalive": 77 }, { config, password: "open sesame" });
    const client = await server.connect();
    expect(await client.ask("CONFIG", "GET", "maxmemory")).toEqual(["maxmemory", "1073741824"]);
    expect(await client.ask("CONFIG", "GET", "tcp-keepalive")).toEqual(["tcp-keepalive", "77"]);
    expect(await client.ask("CONFIG", "GET", "port")).toEqual(["port", String(server.port)]);
    expect(await client.ask("CONFIG", "GET", "cluster-enabled")).toEqual(["cluster-enabled", "yes"]);
    expect(readFileSync(`${logs}/server.log`, "utf8")).toContain(String(server.port));
  });

  // The files of Redis 4, Redis 7.2 and Valkey 8 together have every line of the other releases.
  test.each(variants(RELEASES, 1, 5, 6))("shipped with %s starts a node", async (release) => {
    const server = await startSlotmesh(scope, { pidfile: "" }, { config: stockConfiguration(release) });
    const client = await server.connect();
    await client.ok("SET", "key", "value");
  });

  test("may contain harmless unsupported directives, which are ignored and logged", async () => {
    const server = await startSlotmesh(scope, { "oom-score-adj": "yes", "io-threads": 4 });
    await server.child.waitForOutput(
      /'oom-score-adj' has no effect in slotmesh[^]*'io-threads' has no effect in slotmesh/,
    );
    const client = await server.connect();
    expect(await client.ask("CONFIG", "GET", "io-threads")).toEqual(["io-threads", "4"]);
    await client.ok("CONFIG", "SET", "hz", 20, "CLUSTER-blacklist-ttl", 99);
    await server.child.waitForOutput(
      "'cluster-blacklist-ttl' has no effect in slotmesh: the value '99' is ignored",
    );
    expect(await client.ask("CONFIG", "GET", "cluster-blacklist-ttl")).toEqual([
      "cluster-blacklist-ttl",
      "99",
    ]);
    expect(server.child.output.match(/has no effect in slotmesh/g)).toHaveLength(3);
  });

  test("can bind the IPv4 and IPv6 wildcard addresses together", async () => {
    const hasIpv6 = Object.values(networkInterfaces()).some((each) =>
      each?.some(({ family }) => family === "IPv6"),
    );
    const server = await startSlotmesh(scope, { bind: "0.0.0.0 -::", "protected-mode": "yes" });
    expect(await redisCli(["-h", "127.0.0.1", "-p", server.port, "ping"])).toBe("PONG\n");
    if (hasIpv6) expect(await redisCli(["-h", "::1", "-p", server.port, "ping"])).toBe("PONG\n");
  });

  test("with a mistyped directive fails with the file, the line and the closest valid name", async () => {
    const file = configure("port 0\n\ncluster-enable yes\n");
    const ended = await runServer(file);
    expect(ended.code).toBe(1);
    expect(ended.output).toContain(file);
    expect(ended.output).toMatch(/line 3\b/);
    expect(ended.output).toContain("cluster-enable yes");
    expect(ended.output).toContain("cluster-enabled");
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test.each([
    ["maxmemory plenty", /maxmemory/],
    ["cluster-enabled perhaps", /yes.*no/i],
    ["port 70000", /port/],
    ['dir "unbalanced', /line 1\b/],
    ["port", /line 1\b/],
  ])("with an invalid value prevents startup: %s", async (line, pattern) => {
    const ended = await runServer(configure(`${line}\n`));
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(pattern);
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("that does not exist prevents startup", async () => {
    const ended = await runServer("/nonexistent/redis.conf");
    expect(ended.code).toBe(1);
    expect(ended.output).toContain("/nonexistent/redis.conf");
    expect(nonEmptyLines(ended).length).toBeLessThanOrEqual(3);
  });

  test("a mistyped flag fails with the closest valid name", async () => {
    const ended = await runServer("--prot", await freePort());
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/prot\b[^]*port/);
  });
});

describe("a startup failure prints one clear line and exits with 1", () => {
  test("the port is in use", async () => {
    const other = await startSlotmesh(scope);
    const ended = await runServer("--port", other.port);
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/in use/);
    expect(ended.output).toContain(String(other.port));
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("the bus port is in use", async () => {
    const port = await freePort();
    const listener = createServer();
    await new Promise<void>((resolve) => listener.listen(port + 10_000, "127.0.0.1", resolve));
    scope.defer(() => void listener.close());
    const ended = await runServer("--port", port);
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/in use/);
    expect(ended.output).toContain(String(port + 10_000));
  });

  test("the port is 0 in cluster mode", async () => {
    const ended = await runServer("--port", 0);
    expect(ended.code).toBe(1);
    expect(nonEmptyLines(ended).at(-1)).toBe("port 0: cluster mode requires a TCP port and a bind address");
  });

  test("the log file cannot be opened", async () => {
    const ended = await runServer("--port", await freePort(), "--logfile", "/nonexistent/node.log");
    expect(ended.code).toBe(1);
    expect(nonEmptyLines(ended)).toEqual([
      "slotmesh: cannot open the log file /nonexistent/node.log: No such file or directory",
    ]);
  });

  test("dir does not exist", async () => {
    const ended = await runServer("--port", await freePort(), "--dir", "/nonexistent/place");
    expect(ended.code).toBe(1);
    expect(ended.output).toContain("/nonexistent/place");
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("the working directory has been removed", async () => {
    const port = await freePort();
    const words = ["mkdir gone; cd gone; rmdir ../gone; exec", process.execPath, MAIN, "server --port", port];
    const ended = await run(["sh", "-c", words.join(" ")], { cwd: tempDir(scope) });
    expect(ended.output).toBe("slotmesh: the working directory: No such file or directory\n");
    expect(ended.code).toBe(1);
  });

  test("dir is not writable", async () => {
    // Use /proc, because ordinary file permissions do not stop root.
    const ended = await runServer("--port", await freePort(), "--dir", "/proc/self");
    expect(ended.code).toBe(1);
    expect(ended.output).toContain("/proc/self");
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("nodes.conf is locked by another process", async () => {
    const other = await startSlotmesh(scope);
    const ended = await runServer("--port", await freePort(), "--dir", other.dir);
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/nodes\.conf/);
    expect(ended.output).toMatch(/already used by a different node/);
    expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  });

  test("nodes.conf is corrupt", async () => {
    const dir = tempDir(scope);
    mkdirSync(dir, { recursive: true });
    writeFileSync(join(dir, "nodes.conf"), "this is no nodes.conf\n");
    const ended = await runServer("--port", await freePort(), "--dir", dir);
    expect(ended.code).toBe(1);
    expect(ended.output).toMatch(/nodes\.conf/);
  });
});

describe("shutdown and restart", () => {
  test.each(["SIGTERM", "SIGINT"] as const)("%s exits cleanly and removes the pidfile", async (signal) => {
    const server = await startSlotmesh(scope, { pidfile: "node.pid" });
    const pidFile = join(server.dir, "node.pid");
    const client = await server.connect();
    expect(readFileSync(pidFile, "utf8")).toBe(`${server.child.pid}\n`);
    await client.ok("SET", "a", "b");
    server.child.kill(signal);
    await client.untilClosed();
    expect((await server.child.exited).code).toBe(0);
    expect(server.child.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
    expect(existsSync(pidFile)).toBe(false);
  });

  test("SHUTDOWN stops the server without a reply", async () => {
    const server = await startSlotmesh(scope);
    const client = await server.connect();
    client.write("*2\r\n$8\r\nSHUTDOWN\r\n$6\r\nNOSAVE\r\n");
    expect((await client.untilClosed()).toString()).toBe("");
    expect((await server.child.exited).code).toBe(0);
  });

  test("the server keeps running after its standard output is closed", async () => {
    const port = await freePort();
    const command = `"${process.execPath}" "${MAIN}" server --port ${port} --cluster-enabled no | head -n 1`;
    spawn(scope, ["sh", "-c", command], { cwd: tempDir(scope), group: true });
    const alive = async (): Promise<boolean> => {
      const client = await Client.open(port);
      scope.defer(() => client.close());
      for (let i = 1; i < 20; i++) await client.ok("REPLICAOF", "127.0.0.1", i); // each command writes to the log
      return (await client.ask("PING")) === "PONG";
    };
    await eventually(alive, "the node replies");
    const client = await Client.open(port);
    client.write("SHUTDOWN NOSAVE\r\n");
    await client.untilClosed();
  });

  test("a node keeps its ID and slots after kill -9, and after a shutdown", async () => {
    let server = await startSlotmesh(scope);
    const { dir } = server;
    const id = await (await server.connect()).text("CLUSTER", "MYID");
    for (const [signal, first, last] of [
      ["SIGKILL", 0, 99],
      ["SIGTERM", 100, 16_383],
    ] as const) {
      await (await server.connect()).ok("CLUSTER", "ADDSLOTSRANGE", first, last);
      await server.stop(signal);
      expect(existsSync(join(dir, "nodes.conf"))).toBe(true);
      server = await startSlotmesh(scope, {}, { dir });
      const client = await server.connect();
      expect(await client.text("CLUSTER", "MYID")).toBe(id);
      expect(await client.text("CLUSTER", "NODES")).toContain(` 0-${last}\n`);
      expect(await client.text("CLUSTER", "INFO")).toContain(`cluster_slots_assigned:${last + 1}\r\n`);
    }
  });
});

describe("safe defaults", () => {
  test("protected mode is on, and the server listens only on loopback", async () => {
    const dir = tempDir(scope);
    const port = await freePort();
    spawn(scope, [process.execPath, MAIN, "server", "--port", String(port)], { cwd: dir });
    await eventually(
      async () => (await redisCli(["-p", port, "ping"], { mayFail: true })) === "PONG\n",
      "PONG",
    );
    expect(await redisCli(["-p", port, "config", "get", "protected-mode"])).toBe("protected-mode\nyes\n");
    const own = Object.values(networkInterfaces())
      .flat()
      .find((address) => address?.family === "IPv4" && !address.internal);
    if (own !== undefined) {
      const reached = await Client.open(port, { host: own.address }).then(
        () => true,
        () => false,
      );
      expect(reached).toBe(false);
    }
  });

  test("a node with a password rejects unauthenticated clients", async () => {
    const server = await startSlotmesh(scope, {}, { password: "secret" });
    const unauthenticated = await Client.open(server.port);
    scope.defer(() => unauthenticated.close());
    expect(await unauthenticated.ask("GET", "a")).toBe("-NOAUTH Authentication required.");
    expect(await unauthenticated.ask("AUTH", "wrong")).toMatch(/^-WRONGPASS/);
    expect(await unauthenticated.ask("AUTH", "secret")).toBe("OK");
    expect(await unauthenticated.ask("GET", "a")).toBeNull();
    expect(await redisCli(["-p", server.port, "-a", "secret", "--no-auth-warning", "ping"])).toBe("PONG\n");
  });
});
