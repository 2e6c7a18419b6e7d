// Tests the file lock under each runtime, and the errors of a process that cannot lock.
import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { lockFile } from "../../../src/io/lock.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { provideDeno, RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { ROOT, start } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/** Returns the command for a program in which `lockFile` is defined. */
function programOf(runtime: "bun" | "deno", code: string, setUp = ""): string[] {
  const path = `${tempDir(scope)}/program.mjs`;
  writeFileSync(path, `${setUp}\nconst { lockFile } = await import("${ROOT}src/io/lock.ts");\n${code}`);
  return runtime === "bun" ? [process.execPath, path] : [provideDeno(), "run", "-A", path];
}

test.each([...RUNTIMES])("a server under %s excludes every runtime until it is killed", async (runtime) => {
  const dir = tempDir(scope);
  const startUnder = (each: typeof runtime) =>
    start(scope, "slotmesh", [...slotmesh(each), "server"], { "warm-up": "no" }, { dir });
  const first = await startUnder(runtime);
  await (await first.connect()).must("SET", "key", "first");
  const other = RUNTIMES[(RUNTIMES.indexOf(runtime) + 1) % RUNTIMES.length]!;
  await expect(startUnder(other)).rejects.toThrow("already used by a different node");
  await first.stop("SIGKILL");
  expect(first.child.output).not.toContain("ExperimentalWarning");
  expect(await (await (await startUnder(other)).connect()).must("GET", "key")).toBe("first");
});

describe.each(["bun", "deno"] as const)("under %s", (runtime) => {
  test("a child process does not inherit the lock", async () => {
    const cwd = tempDir(scope);
    const code = `lockFile("file");
      const { spawn } = await import("node:child_process");
      console.log("child", spawn("sleep", ["600"], { stdio: "ignore" }).pid + ".");`;
    const parent = spawn(scope, programOf(runtime, code), { cwd });
    const childId = Number(await eventually(() => /child (\d+)\./.exec(parent.output)?.[1]));
    try {
      expect(lockFile(`${cwd}/file`)).toBeUndefined();
      await parent.stop("SIGKILL");
      const lock = lockFile(`${cwd}/file`);
      expect(lock).toBeDefined();
      lock?.release();
    } finally {
      process.kill(childId, "SIGKILL");
    }
  });

  // Elsewhere, the name of a pipe is that of a socket in the working directory.
  test("the pipe of Windows excludes a second lock of the same file until it is released", async () => {
    const code = `await Promise.all([import("node:net"), import("node:crypto")]);
      Object.defineProperty(process, "platform", { value: "win32" });
      const locks = ["a", "b", "./a"].map((name) => lockFile(name));
      locks[0].release();
      console.log([...locks, lockFile("a")].map(Boolean).join());`;
    const { output } = await run(programOf(runtime, code), { cwd: tempDir(scope) });
    expect(output).toBe("true,true,false,true\n");
  });
});

describe.each<[string, () => string[], string]>([
  ["Deno without the permission", () => [provideDeno(), "run", "-A", "--deny-ffi"], "pass --allow-ffi"],
  ["Node without FFI", () => ["node", "--no-experimental-ffi"], "without --no-experimental-ffi"],
])("%s", (_, runtime, remedy) => {
  test.each(["yes", "no"])("refuses a directory with cluster-enabled %s", async (mode) => {
    const flags = ["--dir", tempDir(scope), "--port", `${await freePort()}`, "--cluster-enabled", mode];
    const { code, output } = await run([...runtime(), `${ROOT}dist/main.js`, "server", ...flags]);
    expect([code, output]).toEqual([1, expect.stringContaining(remedy)]);
  });

  test("refuses openServer, but starts a server that keeps no data", async () => {
    const path = `${tempDir(scope)}/program.mjs`;
    writeFileSync(
      path,
      `import { openServer, startServer } from "${ROOT}dist/index.js";
      await using server = await startServer();
      console.log(await server.command("PING"), await openServer({ dir: "data" }).catch(String));`,
    );
    const { output } = await run([...runtime(), path], { cwd: tempDir(scope) });
    expect(output).toMatch(new RegExp(`PONG StartError: .*cannot be locked.*${remedy}`));
  });
});
