// Only their owner may read the files that a node writes.
import { expect, test } from "bun:test";
import { chmodSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startCluster, startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const config = { appendonly: true };

const namesIn = (dir: string): string[] => readdirSync(dir, { recursive: true, encoding: "utf8" });
const sharedIn = (dir: string): string[] =>
  [".", ...namesIn(dir)].filter((name) => (statSync(join(dir, name)).mode & 0o77) !== 0);

test("the files and directories of a cluster are private", async () => {
  const dir = join(tempDir(scope), "data");
  await using cluster = await startCluster({ dir, replicas: 0, config });
  await cluster.command("SET", "key", "value");
  await cluster.nodes[0]!.command("SAVE");
  for (const name of ["dump.rdb", "nodes.conf", ".incr.aof", ".manifest"])
    expect(namesIn(dir).join()).toContain(name);
  expect(sharedIn(dir)).toEqual([]);
});

test("a file that others could read becomes private when the node writes it", async () => {
  const dir = join(tempDir(scope), "data");
  const aclfile = join(dir, "users.acl");
  await (await startServer({ dir, config })).stop();
  writeFileSync(aclfile, "");
  const written = (): string[] => namesIn(dir).filter((name) => /(incr\.aof|nodes\.conf|\.acl)$/.test(name));
  for (const name of written()) chmodSync(join(dir, name), 0o644);
  expect(sharedIn(dir)).toHaveLength(3);
  await using server = await startServer({ dir, config: { ...config, aclfile } });
  await server.command("SET", "key", "value");
  await server.command("ACL", "SAVE");
  await server.command("CLUSTER", "SAVECONFIG");
  expect(sharedIn(dir)).toEqual([]);
});
