// A disk that was quick and then does nothing for a while: with `appendfsync always` its node's clients wait, its cluster does
// not. The disk is a file system within another, and that one is frozen. Needs root, losetup and fsfreeze.
import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../support/cleanup.ts";
import { nodesOf } from "../support/cluster.ts";
import { command, makeDisk, mountDisk } from "../support/disks.ts";
import { eventually, within } from "../support/eventually.ts";
import { startSlotmesh } from "../support/servers.ts";
import { smallDisk } from "../support/small-disk.ts";
import { tempDir } from "../support/temp.ts";

const scope = fileScope();

/** @returns where it is mounted, for as long as what `directory` is on */
async function fileSystemIn(directory: string, megabytes: number): Promise<string> {
  const [image, mounted] = [join(directory, "image"), join(directory, "mounted")];
  await makeDisk(image, megabytes);
  mkdirSync(mounted);
  await mountDisk(image, mounted);
  return mounted;
}

test("a stalled disk does not silence its node on the cluster's bus", async () => {
  const memory = await smallDisk(scope, 300);
  if (memory === undefined) return;
  const outer = await fileSystemIn(memory, 250);
  const inner = await fileSystemIn(outer, 150);
  const dir = tempDir(scope); // nodes.conf is on a disk that goes on
  symlinkSync(inner, join(dir, "appendonlydir"));
  const flags = { "cluster-enabled": "yes", "cluster-node-timeout": 1000 };
  const node = await startSlotmesh(scope, { ...flags, appendonly: "yes", appendfsync: "always" }, { dir });
  const peer = await startSlotmesh(scope, flags);
  const client = await node.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await client.ok("CLUSTER", "MEET", "127.0.0.1", String(peer.port));
  const seen = async () => (await nodesOf(peer.port)).find(({ port }) => port === node.port);
  await eventually(async () => (await seen())?.slots.length === 1, 20_000, "they know each other");
  // On a busy machine the disk may not look quick at the moment: then nobody would be held anyway.
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 500; i++) await client.ok("SET", `key ${i}`, "v");
    await command("fsfreeze", "-f", outer);
    const frozenAtMs = Date.now();
    let isAnswered = false;
    const written = client.ok("SET", "key", "v").then(() => (isAnswered = true));
    try {
      // Shorter than a client waits for its reply: the disk must go on before the test ends.
      await within(async () => ((await seen())?.pongAtMs ?? 0) > frozenAtMs + 1500, 20_000, "it answers");
      expect([(await seen())?.flags, isAnswered]).toEqual([["master"], false]);
    } finally {
      await command("fsfreeze", "-u", outer); // nobody who waits for it could be ended
    }
    await written;
  }
});
