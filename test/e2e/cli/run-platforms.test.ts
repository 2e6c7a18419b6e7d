// Checks how `slotmesh run` starts and awaits its command on Linux and on Windows.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { RUNTIMES, slotmesh } from "../../support/install/runtimes.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test.skipIf(process.platform !== "linux").each([...RUNTIMES])(
  "under %s, a real-time signal sets the exit code",
  async (runtime) => {
    const result = await run([...slotmesh(runtime), "run", "--quiet", "--", "sh", "-c", "kill -35 $$"]);
    expect(result).toMatchObject({ code: 163, output: "" });
  },
);

test.skipIf(process.platform !== "linux")(
  "under Deno, that signal is reported without access to /proc",
  async () => {
    const permissions = ["read", "write", "env", "net", "sys", "run", "ffi"].map((name) => `--allow-${name}`);
    const command = slotmesh("deno").flatMap((word) => (word === "-A" ? permissions : word));
    const result = await run([...command, "run", "--quiet", "--", "sh", "-c", "kill -35 $$"]);
    expect(result).toMatchObject({ code: 163, output: "" });
  },
);

test("on Windows, cmd.exe gets a batch file with quoted arguments", async () => {
  const dir = tempDir(scope);
  writeFileSync(`${dir}/tool.cmd`, "");
  const node = ["node", "-r", `${ROOT}test/support/system/windows-processes.cjs`];
  const { output } = await run([...node, `${ROOT}dist/main.js`, "run", "--quiet", "--", "tool", "a & b"], {
    cwd: dir,
    env: { TEMP: dir, PATHEXT: ".cmd", comspec: "/bin/echo" },
  });
  expect(output).toEndWith('/tool.cmd" "a & b""\n');
});
