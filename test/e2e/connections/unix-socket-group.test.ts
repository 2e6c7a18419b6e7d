// The `unixsocketgroup` directive.
import { expect, test } from "bun:test";
import { statSync } from "node:fs";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { slotmesh, TESTED_RUNTIME } from "../../support/install/runtimes.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("the socket belongs to the group, and an unknown group stops the start", async () => {
  const dir = tempDir(scope);
  const gid = process.getuid!() === 0 ? 1 : (process.getgroups!().at(-1) ?? process.getgid!());
  await startSlotmesh(scope, { unixsocket: `${dir}/a`, unixsocketgroup: gid });
  expect(statSync(`${dir}/a`).gid).toBe(gid);
  const flags = ["--port", "0", "--dir", dir, "--unixsocket", "b", "--unixsocketgroup", "no-such-group"];
  const { code, output } = await run([...slotmesh(TESTED_RUNTIME), "server", ...flags]);
  expect([code, output]).toEqual([1, expect.stringContaining("cannot apply unixsocketgroup")]);
});
