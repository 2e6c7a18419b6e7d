// Tests the files of a server that has no persistence directives.
import { afterEach, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { eventually } from "../../support/eventually.ts";
import { slotmesh } from "../../support/install/runtimes.ts";
import { type Flags, type Server, start, startRedis7, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
afterEach(() => scope.close());

function startIn(dir: string, flags: Flags = {}): Promise<Server> {
  return start(scope, "slotmesh", [...slotmesh("bun"), "server"], { "warm-up": "no", ...flags }, { dir });
}

const get = async (server: Server): Promise<unknown> => (await server.connect()).must("GET", "key");

test("restore --until goes back in the AOF, and redis-server loads it", async () => {
  const server = await startIn(tempDir(scope));
  const client = await server.connect();
  await client.must("SET", "key", "old");
  const until = Math.floor(Date.now() / 1000);
  await eventually(() => Date.now() >= (until + 1) * 1000);
  await client.must("SET", "key", "new");
  await server.stop("SIGKILL");
  const target = await startSlotmesh(scope);
  await mustRunCli(["restore", server.dir, target.address, "--until", String(until), "--yes"]);
  expect(await get(target)).toBe("old");
  expect(await get(await startRedis7(scope, { appendonly: "yes" }, { dir: server.dir }))).toBe("new");
});

test.each<[string, (name: string) => Flags]>([
  ["cluster-config-file", (name) => ({ "cluster-config-file": `${name}.conf` })],
  ["dbfilename", (name) => ({ "cluster-enabled": "no", dbfilename: `${name}.rdb` })],
])("servers that share a directory and differ in %s keep their own keys", async (_, flagsOf) => {
  const dir = tempDir(scope);
  const names = ["a", "b"];
  const startAll = () => Promise.all(names.map((name) => startIn(dir, flagsOf(name))));
  for (const [i, server] of (await startAll()).entries()) {
    await (await server.connect()).must("SET", "key", names[i]!);
    await server.stop("SIGKILL");
  }
  expect(await Promise.all((await startAll()).map(get))).toEqual(names);
});
