// Checks that text from servers and operators is escaped or encoded exactly once on its way to terminals,
// logs and other Sentinels.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { FakeTarget, HANG_UP } from "../../support/migration/fake-target.ts";
import { run } from "../../support/process.ts";
import { startProxy } from "../../support/proxy/proxy.ts";
import { startSentinel } from "../../support/replication/sentinels.ts";
import { MAIN, startRedis7 } from "../../support/servers.ts";

const scope = fileScope();

/**
 * Terminal escape sequences that set the window title, clear the screen and switch to red. The last character
 * is the one-character form of `ESC [`.
 */
const ESCAPES = "\x1b]0;title\x07\x1b[2J\x1b[31m\u009b";
const SHOWN = "\\x1b]0;title\\x07\\x1b[2J\\x1b[31m\\u009b";
// oxlint-disable-next-line no-control-regex
const CONTROL = /[\0-\x09\x0b-\x1f\x7f-\x9f]/;

const slotmesh = (...words: (string | number)[]): string[] => [process.execPath, MAIN, ...words.map(String)];
const bulk = (text: string): string => `$${Buffer.byteLength(text)}\r\n${text}\r\n`;

/**
 * Starts a fake master whose node ID contains escape sequences. The master replies with an error to every
 * command except CLUSTER NODES and CLUSTER INFO.
 */
async function startNoisyMaster(): Promise<FakeTarget> {
  const target: FakeTarget = await FakeTarget.start(scope, (request) => {
    const line = `id${ESCAPES} 127.0.0.1:${target.port}@1 myself,master - 0 0 1 connected 0-16383\n`;
    if (request === "CLUSTER NODES") return bulk(line);
    return request === "CLUSTER INFO" ? bulk("cluster_state:ok\r\n") : `-ERR ${ESCAPES}\r\n`;
  });
  return target;
}

test.each(["status", "rebalance"])(
  "%s shows a server's error on one line, without control characters",
  async (command) => {
    const { port } = await FakeTarget.start(scope, () => `-ERR é ${ESCAPES}\nforged line\r\n`);
    const { code, output } = await run(slotmesh(command, "--port", port));
    expect(code).not.toBe(0);
    expect(output).toContain(`ERR é ${SHOWN}\\x0aforged line`);
    expect(output).not.toMatch(CONTROL);
  },
);

test("status reports an unreadable CLUSTER NODES in one escaped line", async () => {
  const { port } = await FakeTarget.start(scope, () => bulk(`${ESCAPES}\n`));
  const { code, output } = await run(slotmesh("status", port));
  expect([code, output]).toEqual([
    1,
    `slotmesh status: CLUSTER NODES has a line that cannot be read: ${SHOWN}\n`,
  ]);
});

test("status on a terminal keeps its own colours and escapes those of the server", async () => {
  const { port } = await startNoisyMaster();
  const terminal = ["env", "-i", `PATH=${process.env["PATH"]}`, "TERM=xterm", "script", "-qfc"];
  const { output } = await run([...terminal, slotmesh("status", port).join(" "), "/dev/null"]);
  expect(output).toContain("cluster \x1b[");
  expect(output).toContain(SHOWN);
  expect(output).not.toContain("\x1b[2J");
});

test("status --json stays valid JSON without control characters", async () => {
  const { port } = await startNoisyMaster();
  const { stdout } = await run(slotmesh("status", port, "--json"));
  expect(stdout).not.toMatch(CONTROL);
  expect(JSON.parse(stdout)).toMatchObject({ nodes: [{ id: `id${ESCAPES}` }] });
});

test("Sentinels find each other under a non-ASCII master name, and report it as it was written", async () => {
  const master = await startRedis7(scope);
  const name = "café-€";
  const lines = [`sentinel monitor ${name} 127.0.0.1 ${master.port} 2`];
  const [sentinel] = await Promise.all([
    startSentinel(scope, "slotmesh", lines),
    startSentinel(scope, "redis", lines),
  ]);
  const client = await sentinel.connect();
  const info = async (): Promise<string> => (await client.reply("INFO", "sentinel")).raw.toString();
  await eventually(async () => (await info()).includes("sentinels=2"), "the other Sentinel is found");
  expect(await info()).toContain(`master0:name=${name},status=`);
  await sentinel.child.waitForOutput(`+monitor master ${name} 127.0.0.1`);
  await client.ok("SENTINEL", "MONITOR", "x,status=odown\r\nrole:master", "127.0.0.1", master.port, 2);
  expect(await info()).toContain("master1:name=x_status=odown  role:master,status=ok,");
});

test("the proxy returns a non-ASCII shard name as UTF-8, in errors and in INFO", async () => {
  // The low bytes of U+010D and U+010A are CR and LF. Encoding the name as Latin-1 would therefore inject a
  // reply.
  const name = "é\u010d\u010a+OK";
  const shard = await FakeTarget.start(scope, () => HANG_UP);
  const proxy = await startProxy(scope, { servers: [`127.0.0.1:${shard.port}:1 ${name}`] });
  const client = await proxy.connect();
  expect((await client.reply("GET", "key")).raw.toString()).toStartWith(`-ERR shard ${name} at 127.0.0.1:`);
  expect((await client.reply("INFO", "shards")).raw.toString()).toContain(`shard0:name=${name},addr=`);
});
