// Tests the lock of a directory, with live and stale entries.
import { expect, test } from "bun:test";
import { readdirSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { basename } from "node:path";
import { lockDirectory } from "../../../src/io/directory-lock.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("competing candidates own the lock one at a time", async () => {
  const folder = tempDir(scope);
  const owners = new Set<string>();
  const counts: number[] = [];
  const compete = async (delayMs: number) => {
    for (;;) {
      const lock = await lockDirectory(folder, "test");
      if (lock.kind === "owned") {
        counts.push(owners.add(lock.path).size);
        lock.removeStaleEntries();
        await Bun.sleep(2);
        owners.delete(lock.path);
        return lock.release();
      }
      await lock.released;
      await Bun.sleep(delayMs);
    }
  };
  await Promise.all(Array.from({ length: 20 }, (_, i) => compete(2 * i)));
  expect(counts).toEqual(Array(20).fill(1));
  expect(readdirSync(folder)).toEqual([]);
});

test("stale entries do not keep the lock, and other files are not deleted", async () => {
  const folder = tempDir(scope);
  for (const name of ["test-1-0-0123456789ab0.sock", "test-1-0-0123456789cd0.ref", "notes"])
    writeFileSync(`${folder}/${name}`, "");
  const lock = await lockDirectory(folder, "test");
  if (lock.kind !== "owned") throw new Error("the lock is taken");
  lock.removeStaleEntries();
  expect(readdirSync(folder).toSorted()).toEqual(["notes", basename(lock.path)]);
  lock.release();
});

test("the owner keeps the lock after its socket was deleted", async () => {
  const folder = tempDir(scope);
  const lock = await lockDirectory(folder, "test");
  if (lock.kind !== "owned") throw new Error("the lock is taken");
  rmSync(`/tmp/slotmesh-${basename(lock.path, ".ref")}`);
  expect(await lockDirectory(folder, "test")).toMatchObject({ kind: "taken", isWatched: false });
  lock.release();
  expect(readdirSync(folder)).toEqual([]);
});

test.each(["ref", "sock"])("an entry .%s without a flock lasts while its socket is open", async (ending) => {
  const folder = tempDir(scope);
  const name = `test-${process.pid}-0-0123456789ab0`;
  if (ending === "ref") writeFileSync(`${folder}/${name}.ref`, "");
  const address = ending === "ref" ? `/tmp/slotmesh-${name}` : `${folder}/${name}.sock`;
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(address, resolve));
  const taken = await lockDirectory(folder, "test");
  await new Promise((resolve) => server.close(resolve));
  expect(taken).toMatchObject({ kind: "taken", processId: process.pid });
  const lock = await lockDirectory(folder, "test");
  if (lock.kind !== "owned") throw new Error("the lock is taken");
  lock.release();
});
