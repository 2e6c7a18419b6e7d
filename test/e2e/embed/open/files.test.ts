// Tests openServer with backup tools that replace its files, and with jobs that end at once.
import { expect, test } from "bun:test";
import * as fs from "node:fs";
import { openServer } from "../../../../src/embed/index.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { Opener } from "../../../support/embed/opener.ts";
import { command } from "../../../support/persistence/disks.ts";
import { freePort } from "../../../support/ports.ts";
import { tempDir } from "../../../support/temp.ts";

const scope = fileScope();

test.each([
  ["tar -x", "tar -cf backup.tar appendonlydir && tar -xf backup.tar"],
  ["the deletion of the base", "rm appendonlydir/*.base.rdb"],
])("the first write after %s survives a kill", async (_, script) => {
  const options = { dir: tempDir(scope), port: await freePort() };
  const opener = new Opener(scope, options);
  await opener.command("SET", "a", "1");
  await command("sh", "-c", `cd '${options.dir}' && ${script}`);
  await opener.command("SET", "b", "2");
  await opener.child.stop("SIGKILL");
  await using server = await openServer(options);
  expect(await server.command("MGET", "a", "b")).toEqual(["1", "2"]);
});

test("close() writes a deleted AOF again", async () => {
  const options = { dir: tempDir(scope), port: await freePort() };
  const first = await openServer(options);
  await first.command("SET", "a", "1");
  fs.rmSync(`${options.dir}/appendonlydir`, { recursive: true });
  await first.close();
  await using second = await openServer(options);
  expect(await second.command("GET", "a")).toBe("1");
});

test("a job that is killed at once has already rewritten an AOF that was due", async () => {
  const options = { dir: tempDir(scope), port: await freePort() };
  const first = await openServer(options);
  for (let i = 0; i < 20; i++) await first.command("SET", "key", "x".repeat(1000));
  await first.close();
  const config = { "auto-aof-rewrite-min-size": "4kb", "rdb-key-save-delay": "100000000" };
  const job = new Opener(scope, { ...options, config });
  expect(await job.command("STRLEN", "key")).toBe(1000);
  await job.child.stop("SIGKILL");
  expect(fs.readdirSync(`${options.dir}/appendonlydir`).toSorted()).toEqual(
    ["2.base.rdb", "2.incr.aof", "manifest"].map((name) => `appendonly.aof.${name}`),
  );
});
