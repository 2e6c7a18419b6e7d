// Tests the lock of a directory, with both kinds of entries.
import { expect, test } from "bun:test";
import { readdirSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { lockDirectory } from "../../../src/io/directory-lock.ts";
import { fileScope } from "../../support/cleanup.ts";
import { Opener } from "../../support/embed/opener.ts";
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
  for (const name of ["test-1-0-ab.sock", "test-1-0-cd.ref", "notes"]) writeFileSync(`${folder}/${name}`, "");
  const lock = await lockDirectory(folder, "test");
  if (lock.kind !== "owned") throw new Error("the lock is taken");
  lock.removeStaleEntries();
  expect(readdirSync(folder).toSorted()).toEqual(["notes", basename(lock.path)]);
  lock.release();
});

test("on other systems, a file names the socket", async () => {
  const dir = tempDir(scope);
  const asFreeBsd = "Object.defineProperty(process,'platform',{value:'freebsd'})";
  const owner = new Opener(scope, { dir }, "node", [
    "env",
    `NODE_OPTIONS=--import data:text/javascript,${asFreeBsd}`,
  ]);
  await owner.url;
  const lock = await lockDirectory(`${dir}/open-server.lock`, "test");
  if (lock.kind !== "taken") throw new Error("the lock has two owners");
  expect(lock).toMatchObject({ path: expect.stringMatching(/\.ref$/), processId: owner.child.pid });
  await Promise.all([owner.evaluate("server.close()"), lock.released]);
  expect(readdirSync(`${dir}/open-server.lock`)).toEqual([]);
});
