// Checks a shard with `cluster-write-acks`, and the directories of `openServer`. Their processes ended by an orderly
// shutdown, or by SIGKILL.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { openServer } from "../../../src/embed/index.ts";
import type { Scope } from "../../support/cleanup.ts";
import { must } from "../../support/client.ts";
import { untilAgreed } from "../../support/cluster.ts";
import { LIST } from "../../support/clusters/shard.ts";
import { eventually } from "../../support/eventually.ts";
import { freePort, freePorts } from "../../support/ports.ts";
import type { Server } from "../../support/servers.ts";
import { type Release, restore, storedIdentity } from "../stored.ts";
import { START_MS, startNode } from "../subject.ts";

const ACKED_FLAGS = { "cluster-write-acks": 1, appendonly: "yes", appendfsync: "always", save: "" };

/** node-1 acknowledged the first three, and node-2 the others after a failover. The killed node-3 lacks those. */
const ELEMENTS = ["a", "b", "c", "d", "e", "f"];

/** Waits until one of the nodes acknowledges a write, and every node has the list. */
async function expectServes(servers: readonly Server[], elements: readonly string[]): Promise<void> {
  const write = (): Promise<unknown> =>
    Promise.any(servers.map((server) => must(server, "SET", "probe", "2")));
  await eventually(write, START_MS, "a node acknowledges a write");
  for (const server of servers) {
    const client = await server.connect();
    await client.ok("READONLY");
    await eventually(
      async () => expect(await client.ask("LRANGE", LIST, 0, -1)).toEqual([...elements]) ?? true,
    );
  }
}

/** Reads acked/ and opened/. */
export function checkEndings(scope: Scope, release: Release): void {
  describe.each(["stopped", "killed"])("%s", (ending) => {
    test("a shard with cluster-write-acks keeps its nodes and its writes, and accepts writes", async () => {
      const ports = await freePorts(3);
      const names = ports.map((_, i) => `acked/${ending}/node-${i + 1}`);
      const dirs = names.map((name) => restore(scope, release, name, ports));
      // Start twice: the second start must load the files that the first start left behind.
      for (let start = 1; start <= 2; start++) {
        const servers = await Promise.all(
          ports.map((port, i) => startNode(scope, ["server"], ACKED_FLAGS, { port, dir: dirs[i]! })),
        );
        await expectServes(servers, ELEMENTS);
        const nodes = await untilAgreed(ports);
        expect(ports.map((port) => nodes.find((node) => node.port === port)?.id)).toEqual(
          names.map((name) => storedIdentity(release, `${name}/nodes.conf`).id),
        );
        await Promise.all(servers.map((server) => server.stop("SIGKILL")));
      }
    });

    test("a directory of openServer keeps its data and its URL", async () => {
      const dir = restore(scope, release, `opened/${ending}`, [await freePort()]);
      const { url } = JSON.parse(readFileSync(`${dir}/open-server.json`, "utf8")) as { url: string };
      for (const runs of [2, 3]) {
        const config = { maxmemory: "64mb", "maxmemory-exempt-databases": "1 2" };
        await using server = await openServer({ dir, config, timeoutMs: START_MS });
        expect([await server.command("INCR", "runs"), server.url]).toEqual([runs, url]);
      }
    });
  });
}
