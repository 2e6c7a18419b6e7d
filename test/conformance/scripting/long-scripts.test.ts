// Compares long-running scripts with redis-server: the replies that other clients get while a script is busy,
// and the ways to stop the script.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import { encodeRequest } from "../../support/resp.ts";
import { startRedis, startSubject } from "../../support/servers.ts";

const scope = fileScope();
const FLAGS = { "cluster-enabled": "no", "busy-reply-threshold": 20 };
const pairs: { runner: Client; observer: Client; witness(): Promise<Client> }[] = [];

beforeAll(async () => {
  for (const server of [await startRedis(scope, FLAGS), await startSubject(scope, FLAGS)])
    pairs.push({
      runner: await server.connect(),
      observer: await server.connect(),
      witness: () => server.connect(),
    });
}, 60_000);

const BUSY_REQUESTS = [
  "GET a",
  "PING",
  "SET a 1",
  "MULTI",
  "GET a",
  "EXEC",
  "DISCARD",
  "FUNCTION KILL",
  "FUNCTION STATS",
  "SCRIPT FLUSH",
];

/**
 * Starts a script on each server and waits until the server replies BUSY. A second client then sends
 * `BUSY_REQUESTS` and `finalRequests`. Finally `release` is called, which can let the script finish. Returns
 * each server's replies, including the reply to the script.
 */
async function repliesWhileBusy(
  script: string,
  finalRequests: readonly string[],
  release = (_server: number): void => {},
): Promise<string[][]> {
  const all: string[][] = [];
  for (const [i, { runner, observer }] of pairs.entries()) {
    const answer = runner.reply("EVAL", script, 0);
    const text = async (line: string): Promise<string> =>
      (await observer.reply(...line.split(" "))).raw.toString();
    await eventually(async () => (await text("GET a")).startsWith("-BUSY"), "the server replies BUSY");
    const lines: string[] = [];
    for (const line of [...BUSY_REQUESTS, ...finalRequests]) lines.push(`${line}: ${await text(line)}`);
    release(i);
    lines.push((await answer).raw.toString(), await text("SCRIPT KILL"), await text("GET a"));
    all.push(lines);
  }
  return all;
}

test.each([
  "while true do end",
  "while true do pcall(function() while true do end end) end",
  "pcall(function() pcall(function() while true do end end) end)\nreturn 'never'",
  "local function f() while true do redis.call('get', 'a') end end f()",
])("SCRIPT KILL stops %s", async (script) => {
  const [theirs, ours] = await repliesWhileBusy(script, ["SCRIPT KILL"]);
  expect(ours).toEqual(theirs!);
});

test("SCRIPT KILL does not stop a script that has written, and the script runs to completion", async () => {
  const witnesses = await Promise.all(
    pairs.map(async ({ observer, witness }) => {
      await observer.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1"); // lets the script call CLIENT LIST
      const client = await witness();
      await client.ok("CLIENT", "SETNAME", "witness");
      return client;
    }),
  );
  const script =
    "redis.call('set', 'a', 'x') while redis.call('client', 'list'):find('name=witness') do for i = 1, 100000 do end end return redis.call('get', 'a')";
  const [theirs, ours] = await repliesWhileBusy(script, ["SCRIPT KILL"], (i) => witnesses[i]!.close());
  expect(ours).toEqual(theirs!);
});

test("a script continues after its client disconnects, and its result is discarded", async () => {
  for (const { observer, witness } of pairs) {
    await observer.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1");
    const [sender, other] = [await witness(), await witness()];
    await other.ok("CLIENT", "SETNAME", "other");
    const script =
      "while redis.call('client', 'list'):find('name=other') do for i = 1, 100000 do end end redis.call('set', 'left', 1) return 'old'";
    sender.write(encodeRequest(["EVAL", script, 0]));
    const isBusy = async (): Promise<boolean> =>
      (await observer.reply("GET", "left")).raw.toString().startsWith("-BUSY");
    await eventually(isBusy, "the server replies BUSY");
    sender.close();
    other.close();
    await eventually(async () => !(await isBusy()), "the script has ended");
    expect(await observer.text("GET", "left")).toBe("1");
    expect(await observer.text("EVAL", "return 'new'", 0)).toBe("new");
  }
});

test.each([
  ["has not written", "while true do end"],
  ["has written", "redis.call('set', 'a', 1) while true do end"],
])("SHUTDOWN NOSAVE stops the server during a busy script that %s", async (_, script) => {
  const [theirs, ours] = await Promise.all(
    [startRedis, startSubject].map(async (start) => {
      const server = await start(scope, FLAGS);
      const [runner, observer] = [await server.connect(), await server.connect()];
      runner.write(encodeRequest(["EVAL", script, 0]));
      const text = async (line: string): Promise<string> =>
        (await observer.reply(...line.split(" "))).raw.toString();
      await eventually(async () => (await text("GET a")).startsWith("-BUSY"), "the server replies BUSY");
      const results: unknown[] = [];
      for (const words of ["", " SAVE", " NOW", " FORCE", " ABORT", " NOSAVE x"])
        results.push(await text(`SHUTDOWN${words}`));
      observer.write(encodeRequest(["SHUTDOWN", "NOSAVE"]));
      for (const client of [observer, runner]) results.push((await client.untilClosed()).toString());
      results.push((await server.child.exited).code);
      return results;
    }),
  );
  expect(ours).toEqual(theirs!);
});

test("SIGTERM waits for a script that has written to finish, and all its writes are saved", async () => {
  const flags = { ...FLAGS, save: "3600 1" };
  for (const start of [startRedis, startSubject]) {
    const server = await start(scope, flags);
    const [runner, observer, witness] = [
      await server.connect(),
      await server.connect(),
      await server.connect(),
    ];
    await observer.ok("DEBUG", "SET-DISABLE-DENY-SCRIPTS", "1");
    await witness.ok("CLIENT", "SETNAME", "witness");
    const script =
      "redis.call('set', 'a', 1) while redis.call('client', 'list'):find('name=witness') do for i = 1, 100000 do end end redis.call('set', 'b', 2)";
    runner.write(encodeRequest(["EVAL", script, 0]));
    const isBusy = async (): Promise<boolean> =>
      (await observer.reply("GET", "a")).raw.toString().startsWith("-BUSY");
    await eventually(isBusy, "the server replies BUSY");
    server.child.kill("SIGTERM");
    for (let i = 0; i < 20; i++) expect(await isBusy()).toBe(true);
    witness.close();
    expect((await server.child.exited).code).toBe(0);
    const next = await (await start(scope, flags, { dir: server.dir })).connect();
    expect(await next.ask("MGET", "a", "b")).toEqual(["1", "2"]);
  }
});

// An intended difference: slotmesh aborts these scripts at the time limit, while redis-server keeps running
// them until they are killed.
test.each([
  ["within MULTI", "while true do end", true],
  ["in a callback from C code", "table.sort({1, 2}, function() while true do end end)", false],
] as const)(
  "a script that times out where it cannot be suspended is aborted: %s",
  async (_, script, isQueued) => {
    const { observer } = pairs[1]!;
    if (isQueued) await observer.ok("MULTI");
    const reply = await observer.reply("EVAL", script, 0);
    const ended = isQueued ? await observer.reply("EXEC") : reply;
    expect(ended.raw.toString()).toContain("-ERR Script timed out at a point where it cannot be suspended");
    expect(await observer.text("EVAL", "return 'well'", 0)).toBe("well");
  },
);
