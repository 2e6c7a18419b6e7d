// Tests `maxmemory-exempt-databases` on a single server.
import { describe, expect, test } from "bun:test";
import { Config } from "../../../../src/config/config.ts";
import { rewriteConfiguration } from "../../../../src/config/rewrite.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { repetitions } from "../../../support/repetitions.ts";

const scope = fileScope();
const NAME = "maxmemory-exempt-databases";
const VALUE = "v".repeat(1000);
const POLICIES = ["lru", "lfu", "lrm", "random"]
  .flatMap((rule) => [`allkeys-${rule}`, `volatile-${rule}`])
  .concat("volatile-ttl");

function start(policy: string, exempt = "1 15") {
  const node = bareNode(scope, {
    "cluster-enabled": "no",
    "maxmemory-policy": policy,
    "maxmemory-eviction-tenacity": "100",
  });
  const peer = new Peer(node);
  peer.must("CONFIG", "SET", NAME, exempt);
  let nextKey = 0;
  return {
    node,
    peer,
    /** Earlier keys expire first. Throws if a write is rejected. */
    fill(database: number, count: number): void {
      peer.must("SELECT", database);
      for (let i = 0; i < count; i++) peer.must("SET", nextKey++, VALUE, "EX", 10_000 + nextKey);
    },
    size: (database: number) => node.keys.databases.size(database),
    limit: (bytes = node.memory.usedBytes) => peer.must("CONFIG", "SET", "maxmemory", bytes),
  };
}

describe.each(POLICIES)("%s", (policy) => {
  test("writes to any database evict only from those that are not exempt", () => {
    const { fill, size, limit } = start(policy);
    for (const database of [1, 15, 0]) fill(database, 500);
    limit();
    fill(0, 1000);
    fill(1, 200);
    expect([size(1), size(15)]).toEqual([700, 500]);
    expect(size(0)).toBeWithin(200, 350);
  });

  test("when only exempt keys remain, writes get OOM and background eviction stops", () => {
    const { node, peer, fill, size, limit } = start(policy);
    fill(1, 100);
    fill(0, 100);
    limit();
    expect(() => fill(1, 1000)).toThrow("OOM");
    expect(size(0)).toBe(0);
    expect(node.layers.writes.eviction.step()).toBe(false);
    expect(peer.ask("DEL", 0, 1, 2, 3, 4)).toBe(":5\r\n");
    fill(1, 1);
  });

  test("a change applies at once, even to the candidates in the eviction pool", () => {
    const { peer, fill, size, limit } = start(policy, "");
    fill(1, 300);
    fill(0, 300);
    limit();
    fill(0, 50);
    peer.must("CONFIG", "SET", NAME, "1");
    const remaining = size(1);
    fill(0, 500);
    expect(size(1)).toBe(remaining);
    peer.must("CONFIG", "SET", NAME, "", "maxmemory", 1);
    expect(peer.ask("DBSIZE")).toBe(":0\r\n");
    expect(size(1)).toBe(0);
  });

  test("eviction finds the few evictable keys among many exempt keys", () => {
    const { fill, size, limit } = start(policy);
    const exemptCount = repetitions(2000, 10_000);
    fill(1, exemptCount);
    fill(0, 10);
    limit();
    fill(0, 500);
    expect(size(1)).toBe(exemptCount);
  });
});

test("after SWAPDB and MOVE, the key's current database decides", () => {
  const { peer, fill, size, limit } = start("volatile-ttl");
  fill(1, 100);
  fill(0, 300);
  limit();
  fill(0, 50);
  limit(0);
  const swapped = size(0);
  peer.must("SWAPDB", 0, 1);
  expect(peer.ask("MOVE", 7, 1)).toBe(":1\r\n");
  limit(1);
  expect(peer.ask("DBSIZE")).toBe(":0\r\n");
  expect(size(1)).toBe(swapped + 1);
});

test("CONFIG GET and INFO show the sorted list, and INFO omits an empty list", () => {
  const { peer } = start("noeviction", "10 2  0 2");
  expect(peer.ask("CONFIG", "GET", NAME)).toEndWith("\r\n0 2 10\r\n");
  expect(peer.ask("INFO", "memory")).toContain("\r\nmaxmemory_exempt_databases:0,2,10\r\n");
  peer.must("CONFIG", "SET", NAME, "");
  expect(peer.ask("INFO", "memory")).not.toContain("exempt");
});

test.each(["16", "-1", "1,2", "1 x", "1.5", "1e1", "99999999999999999999"])("%p is rejected", (value) => {
  expect(new Config().set([[NAME, value]])?.reason).toContain(
    "database numbers between 0 and 15, separated by spaces",
  );
});

test("CONFIG REWRITE saves the list, also if it has become empty", () => {
  const config = new Config();
  config.set([[NAME, "2 1"]]);
  const saved = rewriteConfiguration("", config);
  expect(saved).toContain(`\n${NAME} 1 2\n`);
  config.set([[NAME, ""]]);
  expect(rewriteConfiguration(saved, config)).toContain(`\n${NAME} ""\n`);
});
