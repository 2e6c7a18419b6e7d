// `slotmesh run`: the command's environment, streams, signals and exit status, and the data that remains.
import { describe, expect, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { RUNTIMES, slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { freePort } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

const slotmeshRun = (args: readonly string[], cwd = tempDir(scope)): ReturnType<typeof run> =>
  run([...slotmesh(TESTED_RUNTIME), "run", ...args], { cwd });
const redisCli = (request: string): string[] => ["--", "sh", "-c", `redis-cli -c -u "$REDIS_URL" ${request}`];

/** Counts signals during a slow shutdown, and then sends the count through the server. */
const APPLICATION = `
  const { UPSTASH_REDIS_REST_URL: url, UPSTASH_REDIS_REST_TOKEN: token } = process.env;
  let signals = 0;
  async function finish() {
    const response = await fetch(url + "/incrby/n/" + signals, { headers: { authorization: "Bearer " + token } });
    console.log("signals:", (await response.json()).result);
    process.exit(7);
  }
  for (const name of ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT"])
    process.on(name, () => signals++ || setTimeout(finish, 400));
  setTimeout(() => {}, 60_000);
  console.log("started");`;

function createProject(): string {
  const dir = tempDir(scope);
  writeFileSync(join(dir, "app.js"), APPLICATION);
  writeFileSync(join(dir, "package.json"), JSON.stringify({ scripts: { dev: "node app.js; true" } }));
  writeFileSync(join(dir, ".npmrc"), "update-notifier=false\nlogs-max=0\n");
  return dir;
}

const EXITS: [code: number, command: string[], message: string][] = [
  [127, ["no-such-program"], "no-such-program: command not found"],
  [126, ["./app.js"], "./app.js: cannot execute"],
  [137, ["sh", "-c", "kill -KILL $$"], "ready at"],
];
const SIGNALS = [
  ["SIGINT", "group", "node app.js", 7],
  ["SIGQUIT", "group", "node app.js", 7],
  ["SIGINT", "process", "node app.js", 7],
  ["SIGTERM", "group", "npm run dev", 143],
  ["SIGTERM", "process", "npm run dev", 143],
] as const;
/** The rows of each runtime outside a soak. run-platforms.test.ts checks a killed command under every runtime. */
const ROWS = {
  bun: { exits: variants(EXITS, 0, 2), signals: variants(SIGNALS, 1, 2, 3) },
  deno: { exits: EXITS, signals: [...SIGNALS] },
  node: { exits: variants(EXITS, 1), signals: variants(SIGNALS, 4) },
};

describe.each(variants(RUNTIMES, 0, 2))("under %s", (runtime) => {
  const commandLine = (...command: string[]): string[] => [...slotmesh(runtime), "run", "--", ...command];

  test("the command gets its arguments and streams, and no file remains", async () => {
    const TMPDIR = tempDir(scope);
    const script = 'redis-cli -u "$REDIS_URL"; echo "$@"; exit 3';
    const options = { stdin: "ping\n", cwd: TMPDIR, env: { TMPDIR, REDIS_URL: "replaced" } };
    const result = await run(commandLine("sh", "-c", script, "sh", "--help", "--", "--port", "é"), options);
    expect(result).toMatchObject({ code: 3, stdout: "PONG\n--help -- --port é\n" });
    expect(readdirSync(TMPDIR)).toEqual([]);
  });

  test.each(ROWS[runtime].exits)("exits with %d like a shell", async (code, command, message) => {
    const result = await run(commandLine(...command), { cwd: createProject() });
    expect(result).toEqual({ code, stdout: "", output: expect.stringContaining(message) });
  });

  test.each(ROWS[runtime].signals)(
    "%s for the %s arrives once, and the server outlives `%s`",
    async (signal, target, command, code) => {
      const options = { cwd: createProject(), group: target === "group" };
      const child = spawn(scope, commandLine(...command.split(" ")), options);
      await child.waitForOutput("started");
      expect(await child.stop(signal)).toEqual({ code, output: expect.stringContaining("signals: 1\n") });
    },
  );
});

test.skipIf(Bun.which("script") === null)(
  "the command keeps the terminal, and Ctrl-C arrives once",
  async () => {
    const line = `exec ${slotmesh(TESTED_RUNTIME).join(" ")} run -- sh -c 'exec node app.js </dev/tty'`;
    const options = { cwd: createProject(), stdin: "open", env: { NO_COLOR: "1" } };
    const terminal = spawn(scope, ["script", "-qec", line, "/dev/null"], options);
    await terminal.waitForOutput("started");
    terminal.writeInput("\x03");
    expect(await terminal.exited).toEqual({ code: 7, output: expect.stringContaining("signals: 1\r") });
  },
);

test.each([
  ["server", []],
  ["cluster", ["--cluster", "--masters", "2", "--replicas", "0"]],
])("--dir keeps the data of a %s, and the password reaches REDIS_URL", async (_, flags) => {
  const args = [...flags, "--dir", tempDir(scope), "--requirepass", 'p@s/ "é%', ...redisCli("incr runs")];
  expect(await slotmeshRun(args)).toMatchObject({ code: 0, stdout: "1\n" });
  expect(await slotmeshRun(args)).toMatchObject({ code: 0, stdout: "2\n" });
});

test("--cluster gives the command a proxy with pinned databases, and the URLs of the nodes", async () => {
  const script = `redis-cli -u "$REDIS_URL/1" msetnx a 1 b 2; redis-cli -c -u "\${REDIS_CLUSTER_URLS##*,}/1" get b`;
  const result = await slotmeshRun(["--cluster", "--replicas", "0", "--", "sh", "-c", script]);
  expect(result).toMatchObject({ code: 0, stdout: "1\n2\n" });
});

test("a file and repeated directives apply, and the log stays off standard output", async () => {
  const dir = tempDir(scope);
  writeFileSync(join(dir, "redis.conf"), 'logfile ""\nuser a on\n');
  const args = ["redis.conf", "--user", "b", "on", "--quiet", "--user", "c", "on", ...redisCli("acl users")];
  expect(await slotmeshRun(args, dir)).toMatchObject({ code: 0, output: "a\nb\nc\ndefault\n" });
});

test("a file's dir is refused, because the data would not be kept there", async () => {
  const dir = tempDir(scope);
  writeFileSync(join(dir, "redis.conf"), `dir ${dir}\n`);
  const result = await slotmeshRun(["redis.conf", "--", "echo", "ran"], dir);
  expect(result).toEqual({ code: 1, stdout: "", output: expect.stringContaining("pass --dir") });
});

test("the command does not run if --port is in use", async () => {
  const args = ["--port", String(await freePort()), "--"];
  const result = await slotmeshRun([...args, ...slotmesh(TESTED_RUNTIME), "run", ...args, "echo", "ran"]);
  expect(result).toEqual({ code: 1, stdout: "", output: expect.stringContaining("in use") });
});

test("a failed save turns success into status 1", async () => {
  const result = await slotmeshRun(["--dir", "data", "--", "mkdir", "data/dump.rdb"]);
  expect(result).toMatchObject({ code: 1, output: expect.stringContaining("could not be saved") });
});

test.each([
  ["echo ran", "put the command after --"],
  ["--", "put the command after --"],
  ["--clustre -- echo ran", "--cluster"],
  ["--masters 2 -- echo ran", "--masters needs --cluster"],
  ["--maxmemory much -- echo ran", "must be a memory value"],
  ["- -- echo ran", "standard input belongs to the command"],
  ["--cluster --user default off -- echo ran", "needs the default user"],
])("`run %s` is rejected", async (line, message) => {
  const result = await slotmeshRun(line.split(" "));
  expect(result).toEqual({ code: 1, stdout: "", output: expect.stringContaining(message) });
});
