// A client and an embedded node share one thread, so the node must read its sockets before it stops.
import { expect, test } from "bun:test";
import { run } from "../../support/process.ts";
import { ROOT } from "../../support/servers.ts";

const PROGRAM = `
  import { Redis } from "ioredis";
  import { startCluster, startServer } from "slotmesh";
  for (const handle of [await startServer(), await startCluster({ masters: 1, replicas: 0 })]) {
    const redis = new Redis(handle.ports[0], handle.host);
    await redis.ping();
    const [written, closed] = await Promise.all([redis.set("key", "value"), redis.quit(), handle.stop()]);
    console.log(written, closed);
  }`;

test.each([
  ["Node", ["node", "--input-type=module"]],
  ["Bun", [process.execPath]],
])("under %s, stop answers the requests that were already sent", async (_, command) => {
  expect(await run([...command, "-e", PROGRAM], { cwd: ROOT })).toMatchObject({
    code: 0,
    output: "OK OK\nOK OK\n",
  });
});
