// Tests the directory of openServer: its permissions, damaged files, disk errors, and other servers that use it.
import { expect, test } from "bun:test";
import * as fs from "node:fs";
import { dirname } from "node:path";
import { openServer, type OpenOptions, startCluster, startServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { eventually } from "../../../support/eventually.ts";
import { RUNTIMES } from "../../../support/install/runtimes.ts";
import { canMount, command, smallDisk } from "../../../support/persistence/disks.ts";
import { freePort } from "../../../support/ports.ts";
import { run, spawn } from "../../../support/process.ts";
import { variants } from "../../../support/repetitions.ts";
import { redisCli, ROOT } from "../../../support/servers.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
const diskTest = test.skipIf(!(await canMount(smallDisk)));

/** Opens a new directory, and writes one key. */
async function openWithKey(options: OpenOptions) {
  const server = await openServer({ port: await freePort(), ...options });
  await server.command("SET", "key", "value");
  return server;
}

/** Returns the options of a closed directory that contains one key. */
async function withKey(dir = tempDir(scope)) {
  await using server = await openWithKey({ dir });
  return { dir, port: server.port };
}

/** Returns the key, or the error of openServer. */
async function readKey(options: OpenOptions) {
  try {
    await using server = await openServer(options);
    return await server.command("GET", "key");
  } catch (error) {
    return String(error);
  }
}

const sharedFiles = (dir: string) =>
  [".", ...fs.readdirSync(dir, { recursive: true })].filter(
    (name) => fs.statSync(`${dir}/${name}`).mode & 0o77,
  );

test("only the owner can read the files", async () => {
  const dir = tempDir(scope);
  fs.chmodSync(dir, 0o755);
  await using server = await openServer({ dir, port: await freePort() });
  await server.command("SAVE");
  await server.command("BGREWRITEAOF");
  await eventually(async () => (await server.command<string>("INFO")).includes("aof_rewrite_in_progress:0"));
  await eventually(() => sharedFiles(dir).length === 0); // the old AOF is deleted in the background
});

test("only the owner can connect to the sockets in /tmp, whatever the umask", async () => {
  const prefix = ["sh", "-c", 'umask 0 && exec "$@"', "sh"];
  const opener = new Opener(scope, { dir: tempDir(scope), port: await freePort() }, "node", prefix);
  await opener.url;
  const sockets = fs
    .readdirSync("/tmp")
    .filter((name) => name.match(`^slotmesh-[a-z.]+-${opener.child.pid}-`));
  expect(sockets.map((name) => fs.statSync(`/tmp/${name}`).mode & 0o777)).toEqual([0o600, 0o600]);
  await opener.finish();
});

test("the directory of an ordinary server is refused while it runs, and then opens with its data", async () => {
  const options = { dir: tempDir(scope), port: await freePort() };
  await using server = await startServer({ dir: options.dir, config: { requirepass: "secret" } });
  await server.command("SET", "key", "value");
  expect(await readKey(options)).toContain("in use by a slotmesh server");
  await server.stop();
  expect(await readKey(options)).toBe("value");
  expect(sharedFiles(options.dir)).toEqual([]);
  await server.restart();
  await server.command("SET", "key", "newer");
  await server.kill();
  expect(await readKey(options)).toBe("newer");
});

test("slotmesh server and openServer exclude each other and share the data", async () => {
  const options = { dir: tempDir(scope) };
  const opened = await openWithKey(options);
  const port = await freePort();
  const program = ["node", `${ROOT}dist/main.js`, "server", "--warm-up", "no"];
  const serve = (...flags: string[]) =>
    spawn(scope, [...program, "--dir", options.dir, "--port", `${port}`, ...flags]);
  expect((await serve().exited).output).toContain(`in use by openServer in process ${process.pid}`);
  await opened.close();
  expect((await serve("--appendonly", "no").exited).output).toContain("remove 'appendonly no'");
  expect((await serve().exited).output).toContain("with a password: set requirepass");
  const server = serve("--requirepass", "");
  await server.waitForOutput("Ready to accept");
  expect(await redisCli(["-p", port, "getset", "key", "newer"])).toBe("value\n");
  expect(await readKey(options)).toContain(`in use by a slotmesh server in process ${server.pid}`);
  await server.stop();
  expect(await readKey(options)).toBe("newer");
});

test("the directory of a cluster node is refused", async () => {
  const cluster = await startCluster({ masters: 2, replicas: 0, dir: tempDir(scope) });
  await cluster.stop();
  expect(await readKey({ dir: cluster.nodes[0]!.dir })).toContain("belongs to a node of a cluster");
});

test("a copy of the directory gets its own URL", async () => {
  const [options, dir] = [await withKey(), tempDir(scope)];
  fs.cpSync(options.dir, dir, { recursive: true });
  await using original = await openServer(options);
  await original.command("SET", "key", "newer");
  await using copy = await openServer({ dir });
  expect(await copy.command("GET", "key")).toBe("value");
  expect(new URL(copy.url).password).not.toBe(new URL(original.url).password);
});

test("a port that another program took is named, and the option moves the server", async () => {
  const { dir, port } = await withKey();
  using program = Bun.listen({ hostname: "127.0.0.1", port, socket: { data() {} } });
  expect(await readKey({ dir })).toContain(`another program uses port ${program.port}`);
  expect(await readKey({ dir, port: await freePort() })).toBe("value");
  expect(await readKey({ dir })).toBe("value");
});

test("a damaged AOF is named and left unchanged", async () => {
  const options = await withKey();
  const path = `${options.dir}/appendonlydir/appendonly.aof.1.incr.aof`;
  const intact = fs.readFileSync(path, "latin1");
  const damaged = intact.replace("*3", "?3");
  fs.writeFileSync(path, damaged, "latin1");
  expect(await readKey(options)).toContain(
    `StartError: Bad file format reading the append only file ${path}`,
  );
  expect(fs.readFileSync(path, "latin1")).toBe(damaged);
  fs.writeFileSync(path, `${intact}*3\r\n$3\r\nSE`, "latin1");
  expect(await readKey(options)).toBe("value");
});

test("a damaged record can be deleted", async () => {
  const options = await withKey();
  const path = `${options.dir}/open-server.json`;
  for (const text of ["", "null", '{"url":"redis://127.0.0.1:1","config":{}}']) {
    fs.writeFileSync(path, text);
    expect(await readKey(options)).toContain(`${path} is damaged`);
  }
  fs.rmSync(path);
  expect(await readKey(options)).toBe("value");
});

test("a node stops when its directory is moved, and resumes when the directory is back", async () => {
  const options = { dir: `${tempDir(scope)}/data` };
  const messages: string[] = [];
  const report = ({ message }: Error) => void messages.push(message);
  await using server = await openWithKey({ ...options, onCrash: report, onError: report });
  fs.renameSync(options.dir, `${options.dir}.old`);
  await eventually(() => messages.length === 2);
  expect(messages).toEqual([
    expect.stringContaining("deleted or moved"),
    expect.stringContaining("put it back"),
  ]);
  expect(await readKey(options)).toContain("put it back");
  fs.renameSync(`${options.dir}.old`, options.dir);
  expect(await server.command("GET", "key")).toBe("value");
});

test.skipIf(process.getuid?.() !== 0)("root does not serve another user's directory", async () => {
  const options = await withKey();
  await command("chown", "-R", "12345", options.dir);
  expect(await readKey(options)).toContain("belongs to user 12345");
  expect(fs.readdirSync(`${options.dir}/open-server.lock`)).toEqual([]);
});

test.skipIf(process.getuid?.() !== 0)("root leaves another user's empty directory unchanged", async () => {
  const dir = tempDir(scope);
  fs.chownSync(dir, 12_345, 12_345);
  fs.chmodSync(dir, 0o755);
  expect(await readKey({ dir })).toContain(`${dir}: it belongs to user 12345`);
  expect([fs.readdirSync(dir), fs.statSync(dir).mode & 0o777]).toEqual([[], 0o755]);
});

test("a deleted directory comes back with all data", async () => {
  const options = await withKey(`${tempDir(scope)}/data/redis`);
  const crashes: Error[] = [];
  const server = await openServer({ ...options, onCrash: (error) => void crashes.push(error) });
  await eventually(() => (fs.rmSync(dirname(options.dir), { recursive: true, force: true }), true));
  await eventually(() => fs.existsSync(`${options.dir}/open-server.json`));
  await eventually(() => server.command("SET", "other", "value").then(() => true));
  await server.close();
  expect([await readKey(options), crashes, sharedFiles(options.dir)]).toEqual(["value", [], []]);
  expect(fs.readFileSync(`${options.dir}/.gitignore`, "utf8")).toBe("*\n");
});

test("close succeeds right after the directory was deleted, and does not bring it back", async () => {
  const dir = `${tempDir(scope)}/data`;
  const server = await openServer({ dir, port: await freePort(), onCrash() {}, onError() {} });
  await server.command("SET", "key", "value");
  fs.rmSync(dir, { recursive: true });
  await server.close();
  expect(fs.existsSync(dir)).toBe(false);
});

test("a start replaces a long log, unless the application has named it", async () => {
  const options = await withKey();
  const path = `${options.dir}/node.log`;
  fs.appendFileSync(path, "old\n".repeat(100_000));
  expect(await readKey({ ...options, config: { logfile: "node.log" } })).toBe("value");
  expect(fs.existsSync(`${path}.1`)).toBe(false);
  fs.chmodSync(path, 0o644);
  expect([await readKey(options), sharedFiles(options.dir)]).toEqual(["value", []]);
  expect([path, `${path}.1`].map((each) => fs.readFileSync(each, "utf8").includes("old\n"))).toEqual([
    false,
    true,
  ]);
});

test("log lines that the file does not take stay out of the application's standard output", async () => {
  const dir = tempDir(scope);
  const toErrorFile = ["sh", "-c", 'exec "$@" 2>"$0"', `${dir}/errors`];
  const opener = new Opener(scope, { dir, port: await freePort() }, "node", toErrorFile);
  await opener.url;
  fs.rmSync(`${dir}/node.log`);
  fs.symlinkSync("/dev/full", `${dir}/node.log`);
  await opener.command("SAVE");
  await eventually(() => fs.readFileSync(`${dir}/errors`, "utf8").includes("DB saved on disk"));
  await opener.finish();
});

test("Git ignores a new directory, but not one that had files", async () => {
  const project = tempDir(scope);
  await command("git", "init", "-q", project);
  await withKey(`${project}/data/redis`);
  expect((await run(["git", "status", "--porcelain", "-uall"], { cwd: project })).output).toBe("");
  await withKey(project);
  expect(fs.existsSync(`${project}/.gitignore`)).toBe(false);
});

test.each(variants(RUNTIMES, 2))(
  "under %s, fs.cp copies the directory while it is open and after Ctrl-C",
  async (runtime) => {
    const options = { dir: tempDir(scope), port: await freePort() };
    const copy = async () => {
      const dir = `${tempDir(scope)}/copy`;
      await command(
        "node",
        "-e",
        "fs.promises.cp(...process.argv.slice(1), { recursive: true })",
        options.dir,
        dir,
      );
      return await readKey({ dir, port: await freePort() });
    };
    const opener = new Opener(scope, options, runtime);
    await opener.command("SET", "key", "value");
    const sockets = () => fs.readdirSync("/tmp").filter((name) => name.includes(`-${opener.child.pid}-`));
    const before = sockets();
    expect(await copy()).toBe("value");
    expect([sockets(), before.length > 0]).toEqual([before, true]);
    await opener.child.stop("SIGINT");
    expect(await copy()).toBe("value");
  },
);

const DAMAGES: [name: string, damage: (dir: string) => void][] = [
  ["the record is deleted", (dir) => fs.rmSync(`${dir}/open-server.json`)],
  ["the record is overwritten", (dir) => fs.writeFileSync(`${dir}/open-server.json`, "{")],
  ["the lock is deleted", (dir) => fs.rmSync(`${dir}/open-server.lock`, { recursive: true })],
];

test.each(variants(DAMAGES, 0, 2))(
  "if %s, the server writes it again and keeps running",
  async (_, damage) => {
    const options = { dir: tempDir(scope) };
    const messages: string[] = [];
    const report = ({ message }: Error) => void messages.push(message);
    await using server = await openWithKey({ ...options, onCrash: report, onError: report });
    const id = await server.command("CLIENT", "ID");
    damage(options.dir);
    await eventually(() => fs.readFileSync(`${options.dir}/node.log`, "utf8").includes(" again"));
    const other = new Opener(scope, { dir: options.dir });
    expect([await other.url, await other.servingPid()]).toEqual([server.url, process.pid]);
    await other.finish();
    expect([await server.command("CLIENT", "ID"), messages]).toEqual([id, []]);

    damage(options.dir);
    await server.close();
    await using next = await openServer({ dir: options.dir });
    expect([next.url, await next.command("GET", "key")]).toEqual([server.url, "value"]);
  },
);

test("a file: URL names its directory, unless a folder of that name has data", async () => {
  const cwd = tempDir(scope);
  fs.mkdirSync(`${cwd}/file:old`);
  const dirs = ["file:./data", `file://${cwd}/a%20b`, "file:old", "file://host/data", "redis://:secret@host"];
  const program = `for (const dir of ${JSON.stringify(dirs)})
    console.log(await require("${ROOT}dist/index.cjs").openServer({ dir }).then(({ dir }) => dir, String))`;
  const { output } = await run(["node", "-e", `(async () => { ${program} })()`], { cwd });
  const refusal = "StartError: dir must be a path, or a file: URL of this machine";
  expect(output.split("\n")).toEqual([`${cwd}/data`, `${cwd}/a b`, `${cwd}/file:old`, refusal, refusal, ""]);
});

diskTest("a read-only disk is named", async () => {
  const options = await withKey(await smallDisk(scope));
  await eventually(() => command("mount", "-o", "remount,ro", options.dir).then(() => true));
  for (const dir of [options.dir, `${options.dir}/new`])
    expect(await readKey({ dir })).toMatch(/^StartError: .*Read-only file system/);
});

diskTest.each(variants(["always", "everysec"], 0))(
  "a full disk loses no acknowledged write with %s",
  async (appendfsync) => {
    const disk = await smallDisk(scope, 4);
    const options = { dir: `${disk}/data`, port: await freePort(), config: { appendfsync } };
    fs.writeFileSync(`${disk}/ballast`, Buffer.alloc(2_000_000));
    const push = 'server.command("RPUSH", "list", "x".repeat(50000))';
    const first = new Opener(scope, options);
    let acknowledged = 0;
    while (await first.evaluate(push).catch(() => false)) acknowledged++;
    expect(acknowledged).toBeGreaterThan(10);
    await first.child.waitForOutput(/slotmesh: .*No space left on device/);
    if (appendfsync === "everysec")
      await expect(first.evaluate(push)).rejects.toThrow(/MISCONF.*No space left/);
    await first.child.stop("SIGKILL");
    expect(() => fs.appendFileSync(`${disk}/ballast`, Buffer.alloc(2_000_000))).toThrow("ENOSPC");
    expect(await readKey({ dir: `${disk}/new`, port: options.port })).toContain("No space left on device");
    const second = new Opener(scope, options);
    expect(await second.command("LLEN", "list")).toBe(acknowledged);
    fs.rmSync(`${disk}/ballast`);
    expect(await second.evaluate(push)).toBe(acknowledged + 1);
  },
);
