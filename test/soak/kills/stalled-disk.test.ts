// Stalls a previously fast disk under `appendfsync always`. The node's clients must wait, but the node must
// stay responsive on the cluster bus. The disk is a file system image inside another file system, which the
// test freezes. Needs root, losetup and fsfreeze.
import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { nodesOf } from "../../support/cluster.ts";
import { canMount, command, makeDisk, mountDisk, smallDisk } from "../../support/persistence/disks.ts";
import { eventually } from "../../support/eventually.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

/**
 * Creates and mounts a file system image in `directory`, and returns the mount point. The mount lasts as long
 * as the file system of `directory`.
 */
async function fileSystemIn(directory: string, megabytes: number): Promise<string> {
  const [image, mounted] = [join(directory, "image"), join(directory, "mounted")];
  await makeDisk(image, megabytes);
  mkdirSync(mounted);
  await mountDisk(image, mounted);
  return mounted;
}

const hasLoopDevices = await canMount(async (trial) => fileSystemIn(await smallDisk(trial, 20), 10));

test.skipIf(!hasLoopDevices)("a node with a stalled disk keeps responding on the cluster bus", async () => {
  const memory = await smallDisk(scope, 300);
  const outer = await fileSystemIn(memory, 250);
  const inner = await fileSystemIn(outer, 150);
  const dir = tempDir(scope); // nodes.conf is on a disk that does not stall
  symlinkSync(inner, join(dir, "appendonlydir"));
  const flags = { "cluster-enabled": "yes", "cluster-node-timeout": 1000 };
  const node = await startSlotmesh(scope, { ...flags, appendonly: "yes", appendfsync: "always" }, { dir });
  const peer = await startSlotmesh(scope, flags);
  const client = await node.connect();
  await client.ok("CLUSTER", "ADDSLOTSRANGE", "0", "16383");
  await client.ok("CLUSTER", "MEET", "127.0.0.1", String(peer.port));
  const seen = async () => (await nodesOf(peer.port)).find(({ port }) => port === node.port);
  await eventually(async () => (await seen())?.slots.length === 1, "the peer knows the node's slots");
  // Run several rounds. On a busy machine the node may classify the disk as slow. The node then never waits
  // for fsync on its main thread, so that round proves nothing.
  for (let round = 0; round < 5; round++) {
    for (let i = 0; i < 500; i++) await client.ok("SET", `key ${i}`, "v");
    await command("fsfreeze", "-f", outer);
    const frozenAtMs = Date.now();
    let isAnswered = false;
    const written = client.ok("SET", "key", "v").then(() => (isAnswered = true));
    try {
      // This timeout is shorter than the client's reply timeout, so the disk is unfrozen before the test
      // ends.
      await eventually(
        async () => ((await seen())?.pongAtMs ?? 0) > frozenAtMs + 1500,
        20_000,
        "the node replies to PINGs",
      );
      expect([(await seen())?.flags, isAnswered]).toEqual([["master"], false]);
    } finally {
      await command("fsfreeze", "-u", outer); // a process that waits for a frozen disk cannot be killed
    }
    await written;
  }
});
