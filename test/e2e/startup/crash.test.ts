// Tests crashes caused by an internal error: the bug report in the log, the files left behind, and the effect
// on replicas, on the `slotmesh cluster` supervisor and on a process that embeds the node.
import { afterEach, describe, expect, test } from "bun:test";
import { createServer } from "node:net";
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info, nodesOf, untilAgreed, untilOk, untilReplicating } from "../../support/cluster.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort, freePortRun } from "../../support/ports.ts";
import { type Child, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { SOURCE_MAIN } from "../../support/install/runtimes.ts";
import { redisCli, MAIN, ROOT, start as startCommand, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { DETECTION_MS } from "../../support/timeouts.ts";

const scope = fileScope();
const CRASH_EXIT_CODE = 70;

/** Crashes the node with DEBUG PANIC or DEBUG SEGFAULT. The node sends no reply. */
async function crash(port: number, how: "PANIC" | "SEGFAULT" = "PANIC"): Promise<void> {
  await redisCli(["-p", port, "debug", how], { mayFail: true });
}

describe("a server", () => {
  for (const [how, trapMessage] of variants(
    [
      ["PANIC", "Unreachable code"],
      ["SEGFAULT", "Out of bounds memory access"],
    ] as const,
    0,
  )) {
    test(`exits with a bug report and code 70 on DEBUG ${how}`, async () => {
      // Start from the sources, so that the stack trace names source files.
      const command = [process.execPath, SOURCE_MAIN, "server"];
      const flags = { save: "", "enable-debug-command": "yes" };
      const server = await startCommand(scope, "slotmesh", command, flags, {});
      await crash(server.port, how);
      const { code, output } = await server.child.exited;
      expect(code).toBe(CRASH_EXIT_CODE);
      expect(output).toContain(`Error: engine trap, RuntimeError: ${trapMessage}`);
      expect(output).toContain("Request: debug, from client");
      expect(output).toContain(`Arguments: 2, sizes in bytes: 5 ${how.length}\n`);
      expect(output).toMatch(/Build: slotmesh [\d.]+, release engine [0-9a-f]{64}, Bun /);
      expect(output).toMatch(
        /Stack:\n.* {2}at assembly\/keyspace\/fault\/fault\n(?:.* {2}at .*\n)?.* {2}at debug \(.*debug\.ts:\d+:\d+\)/,
      );
      expect(output.trimEnd().split("\n").at(-1)).toContain("BUG REPORT END");
    });
  }

  test("logs only the error line with crash-log-enabled no", async () => {
    const server = await startSlotmesh(scope, { "crash-log-enabled": "no" });
    await crash(server.port);
    const { code, output } = await server.child.exited;
    expect(code).toBe(CRASH_EXIT_CODE);
    expect(output.trimEnd().split("\n").at(-1)).toContain("Error: engine trap, RuntimeError: ");
    expect(output).not.toContain("BUG REPORT");
  });

  for (const [what, code] of [
    ["an uncaught exception", "throw new Error('stray')"],
    ["an unhandled rejection", "void Promise.reject(new Error('stray'))"],
  ] as const) {
    test(`exits with a bug report and code 70 on ${what}`, async () => {
      const dir = tempDir(scope);
      writeFileSync(`${dir}/stray.ts`, `process.on("SIGUSR2", () => setTimeout(() => { ${code}; }, 0));`);
      const port = await freePort();
      const command = [process.execPath, "--preload", `${dir}/stray.ts`, MAIN, "server"];
      const child = spawn(scope, [...command, "--port", String(port), "--dir", dir, "--save", ""]);
      await child.waitForOutput("Ready to accept");
      child.kill("SIGUSR2");
      const ended = await child.exited;
      expect(ended.code).toBe(CRASH_EXIT_CODE);
      expect(ended.output).toContain("Error: exception, Error: stray");
      expect(ended.output).toContain("stray.ts:1:");
    });
  }

  test("rejects DEBUG PANIC with enable-debug-command no", async () => {
    const server = await startSlotmesh(scope, { "enable-debug-command": "no" });
    expect(await redisCli(["-p", server.port, "debug", "panic"])).toStartWith(
      "ERR DEBUG command not allowed",
    );
    expect(await redisCli(["-p", server.port, "ping"])).toBe("PONG\n");
  });

  test("does not overwrite its RDB file in a crash, and releases its lock and pidfile", async () => {
    const dir = tempDir(scope);
    const flags = { appendonly: "no", save: "3600 1", pidfile: `${dir}/pid` };
    const first = await startSlotmesh(scope, flags, { dir });
    const client = await first.connect();
    await client.ok("SET", "k", "saved");
    await client.ok("SAVE");
    await client.ok("SET", "k", "not saved");
    const before = readFileSync(`${dir}/dump.rdb`);
    expect(existsSync(`${dir}/pid`)).toBe(true);
    await crash(first.port);
    expect((await first.child.exited).code).toBe(CRASH_EXIT_CODE);
    expect(readFileSync(`${dir}/dump.rdb`).equals(before)).toBe(true);
    expect(existsSync(`${dir}/pid`)).toBe(false);
    const second = await startSlotmesh(scope, flags, { dir });
    expect(await (await second.connect()).text("GET", "k")).toBe("saved");
  });

  test("sends nothing of a transaction that crashes to clients or replicas", async () => {
    const standalone = { "cluster-enabled": "no" };
    const master = await startSlotmesh(scope, standalone);
    const replica = await startSlotmesh(scope, { ...standalone, replicaof: `127.0.0.1 ${master.port}` });
    await untilReplicating([replica.port]);
    const client = await master.connect();
    await client.ok("SET", "whole", "1");
    await client.ok("MULTI");
    for (const words of [
      ["SET", "half", "secret-value"],
      ["GET", "whole"],
      ["DEBUG", "PANIC"],
    ])
      expect(await client.ask(...words)).toBe("QUEUED");
    expect(String(await client.ask("EXEC").catch((error: unknown) => error))).toContain("closed");
    const { code, output } = await master.child.exited;
    expect(code).toBe(CRASH_EXIT_CODE);
    expect(output).toContain("Request: debug, inside EXEC, from client");
    expect(output).not.toContain("secret");
    const replicaClient = await replica.connect();
    await eventually(
      async () => (await info(replica.port, "replication"))["master_link_status"] === "down",
      "the replica's link to the master is down",
    );
    expect(await replicaClient.text("GET", "whole")).toBe("1");
    expect(await replicaClient.ask("GET", "half")).toBe(null);
  });
});

describe("slotmesh cluster", () => {
  async function start(
    masters: number,
    replicas: number,
    { flags = [] as string[] } = {},
  ): Promise<{ child: Child; ports: number[] }> {
    const count = masters * (1 + replicas);
    const firstPort = await freePortRun(count);
    const shape = ["--masters", String(masters), "--replicas", String(replicas), "--port", String(firstPort)];
    const directives = ["--cluster-node-timeout", String(DETECTION_MS), "--enable-debug-command", "yes"];
    const command = [process.execPath, MAIN, "cluster", ...shape, ...directives, ...flags];
    const child = spawn(scope, command, { cwd: ROOT, group: true });
    await child.waitForOutput("ready in");
    return { child, ports: Array.from({ length: count }, (_, i) => firstPort + i) };
  }

  test("restarts a crashed master after its replica is promoted, and no key is lost", async () => {
    const { child, ports } = await start(3, 1);
    const [victim = 0, other = 0] = ports;
    const numbers = Array.from({ length: 60 }, (_, i) => i);
    const ask = (port: number, line: (i: number) => string): Promise<string> =>
      redisCli(["-c", "-p", port], { stdin: numbers.map((i) => `${line(i)}\n`).join("") });
    await ask(other, (i) => `set key${i} ${i}`);
    await crash(victim);
    await child.waitForOutput(
      new RegExp(
        `node ${victim} \\(process \\d+\\) crashed because of an internal error \\(exit code 70\\); see .*node.log`,
      ),
    );
    await child.waitForOutput(`node ${victim} was restarted`);
    await untilOk(ports);
    await untilReplicating([victim]);
    const line = (await untilAgreed(ports)).find(({ port }) => port === victim);
    expect(line?.flags).toContain("slave");
    const answers = (await ask(victim, (i) => `get key${i}`)).replaceAll(/^-> .*\n/gm, "");
    expect(answers).toBe(numbers.map((i) => `${i}\n`).join(""));
    expect((await child.stop("SIGINT")).code).toBe(0);
  });

  test("restarts a crashed master that too few masters could replace, and no key is lost", async () => {
    const { child, ports } = await start(1, 1);
    const [master = 0, replica = 0] = ports;
    const stdin = Array.from({ length: 20 }, (_, i) => `set key${i} ${i}\n`).join("");
    await redisCli(["-p", master], { stdin });
    await eventually(
      async () => (await redisCli(["-p", replica, "dbsize"])).trim() === "20",
      "the replica has all keys",
    );
    await crash(master);
    await child.waitForOutput(`node ${master} was restarted`);
    await untilOk(ports);
    await untilReplicating([replica]);
    for (const port of ports) expect((await redisCli(["-p", port, "dbsize"])).trim()).toBe("20");
    expect((await child.stop("SIGINT")).code).toBe(0);
  });

  test("retries the restart of a node whose port is briefly in use", async () => {
    const { child, ports } = await start(1, 0);
    const [port = 0] = ports;
    const portBlocker = createServer();
    const takeBusPort = (): Promise<void> =>
      new Promise((resolve, reject) => {
        portBlocker.once("error", reject);
        portBlocker.listen(port + 10_000, "127.0.0.1", resolve);
      });
    process.kill(child.pid, "SIGSTOP"); // pause the supervisor, so that it cannot restart the node before this test has taken the port
    await crash(port);
    await eventually(
      async () =>
        await takeBusPort().then(
          () => true,
          () => false,
        ),
      "the bus port is taken",
    );
    process.kill(child.pid, "SIGCONT");
    await child.waitForOutput(/see .*node\.log/);
    const log = child.output.match(/see (.*node\.log)/)?.[1] ?? "";
    await eventually(
      async () => readFileSync(log, "utf8").includes("in use"),
      "the restart fails because the port is in use",
    );
    await new Promise((resolve) => portBlocker.close(resolve));
    await child.waitForOutput(`node ${port} was restarted`);
    expect((await child.stop("SIGINT")).code).toBe(0);
  });

  test("restarts a node after each crash, but not after another exit", async () => {
    const { child, ports } = await start(1, 0);
    const [port = 0] = ports;
    for (let restarts = 1; restarts <= 4; restarts++) {
      await crash(port);
      await child.waitForOutput(new RegExp(`(was restarted.*){${restarts}}`, "s"));
    }
    await redisCli(["-p", port, "shutdown", "nosave"]);
    const { code, output } = await child.exited;
    expect(output.match(/crashed because of an internal error/g)).toHaveLength(4);
    expect(output).toContain("All nodes have exited.");
    expect(code).toBe(1);
  });

  test("exits when its last node has crashed and cannot be restarted", async () => {
    const dir = tempDir(scope);
    const { child, ports } = await start(1, 0, { flags: ["--dir", dir] });
    const [port = 0] = ports;
    const log = `${dir}/node-1/node.log`;
    renameSync(log, `${log}.old`);
    mkdirSync(log);
    await crash(port);
    const { code, output } = await child.exited;
    expect(output).toMatch(
      new RegExp(`node ${port} cannot be restarted: .*All nodes have exited.\\nits log: .*node.log`),
    );
    expect(code).toBe(1);
  });
});

describe("embedded nodes", () => {
  const running: { stop(): Promise<void> }[] = [];
  afterEach(async () => {
    for (const each of running.splice(0)) await each.stop();
  });

  test("a server that crashes calls onCrash and releases its resources", async () => {
    const crashes: [string, number][] = [];
    const dir = tempDir(scope);
    const server = await startServer({
      dir,
      config: { "enable-debug-command": true },
      onCrash: (error, port) => crashes.push([error.message, port]),
    });
    await crash(server.port);
    await eventually(() => crashes.length > 0, "onCrash is called");
    expect(crashes).toEqual([[expect.stringContaining("Unreachable code"), server.port]]);
    expect(readFileSync(`${dir}/node.log`, "utf8")).toContain("  at assembly/keyspace/fault/fault\n");
    await expect(Client.open(server.port)).rejects.toThrow();
    await expect(Client.open(server.port + 10_000)).rejects.toThrow();
    await server.stop();
    expect(existsSync(`${dir}/dump.rdb`)).toBe(false);
    const again = await startServer({ dir, port: server.port }); // the ports and the lock are free
    await again.stop();
  });

  test("the other nodes of a cluster keep running and take over the crashed node's slots", async () => {
    const crashes: number[] = [];
    const config = { "enable-debug-command": true, "cluster-fast-fail": true };
    const cluster = await startCluster({
      masters: 3,
      replicas: 1,
      config,
      onCrash: (_, port) => crashes.push(port),
    });
    running.push(cluster);
    const [victim = 0, ...rest] = cluster.ports;
    await crash(victim, "SEGFAULT");
    await eventually(() => crashes.length > 0, "onCrash is called");
    expect(crashes).toEqual([victim]);
    await eventually(async () => {
      const nodes = await nodesOf(rest[0]!);
      return nodes.some(({ port, flags }) => port === victim && flags.includes("fail"));
    }, "the crashed node is marked as FAIL");
    await untilOk(rest);
  });
});
