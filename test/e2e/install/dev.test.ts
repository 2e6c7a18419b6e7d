// Tests `bun run dev`, which restarts its node when a source file changes and stops the node when it exits.
import { appendFileSync, cpSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { freePort } from "../../support/ports.ts";
import { spawn } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const READY = /PID: (\d+)[^]*Ready to accept connections/;

test("the node restarts when a source file changes", async () => {
  const copy = tempDir(scope);
  // Do not copy bun.lock. Without that file, the setup script neither installs dependencies nor compiles the
  // engine.
  for (const part of ["src", "assembly", "build", "package.json"]) {
    cpSync(join(ROOT, part), join(copy, part), { recursive: true });
  }
  symlinkSync(join(ROOT, "node_modules"), join(copy, "node_modules"));
  const port = await freePort();
  const dev = spawn(
    scope,
    [process.execPath, join(copy, "src/tooling/dev.ts"), "--port", String(port), "--save", ""],
    {
      cwd: copy,
    },
  );
  await dev.waitForOutput(READY);
  const first = READY.exec(dev.output)?.[1];
  const seen = dev.output.length;
  appendFileSync(join(copy, "src/main.ts"), "\n// changed\n");
  await dev.waitForOutput(READY, undefined, seen);
  const second = READY.exec(dev.output.slice(seen))?.[1];
  expect(second).toMatch(/^\d+$/);
  expect(second).not.toBe(first);
  await dev.stop();
  expect(() => process.kill(Number(second), 0)).toThrow();
});
