// Tests openServer with several processes: the election, takeovers, and the ways in which a process can end.
import { afterEach, describe, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { dirname } from "node:path";
import { openServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { eventually } from "../../../support/eventually.ts";
import { provideRuntime } from "../../../support/install/runtime-versions.ts";
import { commandOf, RUNTIMES } from "../../../support/install/runtimes.ts";
import { freePort } from "../../../support/ports.ts";
import { run, spawn } from "../../../support/process.ts";
import { repetitions, variants } from "../../../support/repetitions.ts";
import { ROOT } from "../../../support/servers.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());
const newOptions = async (name = "data") => ({ dir: `${tempDir(scope)}/${name}`, port: await freePort() });
const untilServing = (opener: Opener) =>
  eventually(async () => (await opener.servingPid()) === opener.child.pid);
const hasNamespaces =
  Bun.which("unshare") !== null &&
  (await run([...inContainer(`${tempDir(scope)}/data`, "--net"), "true"])).code === 0;

/** Returns a command prefix for an empty /tmp, in which the repository and the parent of `dir` keep their paths. */
function inContainer(dir: string, ...flags: string[]) {
  const script = `exec 3<"$1" 4<"$2" && mount -t tmpfs none /tmp && mkdir -p "$1" "$2" &&
    mount -c --rbind /proc/self/fd/3 "$1" && mount -c --rbind /proc/self/fd/4 "$2" &&
    ${flags.includes("--net") ? "ip link set lo up &&" : ""} shift 2 && exec "$@" 3<&- 4<&-`;
  return ["unshare", "--map-root-user", "--mount", ...flags, "sh", "-c", script, "sh", dirname(dir), ROOT];
}

describe.each([...RUNTIMES])("under %s", (runtime) => {
  test("the next process takes over after each kind of end, with all writes", async () => {
    const options = await newOptions("a path that is too long for a Unix socket é ".repeat(3));
    let owner = new Opener(scope, options, runtime);
    const url = await owner.url;
    const ends = [
      async () => expect((await owner.child.stop("SIGKILL")).code).toBe(137),
      async () => expect((await owner.child.stop("SIGTERM")).code).toBe(143),
      async () => expect(await owner.finish()).toBe(0),
      () => owner.evaluate("server.close()"),
    ];
    for (const [i, end] of (runtime === "node" ? ends : variants(ends, 0, 3)).entries()) {
      const next = new Opener(scope, { dir: options.dir }, runtime);
      expect(await next.url).toBe(url);
      expect(await owner.command("INCR", "n")).toBe(i + 1);
      await end();
      expect(await next.command("GET", "n")).toBe(String(i + 1));
      expect(await next.servingPid()).toBe(next.child.pid);
      expect(next.child.output).not.toContain("slotmesh:");
      owner = next;
    }
    expect(await owner.finish()).toBe(0);
    expect(readdirSync(`${options.dir}/open-server.lock`)).toEqual([]);
    // After SIGKILL, the log says what clients can lose.
    expect(await Bun.file(`${options.dir}/node.log`).text()).toContain("without its WATCH");
  });
});

describe.each(variants(RUNTIMES, 2))("under %s", (runtime) => {
  test("a blocked application delays no other process, and a waiting process exits by itself", async () => {
    const options = await newOptions();
    const owner = new Opener(scope, options, runtime);
    await owner.evaluate(
      "void setTimeout(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0))",
    );
    const other = new Opener(scope, options, runtime);
    expect(await other.servingPid()).toBe(owner.child.pid);
    expect(await other.finish()).toBe(0);
    await owner.child.stop("SIGKILL");
  });

  test("a crashed node restarts from its files", async () => {
    const options = { ...(await newOptions()), config: { "enable-debug-command": "yes" } };
    const opener = new Opener(scope, options, runtime);
    await opener.command("SET", "key", "value");
    await expect(opener.command("DEBUG", "PANIC")).rejects.toThrow("may have run");
    await opener.child.waitForOutput("has crashed, and restarts from its files");
    expect(await opener.command("GET", "key")).toBe("value");
    expect(await opener.finish()).toBe(0);
  });
});

test("processes of all runtimes that start at once get one server", async () => {
  const dir = `${tempDir(scope)}/new`;
  const openers = [...RUNTIMES, ...variants(RUNTIMES, 2)].map(
    (runtime) => new Opener(scope, { dir }, runtime),
  );
  expect(new Set(await Promise.all(openers.map(({ url }) => url))).size).toBe(1);
  const counts = await Promise.all(openers.map((opener) => opener.command("INCR", "n")));
  expect(counts.toSorted()).toEqual(openers.map((_, i) => i + 1));
  await Promise.all(openers.map((opener) => opener.finish()));
});

test("a frozen process keeps the directory, even against another port", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options, "node");
  await owner.command("SET", "key", "value");
  const waiting = new Opener(scope, options, "node");
  await waiting.url;
  owner.child.kill("SIGSTOP");
  const late = new Opener(scope, { ...options, port: await freePort(), timeoutMs: 100 }, "node");
  await expect(late.url).rejects.toThrow(
    `process ${owner.child.pid} has ${options.dir} open, but its server has not`,
  );
  owner.child.kill("SIGCONT");
  expect(await waiting.servingPid()).toBe(owner.child.pid);
  await owner.child.stop("SIGKILL");
  await untilServing(waiting);
  expect(await waiting.command("GET", "key")).toBe("value");
});

test("another process with different options is refused", async () => {
  const options = { ...(await newOptions()), config: { maxmemory: "100mb" } };
  await new Opener(scope, options).url;
  const other = new Opener(scope, { dir: options.dir, port: await freePort() });
  await expect(other.url).rejects.toThrow(
    /^StartError: .* already open with a different port, config.maxmemory/,
  );
  expect(await other.finish()).toBe(0);
});

test("a takeover reports a port that another program took, and succeeds once the port is free", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options);
  await owner.command("SET", "key", "value");
  const waiting = new Opener(scope, options);
  await waiting.url;
  waiting.child.kill("SIGSTOP");
  await owner.child.stop();
  using program = Bun.listen({ hostname: "127.0.0.1", port: options.port, socket: { data() {} } });
  waiting.child.kill("SIGCONT");
  await waiting.child.waitForOutput(`another program uses port ${options.port}`);
  program.stop(true);
  expect(await waiting.command("GET", "key")).toBe("value");
});

describe.skipIf(!hasNamespaces)("in a container", () => {
  test("another container is refused until the first has stopped", async () => {
    const options = await newOptions();
    const container = new Opener(scope, options, "node", inContainer(options.dir, "--net"));
    await container.command("SET", "key", "value");
    await expect(new Opener(scope, options, "node").url).rejects.toThrow("of another container");
    await container.child.stop("SIGKILL");
    const next = Array.from({ length: repetitions(2, 3) }, () => new Opener(scope, options, "node"));
    for (const opener of next) expect(await opener.command("GET", "key")).toBe("value");
  });

  test("containers that share a network and a process ID share the server", async () => {
    const options = await newOptions();
    const prefix = inContainer(options.dir, "--pid", "--kill-child");
    const first = new Opener(scope, options, "bun", prefix);
    await first.command("SET", "key", "value");
    const second = new Opener(scope, options, "bun", prefix);
    expect(await second.command("GET", "key")).toBe("value");
    await Promise.all([first.finish(), second.finish()]);
  });

  test("a /tmp that cannot be listed is no obstacle", async () => {
    const options = await newOptions();
    const withoutListing = ["sh", "-c", 'chmod 300 /tmp && exec setpriv --bounding-set=-all "$@"', "sh"];
    const opener = new Opener(scope, options, "node", [...inContainer(options.dir), ...withoutListing]);
    await expect(opener.evaluate('process.getBuiltinModule("node:fs").readdirSync("/tmp")')).rejects.toThrow(
      "EACCES",
    );
    expect(await opener.command("PING")).toBe("PONG");
    await opener.finish();
  });

  test("another volume at the same path gets its own server", async () => {
    const options = await newOptions();
    const first = new Opener(scope, options);
    await first.command("SET", "key", "value");
    const script = `cp -a "$0" "$0.clone" && mount --bind "$0.clone" "$0" && exec "$@"`;
    const prefix = ["unshare", "--map-root-user", "--mount", "sh", "-c", script, options.dir];
    const second = new Opener(scope, { ...options, port: await freePort() }, "node", prefix);
    expect([await second.servingPid(), await second.command("GET", "key")]).toEqual([
      second.child.pid,
      "value",
    ]);
    await Promise.all([first.finish(), second.finish()]);
  });

  test("a process shares the server, and takes over with its settings", async () => {
    const options = await newOptions();
    const owner = new Opener(scope, options, "node", inContainer(options.dir));
    await owner.command("CONFIG", "SET", "hz", 20);
    const waiting = new Opener(scope, options);
    expect(await waiting.servingPid()).toBe(owner.child.pid);
    await owner.child.stop("SIGKILL");
    await untilServing(waiting);
    expect(await waiting.command("CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
  });
});

test("a preloaded module and a second copy of the library share one worker thread", async () => {
  const call = `openServer(${JSON.stringify(await newOptions())})`;
  const preload = `${tempDir(scope)}/preload.cjs`;
  await Bun.write(
    preload,
    `console.log("preload"); globalThis.first = require("${ROOT}dist/index.cjs").${call};`,
  );
  const program = `
    const second = await (await import("slotmesh")).${call};
    const id = await second.command("CLIENT", "ID");
    await (await first).close();
    console.log(id === (await second.command("CLIENT", "ID")));`;
  const env = { NODE_OPTIONS: `--require ${preload}` };
  const { output } = await run(["node", "--input-type=module", "-e", program], { cwd: ROOT, env });
  expect(output).toBe("preload\ntrue\n");
});

test("a frozen process keeps the directory when the backlog of its socket is full", async () => {
  const options = await newOptions();
  const owner = new Opener(scope, options, "node");
  await owner.url;
  owner.child.kill("SIGSTOP");
  const fillBacklog = `(function connect() {
    const socket = net.connect("/tmp/slotmesh-" + fs.readdirSync(".").find((name) => name.startsWith("open-")).slice(0, -4), () => (socket.destroy(), connect()));
    socket.on("error", ({ code }) => console.log(code));
  })()`;
  const { output } = await run(["node", "-e", fillBacklog], { cwd: `${options.dir}/open-server.lock` });
  expect(output).toBe("EAGAIN\n");
  for (const runtime of variants(RUNTIMES, 0, 2)) {
    const late = new Opener(scope, { ...options, port: await freePort(), timeoutMs: 100 }, runtime);
    await expect(late.url).rejects.toThrow(`process ${owner.child.pid} has`);
  }
  await owner.child.stop("SIGKILL");
});

/** Returns the path of a module that runs `code`, in which `ping()` opens a server and prints its reply. */
async function scriptOf(code: string) {
  const path = `${tempDir(scope)}/script.mjs`;
  await Bun.write(
    path,
    `import { openServer } from "${ROOT}dist/index.js";
    const ping = () => openServer(${JSON.stringify(await newOptions())})
      .then((server) => server.command("PING"), String).then(console.log);
    ${code}`,
  );
  return path;
}

test.each(variants(RUNTIMES, 0, 2))(
  "under %s, a finished worker thread does not keep the directory",
  async (runtime) => {
    const script = await scriptOf(`import { isMainThread, Worker } from "node:worker_threads";
    if (isMainThread) new Worker(new URL(import.meta.url)).on("exit", ping);
    else await ping();`);
    const { output } = await run(commandOf(runtime, script));
    expect(output).toMatch(runtime === "node" ? /^PONG\nPONG\n$/ : /on the main thread.*\nPONG\n$/);
  },
);

test("under Deno, a waiting process exits by itself, and so does a watched one", async () => {
  const options = await newOptions();
  const script = `${tempDir(scope)}/script.mjs`;
  await Bun.write(
    script,
    `import { openServer } from "${ROOT}dist/index.js";
    const server = await openServer(${JSON.stringify(options)});
    console.log("open");
    await server.command(...Deno.args);`,
  );
  const deno = [provideRuntime("deno"), "run", "-A", script];
  const owner = spawn(scope, [...deno, "BLPOP", "done", "0"]);
  await owner.waitForOutput("open");
  expect(await run([...deno, "PING"])).toMatchObject({ code: 0, output: "open\n" });
  await using server = await openServer(options);
  await server.command("RPUSH", "done", "yes");
  expect((await owner.exited).code).toBe(0);
});

test("a directory in the build output of Next.js is refused", async () => {
  const opening = openServer(await newOptions(".next/standalone/data"));
  expect(await opening.catch(String)).toContain("the next build of Next.js deletes");
});

test("a mistyped option 'bucket' is refused, because the data would have no copy", async () => {
  const options = { ...(await newOptions()), buckets: "s3://shop/app" };
  expect(await openServer(options).catch(String)).toContain("did you mean 'bucket'?");
});

test("a directory on a network file system causes a warning", async () => {
  const preload = `${tempDir(scope)}/nfs.cjs`;
  await Bun.write(preload, 'require("node:fs").statfsSync = () => ({ type: 0x6969 });');
  const opener = new Opener(scope, await newOptions(), "node", ["env", `NODE_OPTIONS=--require ${preload}`]);
  await opener.child.waitForOutput("is on a network file system");
  expect(await opener.command("PING")).toBe("PONG");
});
