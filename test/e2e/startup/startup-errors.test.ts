// Tests how a server reports an error that prevents it from starting. The error must be printed once on
// standard error and written once to the log file.
import { beforeAll, describe, expect, test } from "bun:test";
import { once } from "node:events";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { daemonEnvironment } from "../../support/system/daemons.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";
import { MAIN } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const env = daemonEnvironment(scope);

let busyPort: number;
beforeAll(async () => {
  busyPort = await freePort();
  const listener = createServer().listen(busyPort, "127.0.0.1");
  scope.defer(() => void listener.close());
  await once(listener, "listening");
});

interface Failure {
  /** Text that identifies the error in the output and in the log. */
  readonly phrase: string;
  /** Creates any damaged files that the failure needs, and returns the redis.conf lines that it needs. */
  prepare(dir: string): readonly string[];
}

const FAILURES = {
  "a bad directive": {
    phrase: "Bad directive or wrong number of arguments",
    prepare: () => ["no-such-directive yes"],
  },
  "conflicting directives": {
    phrase: "replicaof directive not allowed in cluster mode",
    prepare: () => [`replicaof 127.0.0.1 ${busyPort}`],
  },
  "a port in use": {
    phrase: "Address already in use",
    prepare: () => [`port ${busyPort}`],
  },
  "a damaged dump.rdb": {
    phrase: "Fatal error loading the DB",
    prepare(dir) {
      writeFileSync(join(dir, "dump.rdb"), "not an RDB file");
      return [];
    },
  },
  "a damaged AOF": {
    phrase: "Bad file format reading the append only file",
    prepare(dir) {
      const name = "appendonly.aof.1.incr.aof";
      mkdirSync(join(dir, "appendonlydir"));
      writeFileSync(join(dir, "appendonlydir/appendonly.aof.manifest"), `file ${name} seq 1 type i\n`);
      writeFileSync(join(dir, "appendonlydir", name), "*1\r\nnot a bulk string\r\n");
      return ["appendonly yes"];
    },
  },
  "a damaged nodes.conf": {
    phrase: "corrupted cluster config file",
    prepare(dir) {
      writeFileSync(join(dir, "nodes.conf"), "not a node line\n");
      return [];
    },
  },
} satisfies Record<string, Failure>;

/**
 * Runs a server that must fail to start, and returns its log file's contents, or "" if there is no log file.
 * `lines` are appended to redis.conf.
 */
async function failToStart(failure: Failure, ...lines: readonly string[]) {
  const dir = tempDir(scope);
  const configuration = [`port ${await freePort()}`, ...failure.prepare(dir), ...lines, ""];
  writeFileSync(join(dir, "redis.conf"), configuration.join("\n"));
  const { code, output, stdout } = await run([process.execPath, MAIN, "server", "redis.conf"], {
    cwd: dir,
    env,
  });
  expect(code).toBe(1);
  expect(occurrences(output, failure.phrase)).toBe(1);
  expect(stdout).not.toContain(failure.phrase);
  const logPath = join(dir, "node.log");
  return existsSync(logPath) ? readFileSync(logPath, "utf8") : "";
}

const occurrences = (text: string, phrase: string): number => text.split(phrase).length - 1;

describe.each(Object.entries<Failure>(FAILURES))("%s", (name, failure) => {
  // Outside a soak, every mode is tested with only one configuration error and one runtime error.
  const hasAllModes = IS_LONG_RUN || ["a bad directive", "a port in use"].includes(name);
  const daemonizeValues = hasAllModes ? ["no", "yes"] : ["no"];

  test.each(daemonizeValues)("is printed once and logged once with daemonize %s", async (daemonize) => {
    const log = await failToStart(failure, `daemonize ${daemonize}`, "logfile node.log");
    expect(occurrences(log, failure.phrase)).toBe(1);
    expect(log.trimEnd().split("\n").at(-1)).toMatch(/^\d+:M .* # Startup failed: /);
  });

  if (!hasAllModes) return;
  test("is printed once if the log goes to standard output", async () => {
    await failToStart(failure);
  });
});

test("an error is printed once if logfile names standard output", async () => {
  await failToStart(FAILURES["a bad directive"], "logfile /dev/stdout");
});

test("an error is printed once if the log file cannot be opened", async () => {
  await failToStart(FAILURES["a bad directive"], "logfile missing/node.log");
});

test("a bad line is logged in the configured format, without its text, which may contain a password", async () => {
  const failure = { phrase: "wrong number of arguments", prepare: () => ["requirepass top secret"] };
  const log = await failToStart(failure, "logfile node.log", "log-format json");
  expect(JSON.parse(log)).toMatchObject({ level: "warning", message: expect.stringContaining("at line 2") });
  expect(log).not.toContain("secret");
});

test("a missing configuration file is logged to the logfile of the command line", async () => {
  const dir = tempDir(scope);
  const command = [process.execPath, MAIN, "server", "missing.conf", "--logfile", "node.log"];
  expect((await run(command, { cwd: dir })).code).toBe(1);
  expect(readFileSync(join(dir, "node.log"), "utf8")).toContain("can't open config file 'missing.conf'");
});
