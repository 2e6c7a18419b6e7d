// Tests the files that a node reads at startup. A corrupt or inaccessible file must stop the node with a
// one-line error, and must not be overwritten. A backup taken with `redis-cli --rdb -` must load.
import { afterEach, beforeEach, describe, expect, setDefaultTimeout, test } from "bun:test";
import {
  lstatSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  rmdirSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { startServer } from "../../../src/embed/index.ts";
import { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePort } from "../../support/ports.ts";
import { type ExitResult, run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { MAIN, type Server, startSlotmesh, startRedis7 } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

setDefaultTimeout(120_000);

let scope: Scope;
beforeEach(() => {
  scope = new Scope();
});
afterEach(() => scope.close());

/** Runs a server that must fail to start, and returns the last line of its output. */
async function startupError(dir: string, ...args: readonly string[]): Promise<string> {
  const flags = ["--port", String(await freePort()), "--dir", dir, ...args];
  const ended: ExitResult = await run([process.execPath, MAIN, "server", ...flags], { cwd: dir });
  expect(ended.code).toBe(1);
  expect(ended.output).not.toMatch(/\bat .*\.[jt]s:\d+/);
  return ended.output.trimEnd().split("\n").at(-1) ?? "";
}

/**
 * Returns the output of `redis-cli --rdb -`: the RDB data, followed by the EOF marker if the transfer was
 * diskless.
 */
async function backupThroughPipe(server: Server): Promise<Buffer> {
  const path = join(tempDir(scope), "backup.rdb");
  const command = `redis-cli -p ${server.port} --rdb - > "${path}"`;
  expect((await run(["sh", "-c", command], {})).code).toBe(0);
  return readFileSync(path);
}

async function loadedValue(dir: string, isOurs: boolean): Promise<unknown> {
  const flags = { save: "", "cluster-enabled": "no" };
  const server = isOurs
    ? await startSlotmesh(scope, flags, { dir })
    : await startRedis7(scope, { save: "" }, { dir });
  const client = await server.connect();
  return client.ask("GET", "key");
}

describe("a backup taken through a pipe", () => {
  test.each(
    variants(
      [
        ["redis-server", "yes"],
        ["redis-server", "no"],
        ["ours", "yes"],
        ["ours", "no"],
      ] as const,
      2,
      3,
    ),
  )(
    "from %s with repl-diskless-sync %s loads in both slotmesh and redis-server",
    async (source, diskless) => {
      const flags = { "repl-diskless-sync": diskless, "repl-diskless-sync-delay": 0 };
      const server = source === "ours" ? await startSlotmesh(scope, flags) : await startRedis7(scope, flags);
      const client = await server.connect();
      await client.ok("SET", "key", "value");
      const backup = await backupThroughPipe(server);
      if (source === "redis-server" && diskless === "yes")
        expect(backup.subarray(-40).toString()).toMatch(/^[0-9a-f]{40}$/);
      for (const isOurs of [true, false]) {
        const dir = tempDir(scope);
        writeFileSync(join(dir, "dump.rdb"), backup);
        expect(await loadedValue(dir, isOurs)).toBe("value");
      }
      // A backup that is truncated before the end of its checksum does not load.
      const dir = tempDir(scope);
      writeFileSync(join(dir, "dump.rdb"), backup.subarray(0, backup.length - 48));
      expect(await startupError(dir)).toEndWith("unexpected end of file. The file was not modified");
    },
  );
});

describe("dump.rdb prevents startup", () => {
  test.each([
    ["empty", "", "unexpected end of file"],
    ["not an RDB file", "this is no dump", "Wrong signature: this is not an RDB file"],
    ["from a future version", "REDIS0099\xff", "Can't handle RDB format version 0099"],
    ["truncated", "REDIS0010\xfe", "unexpected end of file"],
    ["damaged", "REDIS0010\xff12345678", "Wrong RDB checksum"],
  ])("when it is %s", async (_what, content, reason) => {
    const dir = tempDir(scope);
    const path = join(dir, "dump.rdb");
    writeFileSync(path, content, "latin1");
    expect(await startupError(dir)).toBe(
      `slotmesh: Fatal error loading the DB from ${path}: ${reason}. The file was not modified`,
    );
    expect(readFileSync(path, "latin1")).toBe(content);
  });

  test("when it is a directory, a symlink loop, a FIFO or a device", async () => {
    const dir = tempDir(scope);
    const path = join(dir, "dump.rdb");
    mkdirSync(path);
    expect(await startupError(dir)).toBe(
      `slotmesh: Fatal error loading the DB from ${path}: Is a directory. The file was not modified`,
    );
    rmSync(path, { recursive: true });
    symlinkSync("dump.rdb", path);
    expect(await startupError(dir)).toBe(
      `slotmesh: Fatal error loading the DB from ${path}: Too many levels of symbolic links. The file was not modified`,
    );
    expect(readlinkSync(path)).toBe("dump.rdb");
    const special = `slotmesh: Fatal error loading the DB from ${path}: Not a regular file. The file was not modified`;
    rmSync(path);
    expect((await run(["mkfifo", path])).code).toBe(0); // opening the FIFO would block forever
    expect(await startupError(dir)).toBe(special);
    expect(lstatSync(path).isFIFO()).toBe(true);
    rmSync(path);
    symlinkSync("/dev/zero", path);
    expect(await startupError(dir)).toBe(special);
    rmSync(path);
    symlinkSync("dump.rdb", path);
    await expect(startServer({ dir })).rejects.toThrow("Too many levels of symbolic links");
    rmSync(path);
    const server = await startServer({ dir });
    await server.stop();
  });
});

test("an unwritable directory prevents startup", async () => {
  const reason = "(Operation not permitted|Permission denied|Read-only file system)";
  const dir = "/sys/kernel"; // not writable even by root
  expect(await startupError(dir)).toMatch(
    new RegExp(`^slotmesh: Can't open ${dir}/nodes\\.conf\\.lock in order to acquire a lock: ${reason}$`),
  );
  expect(await startupError(dir, "--cluster-enabled", "no")).toMatch(
    new RegExp(
      `^slotmesh: Can't open the append-only file for writing: ${dir}/appendonlydir: ${reason}\\. Set dir`,
    ),
  );
});

test("a FIFO in place of nodes.conf prevents startup without blocking", async () => {
  const dir = tempDir(scope);
  const path = join(dir, "nodes.conf");
  expect((await run(["mkfifo", path])).code).toBe(0);
  expect(await startupError(dir)).toContain(`${path} failed: Not a regular file`);
});

test("CONFIG REWRITE fails without blocking if the configuration was read from a FIFO", async () => {
  const dir = tempDir(scope);
  const path = join(dir, "redis.conf");
  const port = await freePort();
  expect((await run(["mkfifo", path])).code).toBe(0);
  const server = spawn(scope, [process.execPath, MAIN, "server", path, "--dir", dir]);
  expect((await run(["sh", "-c", `echo port ${port} > ${path}`])).code).toBe(0);
  await server.waitForOutput("Ready to accept connections");
  const client = await Client.open(port);
  scope.defer(() => client.close());
  expect(await client.ask("CONFIG", "REWRITE")).toBe("-ERR Rewriting config file: Not a regular file");
});

test("an inaccessible nodes.conf prevents startup, and the directory is unlocked afterwards", async () => {
  const dir = tempDir(scope);
  const path = join(dir, "nodes.conf");
  symlinkSync("nodes.conf", path);
  expect(await startupError(dir)).toBe(
    `slotmesh: Loading the cluster node config from ${path} failed: Too many levels of symbolic links`,
  );
  expect(lstatSync(path).isSymbolicLink()).toBe(true);
  await expect(startServer({ dir })).rejects.toThrow("Too many levels of symbolic links");
  rmSync(path);
  mkdirSync(`${path}.journal`);
  writeFileSync(path, "");
  expect(await startupError(dir)).toBe(
    `slotmesh: Loading the cluster node config from ${path}.journal failed: Is a directory`,
  );
  rmdirSync(`${path}.journal`);
  rmSync(path);
  const server = await startServer({ dir });
  await server.stop();
});

test("slotmesh cluster does not treat an inaccessible --dir as empty", async () => {
  const dir = tempDir(scope);
  symlinkSync("loop", join(dir, "loop"));
  const command = [
    process.execPath,
    MAIN,
    "cluster",
    "--port",
    String(await freePort()),
    "--dir",
    join(dir, "loop"),
  ];
  const ended = await run(command, { cwd: dir });
  expect(ended.code).toBe(1);
  expect(ended.output).toMatch(/loop: Too many levels of symbolic links\n$/);
});
