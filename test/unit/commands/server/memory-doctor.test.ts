import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
const HEALTHY = /^\$\d+\r\nNo memory problem was found\.\n\r\n$/;

test("MEMORY DOCTOR reports memory used by clients that do not read their replies", () => {
  const node = bareNode(scope);
  const [peer, slow] = [new Peer(node), new Peer(node)];
  expect(peer.ask("MEMORY", "DOCTOR")).toMatch(HEALTHY);
  slow.reads = false;
  slow.must("ECHO", "x".repeat(2_000_000));
  expect(peer.ask("MEMORY", "DOCTOR")).toContain("\n* Clients take 1.9 MB, ");
  slow.drain();
  expect(peer.ask("MEMORY", "DOCTOR")).toMatch(HEALTHY);
});

test("MEMORY DOCTOR reports unused engine memory and a high peak", () => {
  const node = bareNode(scope, { "enable-debug-command": "yes" });
  const peer = new Peer(node);
  for (let i = 0; i < 100; i++) peer.must("SET", `k${i}`, "x".repeat(1_000_000));
  node.layers.writes.cron.run();
  expect(peer.ask("MEMORY", "DOCTOR")).toMatch(HEALTHY);
  peer.must("DEBUG", "POPULATE", "100000");
  peer.must("FLUSHALL");
  while (node.keys.reclaim.release(10_000)) continue;
  for (let i = 0; i < 10; i++) peer.must("SET", `k${i}`, "x".repeat(1_000_000));
  const findings = peer.ask("MEMORY", "DOCTOR");
  expect(findings).toContain(" of the engine's memory is unused");
  expect(findings).toMatch(/\* At its peak the server used 1\d\d\.\d MB, now 1\d\.\d MB/);
});
