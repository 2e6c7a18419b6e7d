// Tests the invalidation of keys when a node loses a slot. The node incrementally invalidates that slot's
// keys for clients that track or WATCH them, and invalidates no other keys.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const MANY = 5000;

function filled() {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const keys = Array.from({ length: MANY }, (_, i) => `{gone}${i}`);
  peer.mustChunk(Buffer.concat(keys.map((key) => encodeRequest(["SET", key, "v"]))));
  peer.must("SET", "stays", "v");
  const slot = node.keys.slotOf(Buffer.from("{gone}"));
  return { node, peer, keys, slot };
}

test("a BCAST tracking client receives an invalidation for each key of the slot, in steps, and no key is deleted", () => {
  const { node, keys, peer, slot } = filled();
  const caching = new Peer(node);
  caching.must("HELLO", "3");
  expect(caching.ask("CLIENT", "TRACKING", "ON", "BCAST")).toBe("+OK\r\n");
  node.layers.cluster.disownedKeys.add([slot]);
  let received = "";
  let steps = 0;
  for (let hasMore = true; hasMore; steps++) {
    hasMore = node.layers.writes.frame.run(() => node.layers.cluster.disownedKeys.step());
    received += caching.takeOutput();
  }
  expect(steps).toBeGreaterThan(10);
  const names = new Set(received.match(/\{gone\}\d+|stays/g));
  expect(names).toEqual(new Set(keys));
  expect(peer.ask("DBSIZE")).toBe(`:${MANY + 1}\r\n`);
});

test("EXEC fails if a watched key is in the lost slot, and succeeds if it is in another slot", () => {
  const { node, slot } = filled();
  const [here, gone] = [new Peer(node), new Peer(node)];
  here.must("WATCH", "stays");
  gone.must("WATCH", "{gone}42");
  node.layers.cluster.disownedKeys.add([slot]);
  while (node.layers.writes.frame.run(() => node.layers.cluster.disownedKeys.step()));
  for (const peer of [here, gone]) peer.must("MULTI");
  expect(here.ask("EXEC")).toBe("*0\r\n");
  expect(gone.ask("EXEC")).toBe("*-1\r\n");
});

test("the slot is not scanned if no client tracks or watches keys", () => {
  const { node, slot } = filled();
  node.layers.cluster.disownedKeys.add([slot]);
  expect(node.layers.cluster.disownedKeys.step()).toBe(false);
});
