// Tests configuration files that cannot be replaced by a rename (in a read-only directory, or bind-mounted),
// and relative script paths in a sentinel's configuration.
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { chmodSync, existsSync, readdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { start } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

setDefaultTimeout(120_000);

const scope = fileScope();
const SLOTMESH = slotmesh(TESTED_RUNTIME);
const BIND = { bind: "127.0.0.1" };
const monitor = async (): Promise<string> => `sentinel monitor m 127.0.0.1 ${await freePort()} 2\n`;

/**
 * Command prefix that makes file permissions apply to root, by dropping CAP_DAC_OVERRIDE. Empty for other
 * users.
 */
const UNPRIVILEGED =
  process.getuid?.() === 0
    ? ["setpriv", "--bounding-set=-dac_override", "--inh-caps=-dac_override", "--"]
    : [];

/** Returns a command prefix that creates a mount namespace in which `file` is a mount point. */
const mounting = (file: string): readonly string[] => [
  "unshare",
  "-rm",
  "sh",
  "-c",
  'mount --bind "$0" "$0" && exec "$@"',
  file,
];

async function works(prefix: readonly string[]): Promise<boolean> {
  return Bun.which(prefix[0] ?? "true") !== null && (await run([...prefix, "true"])).code === 0;
}

function configFile(text: string): { dir: string; file: string } {
  const dir = tempDir(scope);
  const file = join(dir, "the.conf");
  writeFileSync(file, text);
  return { dir, file };
}

function inReadOnlyDirectory(file: string): readonly string[] {
  const dir = join(file, "..");
  chmodSync(dir, 0o555);
  scope.defer(() => chmodSync(dir, 0o755));
  return UNPRIVILEGED;
}

const canDropPrivileges = await works(UNPRIVILEGED);

for (const [name, confine, isPossible] of [
  ["in a read-only directory", inReadOnlyDirectory, canDropPrivileges],
  ["that is a mount point", mounting, await works(mounting("/etc/passwd"))],
] as const) {
  describe.skipIf(!isPossible)(`a writable file ${name}`, () => {
    test("a sentinel starts in that directory and saves its state", async () => {
      const { dir, file } = configFile(await monitor());
      const sentinel = await start(
        scope,
        "sentinel",
        [...confine(file), ...SLOTMESH, "sentinel", file],
        BIND,
        { dir },
      );
      const client = await sentinel.connect();
      expect(readFileSync(file, "utf8")).toContain(
        `sentinel myid ${await client.text("SENTINEL", "MYID")}\n`,
      );
      await client.ok("SENTINEL", "REMOVE", "m");
      expect(readFileSync(file, "utf8")).not.toContain("sentinel monitor");
      expect(readdirSync(dir)).toEqual(["the.conf"]);
    });

    test("CONFIG REWRITE can grow and shrink the file", async () => {
      const { dir, file } = configFile("# note\nmasterauth a\n");
      const server = await start(scope, "server", [...confine(file), ...SLOTMESH, "server", file], BIND, {});
      const client = await server.connect();
      const rewrite = async (password: string): Promise<string> => {
        await client.ok("CONFIG", "SET", "masterauth", password);
        await client.ok("CONFIG", "REWRITE");
        return readFileSync(file, "utf8");
      };
      const long = await rewrite("x".repeat(5000));
      expect(long).toStartWith(`# note\nmasterauth "${"x".repeat(5000)}"\n`);
      expect(await rewrite("b")).toBe(long.replace("x".repeat(5000), "b"));
      expect(readdirSync(dir)).toEqual(["the.conf"]);
    });
  });
}

test.skipIf(!canDropPrivileges)(
  "a sentinel does not start with a read-only file in a read-only directory",
  async () => {
    const text = await monitor();
    const { file } = configFile(text);
    chmodSync(file, 0o444);
    const flags = ["--bind", "127.0.0.1", "--port", String(await freePort())];
    const { code, output } = await run([
      ...inReadOnlyDirectory(file),
      ...SLOTMESH,
      "sentinel",
      file,
      ...flags,
    ]);
    expect([code, readFileSync(file, "utf8")]).toEqual([1, text]);
    expect(output).toContain(`Sentinel config file ${file} is not writable: Permission denied`);
  },
);

test.skipIf(!canDropPrivileges)(
  "a server without persistence serves the dump of a read-only directory",
  async () => {
    const flags = { ...BIND, "cluster-enabled": "no", save: "" };
    const dir = tempDir(scope);
    const writer = await start(scope, "server", [...SLOTMESH, "server"], flags, { dir });
    await (await writer.connect()).mustAll([["SET", "key", "value"], ["SAVE"]]);
    await writer.stop();
    const confined = [...inReadOnlyDirectory(join(dir, "dump.rdb")), ...SLOTMESH, "server"];
    const reader = await start(scope, "server", confined, flags, { dir });
    expect(await (await reader.connect()).ask("GET", "key")).toBe("value");
  },
);

describe("a sentinel that is started outside its dir", () => {
  function writeScript(dir: string, name: string): void {
    writeFileSync(join(dir, name), '#!/bin/sh\necho "$1 $(pwd -P)" >> events\n', { mode: 0o755 });
  }

  // `true` is also the name of a program on PATH. The sentinel must run the script in `dir`, not that
  // program.
  test.each(["./notify.sh", "true"])(
    "resolves the script %s against dir, and runs it in dir",
    async (script) => {
      const data = tempDir(scope);
      writeScript(data, script);
      const { dir, file } = configFile(
        `dir ${data}\n${await monitor()}sentinel notification-script m ${script}\n`,
      );
      const flags = ["--bind", "127.0.0.1", "--port", String(await freePort())];
      const sentinel = spawn(scope, [...SLOTMESH, "sentinel", file, ...flags], { cwd: dir });
      const events = join(data, "events");
      const logged = (): string => (existsSync(events) ? readFileSync(events, "utf8") : "");
      await eventually(() => logged().endsWith("\n") || !sentinel.isRunning, "the script has run");
      expect(logged(), sentinel.output).toStartWith(`+monitor ${realpathSync(data)}\n`);
      expect(readFileSync(file, "utf8")).toContain(`sentinel notification-script m ${script}\n`);
    },
  );

  test("does not look for a script in the working directory", async () => {
    const { dir, file } = configFile(
      `dir ${tempDir(scope)}\n${await monitor()}sentinel notification-script m n.sh\n`,
    );
    writeScript(dir, "n.sh");
    const { code, output } = await run([...SLOTMESH, "check-config", file, "--sentinel"], { cwd: dir });
    expect([code, output]).toEqual([1, expect.stringContaining("The script 'n.sh' does not exist")]);
  });
});
