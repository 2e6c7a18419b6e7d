// A client and an embedded node share one thread, so the node must read its sockets before it stops.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const PROGRAM = `
  import { Redis } from "ioredis";
  import { startCluster, startServer } from "slotmesh";
  for (const handle of [await startServer(), await startCluster({ masters: 1, replicas: 0 })]) {
    const redis = new Redis(handle.ports[0], handle.host);
    await redis.ping();
    const [written, closed] = await Promise.all([redis.set("key", "value"), redis.quit(), handle.stop()]);
    console.log(written, closed);
  }`;

const UNAWAITED_STOP = `
  import { startCluster } from "slotmesh";
  const shape = { masters: 1, replicas: 0 };
  for (const options of [{ dir: process.env.DIR }, { intercept: "cache.invalid" }]) {
    const first = await startCluster({ ...shape, ...options });
    await first.clock.freeze();
    void first.stop();
    for (let i = 0; i < 50; i++) await null; // the gap between two hooks of a test runner
    const second = await startCluster({ ...shape, ...options });
    const startedAtMs = second.clock.now();
    await second.command("BLPOP", "list", 0.01);
    console.log(second.clock.now() > startedAtMs);
    await second.stop();
  }`;

const scope = fileScope();
const COMMANDS = [
  ["Node", ["node", "--input-type=module"]],
  ["Bun", [process.execPath]],
] as const;

test.each(COMMANDS)("under %s, a start may follow a stop that was not awaited", async (_, command) => {
  const options = { cwd: ROOT, env: { DIR: tempDir(scope), NO_COLOR: "1" } };
  expect(await run([...command, "-e", UNAWAITED_STOP], options)).toMatchObject({
    code: 0,
    output: "true\ntrue\n",
  });
});

test.each(COMMANDS)("under %s, stop answers the requests that were already sent", async (_, command) => {
  expect(await run([...command, "-e", PROGRAM], { cwd: ROOT })).toMatchObject({
    code: 0,
    output: "OK OK\nOK OK\n",
  });
});
