// Runs the example of every row in the table of `compat-version` differences, on slotmesh and on the Redis
// release that each value of the directive follows.
import { describe, expect, test } from "bun:test";
import { splitWords } from "../../../src/base/words.ts";
import { type Difference, DIFFERENCES } from "../../../src/resp/compatibility.ts";
import { fileScope, type Scope } from "../../support/cleanup.ts";
import { hasPeer, startPeer } from "../../support/peers.ts";
import type { Plain } from "../../support/resp.ts";
import { type Flags, ownAllSlots, type Server, startRedis, startSlotmesh } from "../../support/servers.ts";

const rows = Object.values<readonly Difference[]>(DIFFERENCES).flat();

function textOf(reply: Plain): string {
  if (reply === null) return "(nil)";
  if (typeof reply !== "object") return String(reply);
  return (Array.isArray(reply) ? reply : Object.entries(reply).flat()).map(textOf).join(" ");
}

async function lastReply(server: Server, example: string): Promise<string> {
  const client = await server.connect();
  let reply: Plain = null;
  for (const line of ["FLUSHALL", ...example.split("; ")]) reply = await client.ask(...splitWords(line)!);
  client.close();
  return textOf(reply);
}

function checkColumn(column: "v7" | "v8", start: (scope: Scope, flags: Flags) => Promise<Server>): void {
  const scope = fileScope();
  const servers = new Map<boolean, Server>();
  async function serverFor(inCluster: boolean): Promise<Server> {
    if (!servers.has(inCluster)) {
      const server = await start(scope, { "cluster-enabled": inCluster ? "yes" : "no" });
      if (inCluster) await ownAllSlots(server);
      servers.set(inCluster, server);
    }
    return servers.get(inCluster)!;
  }

  for (const { what, example, v7, v8, inCluster = false } of rows) {
    if (example === undefined) continue;
    test(what, async () => {
      const [expected, other] = column === "v7" ? [v7, v8] : [v8, v7];
      const reply = await lastReply(await serverFor(inCluster), example);
      expect(expected).not.toBe(other);
      expect(reply).toContain(expected);
      if (!expected.includes(other)) expect(reply).not.toContain(other);
    });
  }
}

describe("slotmesh by default", () => checkColumn("v7", startSlotmesh));
describe("slotmesh with compat-version 8", () =>
  checkColumn("v8", (scope, flags) => startSlotmesh(scope, { ...flags, "compat-version": 8 })));
describe("Redis 7.0", () => checkColumn("v7", startRedis));
describe.skipIf(!hasPeer("redis"))("Redis 8.8", () =>
  checkColumn("v8", (scope, flags) => startPeer(scope, "redis", flags)),
);
