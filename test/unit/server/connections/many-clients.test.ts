// Tests that the cron and INFO do a limited amount of work, however many clients are connected.
import { afterEach, expect, mock, spyOn, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();
afterEach(() => void mock.restore());

function setUp(count: number, directives: Readonly<Record<string, string>> = {}) {
  const node = bareNode(scope, { ...directives });
  const peers = Array.from({ length: count }, () => new Peer(node));
  const field = (name: string): number => fieldOf(peers[0]!.ask("INFO", "clients", "memory"), name);
  let nowMs = node.memory.steadyMs;
  const tick = (elapsedMs = 100): void => node.clients.checks.run((nowMs += elapsedMs));
  tick(1000);
  return { node, peers, field, tick };
}

const fieldOf = (info: string, name: string): number =>
  Number(new RegExp(`^${name}:(\\d+)`, "m").exec(info)![1]);

test.each([
  [256, 1, 100],
  [257, 2, 100],
  [4000, 8, 125],
  [4000, 1, 1000],
])("the cron closes %d idle clients in %d ticks of %d ms", (count, ticks, tickMs) => {
  const { node, tick } = setUp(count, { timeout: "10" });
  for (const client of node.clients.all()) client.lastActiveAtMs -= 60_000;
  for (let i = 1; i < ticks; i++) tick(tickMs);
  expect(node.clients.count).toBeGreaterThan(0);
  tick(tickMs);
  expect(node.clients.count).toBe(0);
});

test("a sweep ends although new clients keep arriving", () => {
  const { node, peers, tick } = setUp(300, { timeout: "10" });
  tick();
  node.clients.get(1)!.lastActiveAtMs -= 60_000;
  for (let i = 0; i < 2; i++) {
    for (let n = 0; n < 300; n++) peers.push(new Peer(node));
    tick();
  }
  expect(peers[0]!.isClosed).toBe(true);
});

test.each([
  [256, true],
  [257, false],
])("with %d clients, the memory of clients is current: %p", (count, isCurrent) => {
  const { peers, field, tick } = setUp(count);
  const sweep = (): void => [100, 100].forEach((ms) => tick(ms));
  sweep();
  const before = field("mem_clients_normal");
  expect(before).toBeGreaterThan(count * 1000);
  peers.at(-1)!.must("CLIENT", "SETNAME", "n".repeat(100));
  expect(field("mem_clients_normal")).toBe(isCurrent ? before + 100 : before);
  sweep();
  expect(field("mem_clients_normal")).toBe(before + 100);
});

test("INFO counts blocked, subscribed and watching clients without a scan", () => {
  const { node, peers, field } = setUp(300);
  const all = spyOn(node.clients, "all");
  const counts = (): number[] => ["blocked_clients", "pubsub_clients", "watching_clients"].map(field);
  const requests = ["BLPOP a b 0", "SUBSCRIBE a b", "WATCH a b"];
  for (let i = 0; i < 6; i++) peers[1 + i]!.mustChunk(`${requests[i % 3]}\r\n`);
  expect(counts()).toEqual([2, 2, 2]);
  for (const peer of peers.slice(1, 4)) peer.close();
  expect(counts()).toEqual([1, 1, 1]);
  peers[5]!.must("UNSUBSCRIBE", "a");
  expect(counts()).toEqual([1, 1, 1]);
  peers[5]!.must("UNSUBSCRIBE");
  peers[0]!.must("RPUSH", "a", "element");
  expect(counts()).toEqual([0, 0, 0]);
  expect(all).not.toHaveBeenCalled();
});

test("a postponed client counts as blocked", () => {
  const { peers, field } = setUp(2);
  peers[0]!.must("CLIENT", "PAUSE", 100_000, "WRITE");
  peers[1]!.submit("SET", "k", "v");
  expect(field("blocked_clients")).toBe(1);
  peers[1]!.close();
  expect(field("blocked_clients")).toBe(0);
});
