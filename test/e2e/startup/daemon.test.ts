// Tests `daemonize yes`, supervision by systemd and upstart, and running slotmesh under the names
// `redis-server` and `redis-sentinel`.
import { beforeAll, describe, expect, test } from "bun:test";
import {
  closeSync,
  constants,
  existsSync,
  mkdirSync,
  openSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { info } from "../../support/cluster.ts";
import { daemonEnvironment } from "../../support/system/daemons.ts";
import { eventually } from "../../support/eventually.ts";
import { NotifySocket } from "../../support/system/notify-socket.ts";
import { freePort } from "../../support/ports.ts";
import { type Child, type ExitResult, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { type Runtime, RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { redisCli, ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const env = daemonEnvironment(scope);

/**
 * Path of the compiled executable. The tests use it because it starts twice as fast as running from source.
 */
const program = join(tempDir(scope), "slotmesh");
beforeAll(async () => {
  const { code, output } = await run([process.execPath, `${ROOT}src/tooling/executable.ts`, program]);
  if (code !== 0) throw new Error(output);
});

interface DaemonDir {
  readonly dir: string;
  readonly port: number;
}

/** Creates a directory with a redis.conf that has a free port, `daemonize yes` and the given lines. */
async function createDaemonDir(...lines: readonly string[]): Promise<DaemonDir> {
  const [dir, port] = [tempDir(scope), await freePort()];
  const all = [`port ${port}`, "daemonize yes", "warm-up no", ...lines];
  writeFileSync(join(dir, "redis.conf"), `${all.join("\n")}\n`);
  return { dir, port };
}

const start = ({ dir }: DaemonDir, ...args: readonly string[]): Promise<ExitResult> =>
  run([program, "server", "redis.conf", ...args], { cwd: dir, env });

/** Returns the parent PID and the title of a process. */
async function parentAndTitle(pid: string | undefined): Promise<string> {
  const { stdout } = await run(["ps", "-o", "ppid=,args=", "-p", String(pid)]);
  return stdout.trim();
}

test("under each runtime, the daemon is serving when the command exits, and keeps running", async () => {
  const expectServes = async (runtime: Runtime): Promise<void> => {
    const { dir, port } = await createDaemonDir("logfile node.log", "proc-title-template {title}:{port}");
    const command = [...slotmesh(runtime), "server", "redis.conf"];
    expect(await run(command, { cwd: dir, env })).toMatchObject({ code: 0, output: "" });
    const { process_id: pid, config_file: file, runtime: reportedRuntime } = await info(port, "server");
    expect(reportedRuntime?.toLowerCase()).toStartWith(runtime);
    expect(readFileSync(join(dir, "slotmesh.pid"), "utf8")).toBe(`${pid}\n`);
    expect(await parentAndTitle(pid)).toBe(`1 slotmesh:${port}`);
    expect(file).toBe(join(dir, "redis.conf"));
    await redisCli(["-p", port, "config", "set", "proc-title-template", `mine {title} ${"x".repeat(5000)}`]);
    expect(await parentAndTitle(pid)).toStartWith("1 mine slotmesh x"); // the title is truncated to the available space
    await redisCli(["-p", port, "shutdown"]);
    await eventually(() => !existsSync(join(dir, "slotmesh.pid")), "the pidfile is removed");
    expect(readFileSync(join(dir, "node.log"), "utf8")).toContain("Ready to accept connections");
  };
  await Promise.all(variants(RUNTIMES, 0, 2).map(expectServes));
});

test("runs as a sentinel when invoked as redis-sentinel or redis-server --sentinel", async () => {
  const begin = async (name: string, ...args: readonly string[]): Promise<void> => {
    const { dir, port } = await createDaemonDir("sentinel monitor shop 127.0.0.1 1 1");
    symlinkSync(program, join(dir, name));
    expect(await run([`./${name}`, "redis.conf", ...args], { cwd: dir, env })).toMatchObject({
      code: 0,
      output: "",
    });
    const { process_id: pid, redis_mode: mode } = await info(port, "server");
    expect([mode, await parentAndTitle(pid)]).toEqual(["sentinel", `1 ./${name} *:${port} [sentinel]`]);
  };
  await Promise.all([begin("redis-sentinel"), begin("redis-server", "--sentinel")]);
});

test("the daemon receives configuration from standard input, non-UTF-8 bytes and relative includes", async () => {
  const { dir, port } = await createDaemonDir("include more.conf");
  writeFileSync(join(dir, "more.conf"), "maxclients 77");
  const input = Buffer.from('# \xe9\nrequirepass "\xff two"\nmaxmemory 5mb', "latin1");
  const command = [program, "server", "redis.conf", "--maxmemory", "6mb", "--save", "", "-"];
  expect(await run(command, { cwd: dir, env, stdin: input })).toMatchObject({ code: 0, output: "" });
  const client = await Client.open(port);
  await client.ok("AUTH", Buffer.from("\xff two", "latin1"));
  for (const [name, value] of Object.entries({ maxclients: "77", maxmemory: "6291456", daemonize: "yes" }))
    expect(await client.ask("CONFIG", "GET", name)).toEqual([name, value]);
  const environment = readFileSync(`/proc/${readFileSync(join(dir, "slotmesh.pid"), "utf8").trim()}/environ`);
  expect(environment.toString()).toContain(env["SLOTMESH_TEST"]!);
  client.close();
});

describe("a daemon that cannot start", () => {
  test("prints the reason", async () => {
    const reasons = {
      "redis.conf --dir /none": "cannot use dir /none: No such file or directory",
      "redis.conf --logfile /none/log": "cannot open the log file /none/log: No such file or directory",
      "/dev/stdin --daemonize yes":
        "a daemon cannot read /dev/stdin again: use a regular file, or - for standard input",
    };
    const { dir } = await createDaemonDir();
    for (const [args, reason] of Object.entries(reasons)) {
      const ended = await run([program, "server", ...args.split(" ")], { cwd: dir, env });
      expect(ended).toMatchObject({ code: 1, output: `slotmesh: ${reason}\n` });
    }
  });

  test("prints why a file cannot be loaded, also if the damage is found late", async () => {
    const { dir } = await createDaemonDir();
    const write = "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n";
    mkdirSync(join(dir, "appendonlydir"));
    writeFileSync(
      join(dir, "appendonlydir/appendonly.aof.manifest"),
      "file appendonly.aof.1.incr.aof seq 1 type i\n",
    );
    // The node accepts connections after 50 ms of loading.
    writeFileSync(
      join(dir, "appendonlydir/appendonly.aof.1.incr.aof"),
      `${write.repeat(1_000_000)}damage\r\n${write}`,
    );
    const ended = await run([program, "server", "redis.conf"], { cwd: dir, env });
    expect(ended).toMatchObject({ code: 1, output: expect.stringContaining("appendonly.aof.1.incr.aof") });
    expect(existsSync(join(dir, "slotmesh.pid"))).toBe(false);
  });

  test("does not disturb the daemon that already uses the port", async () => {
    const daemonDir = await createDaemonDir("cluster-enabled no");
    const both = await Promise.all([start(daemonDir), start(daemonDir)]);
    expect(both.map(({ code }) => code).toSorted()).toEqual([0, 1]);
    expect(both.find(({ code }) => code === 1)?.output).toMatch(/^slotmesh: .*in use\n$/);
    const { process_id: pid } = await info(daemonDir.port, "server");
    expect(readFileSync(join(daemonDir.dir, "slotmesh.pid"), "utf8")).toBe(`${pid}\n`);
  });
});

describe("during daemon startup", () => {
  /**
   * Starts a daemon whose configuration includes a FIFO. Returns while the daemon is blocked on reading the
   * FIFO. The returned `feed` function writes to the FIFO, which lets the startup continue.
   */
  async function begin(): Promise<DaemonDir & { child: Child; feed(text: string): void }> {
    const daemonDir = await createDaemonDir("include more.conf");
    const fifo = join(daemonDir.dir, "more.conf");
    await run(["mkfifo", fifo]);
    const child = spawn(scope, [program, "server", "redis.conf"], { cwd: daemonDir.dir, env });
    const reader = async (processName: string): Promise<(text: string) => void> => {
      const open = (): number => openSync(fifo, constants.O_WRONLY | constants.O_NONBLOCK); // throws until the FIFO has a reader
      const writer = await eventually(open, `${processName} opens the FIFO`);
      return (text) => {
        writeSync(writer, text);
        closeSync(writer);
      };
    };
    (await reader("the parent process"))("maxclients 77\n");
    const hasDaemon = async (): Promise<boolean> =>
      (await run(["pgrep", "-P", String(child.pid)])).code === 0;
    await eventually(hasDaemon, "the parent has spawned the daemon");
    return { ...daemonDir, child, feed: await reader("the daemon") };
  }

  test("the daemon survives SIGKILL of the parent process", async () => {
    const { port, child, feed } = await begin();
    await child.stop("SIGKILL");
    feed("maxclients 77\n");
    await eventually(async () => (await info(port, "server"))["process_id"], "the daemon is serving");
  });

  test("SIGINT to the parent process stops both processes", async () => {
    const { child, feed } = await begin();
    child.kill("SIGINT");
    expect((await child.exited).output).toBe("slotmesh: the daemon was killed by SIGINT\n");
    expect(() => feed("nobody reads it")).toThrow("EPIPE");
  });
});

test("a daemon that crashes writes the bug report to its log", async () => {
  const { dir, port } = await createDaemonDir("logfile node.log", "enable-debug-command yes");
  expect((await start({ dir, port })).code).toBe(0);
  await redisCli(["-p", port, "debug", "panic"], { mayFail: true });
  const pidFile = join(dir, "slotmesh.pid");
  await eventually(() => !existsSync(pidFile), "the pidfile is removed");
  expect(readFileSync(join(dir, "node.log"), "utf8")).toContain("=== SLOTMESH BUG REPORT END");
});

describe("supervised", () => {
  test.each([
    ["@", "bun"],
    ["", "bun"],
    ["@", "node"],
  ] as const)(
    "systemd is notified of loading, readiness and shutdown, with socket prefix %p, under %s",
    async (mark, runtime) => {
      const daemonDir = await createDaemonDir();
      const socket = new NotifySocket(scope, `${mark}${daemonDir.dir}/notify`);
      const environment = { ...env, NOTIFY_SOCKET: socket.name };
      const command = [...slotmesh(runtime), "server", "redis.conf", "--supervised", "systemd"];
      const child = spawn(scope, command, { cwd: daemonDir.dir, env: environment });
      expect(await socket.next()).toBe("STATUS=Loading the data");
      expect(await socket.next()).toBe("READY=1\nSTATUS=Ready to accept connections");
      const { process_id: pid, process_supervised: supervisor } = await info(daemonDir.port, "server");
      expect([pid, supervisor]).toEqual([String(child.pid), "systemd"]); // the server is still the child process: under systemd, `daemonize yes` is ignored
      child.kill("SIGTERM");
      expect(await socket.next()).toBe("STOPPING=1");
      expect((await child.exited).code).toBe(0);
    },
  );

  test("under upstart, the server stops itself with SIGSTOP and continues on SIGCONT", async () => {
    const { dir, port } = await createDaemonDir();
    const command = [program, "server", "redis.conf", "--supervised", "auto"];
    const child = spawn(scope, command, { cwd: dir, env: { ...env, UPSTART_JOB: "slotmesh" } });
    const state = (): string => readFileSync(`/proc/${child.pid}/stat`, "utf8").split(") ")[1]![0]!;
    await eventually(() => state() === "T", "the server has stopped itself");
    child.kill("SIGCONT");
    expect((await info(port, "server"))["process_supervised"]).toBe("upstart");
  });

  test("a missing service manager is logged", async () => {
    const daemonDir = await createDaemonDir("logfile node.log", "supervised systemd");
    expect((await start(daemonDir)).code).toBe(0);
    const log = (): string => readFileSync(join(daemonDir.dir, "node.log"), "utf8");
    await eventually(() => log().includes("Ready to accept"), "the server has logged that it is ready");
    expect(log()).toContain(
      "Could not notify the service manager that the node is ready: this process was not started by systemd",
    );
  });
});
