// Redis 8.8 and Valkey 9.1 read, check, truncate and continue an AOF that has slotmesh's checksums.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { hasPeer, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { run } from "../../support/process.ts";
import { type Server, startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const FLAGS = { "cluster-enabled": "no", appendonly: "yes", save: "" };

/** Appends an element to a list, stops the server, and returns the list. */
async function push(starting: Promise<Server>, element: string): Promise<unknown> {
  const server = await starting;
  const client = await server.connect();
  await client.must("RPUSH", "list", element);
  const list = await client.must("LRANGE", "list", 0, -1);
  await server.stop("SIGTERM");
  return list;
}

test.each(PEERS.filter(hasPeer))("%s and slotmesh take turns on one AOF", async (peer) => {
  const dir = tempDir(scope);
  const aof = join(dir, "appendonlydir/appendonly.aof");
  await push(startSlotmesh(scope, FLAGS, { dir }), "a");
  expect(await push(startPeer(scope, peer, FLAGS, { dir }), "b")).toEqual(["a", "b"]);
  expect(await push(startSlotmesh(scope, FLAGS, { dir }), "c")).toEqual(["a", "b", "c"]);
  const checker = peerProgram(peer, "check-aof");
  expect((await run([checker, `${aof}.manifest`])).output).toContain("All AOF files and manifest are valid");

  // The timestamp of a run's first write precedes the checksums of that run.
  const text = readFileSync(`${aof}.1.incr.aof`, "latin1");
  const at = text.lastIndexOf("#TS:");
  writeFileSync(`${aof}.1.incr.aof`, `${text.slice(0, at)}#TS:9${text.slice(at + 5)}`, "latin1");
  expect((await run([checker, "--truncate-to-timestamp", "8000000000", `${aof}.manifest`])).code).toBe(0);
  expect(await push(startSlotmesh(scope, FLAGS, { dir }), "d")).toEqual(["a", "b", "d"]);
});
