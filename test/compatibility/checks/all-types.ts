// Checks every data type in an RDB, an AOF, a host's directory, a backup and a bucket. replies.json has requests that
// read the data, and what the release replied before it stopped. The last requests are writes, because only a write
// shows the position of a consumer group or the open bucket of a compaction rule.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { hasStore, startStore } from "../../support/bucket-stores.ts";
import type { Scope } from "../../support/cleanup.ts";
import { ask, Client } from "../../support/client.ts";
import { eventually } from "../../support/eventually.ts";
import type { Plain } from "../../support/resp.ts";
import { tempDir } from "../../support/temp.ts";
import { hostPorts, startHost } from "../host.ts";
import { filesIn, type Release, restore, storedIdentity, storedPath } from "../stored.ts";
import { commandRunner, START_MS, startNode } from "../subject.ts";

async function expectReplies(client: Client, release: Release): Promise<void> {
  // A search is rejected while its index is being built.
  for (const [database, index] of [
    [2, "places"],
    [0, "books"],
  ] as const) {
    await client.ok("SELECT", database);
    await eventually(() => client.must("FT.SEARCH", index, "*"), START_MS);
  }
  const replies = JSON.parse(readFileSync(storedPath(release, "replies.json"), "utf8")) as [string, Plain][];
  for (const [request, reply] of replies)
    expect(await client.ask(...request.split(" ")), request).toEqual(reply);
}

/** Reads types-rdb/, types-aof/, host/, backup/ and bucket/. */
export function checkAllTypes(scope: Scope, release: Release): void {
  const exits = commandRunner(scope);

  test.each(["types-rdb", "types-aof"])("every type loads from %s", async (name) => {
    const dir = restore(scope, release, name);
    const server = await startNode(scope, ["server"], { "cluster-enabled": "no" }, { dir });
    await expectReplies(await server.connect(), release);
    await server.stop();
  });

  test("a host keeps its nodes, its settings and every type, and equals its backup", async () => {
    const ports = await hostPorts();
    const dir = restore(scope, release, "host", ports.nodes);
    const host = await startHost(scope, dir, ports, ["--cluster-pinned-databases", "yes"]);
    for (const [i, port] of ports.nodes.entries()) {
      const { id } = storedIdentity(release, `host/node-${i + 1}/nodes.conf`);
      expect(await ask({ port }, "CLUSTER", "MYID")).toBe(id);
      expect(await ask({ port }, "CONFIG", "GET", "hz")).toEqual(["hz", "20"]);
    }
    await exits(0, `verify backup 127.0.0.1:${ports.nodes[0]}`, storedPath(release, ""));
    const proxy = await Client.open(ports.proxy);
    scope.defer(() => proxy.close());
    await expectReplies(proxy, release);
    expect((await host.stop()).code).toBe(0);
  });

  test("every type is restored from a backup of two shards", async () => {
    const server = await startNode(scope, ["server"]);
    await exits(0, `restore backup 127.0.0.1:${server.port} --yes`, storedPath(release, ""));
    await expectReplies(await server.connect(), release);
    await server.stop();
  });

  test.skipIf(!hasStore("minio"))(
    "every type loads from a bucket, with or without its directory",
    async () => {
      const store = await startStore(scope, "minio");
      const objects = storedPath(release, "bucket/objects");
      for (const dir of [tempDir(scope), restore(scope, release, "bucket/directory")]) {
        const bucket = store.freshUrl();
        for (const key of filesIn(objects))
          await store.objectsAt(bucket).put(key, readFileSync(`${objects}/${key}`));
        const server = await startNode(scope, ["server"], { bucket }, { dir, env: store.env });
        await expectReplies(await server.connect(), release);
        await server.stop();
      }
    },
  );
}
