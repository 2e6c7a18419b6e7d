// Tests execution frames. A frame groups the changes of one unit of work, such as a request or a step of a
// background task. Clients and replicas are notified when the outermost frame ends, so they never see partial
// work.
import { expect, spyOn, test } from "bun:test";
import { OUT_OF_MEMORY, ReplyError } from "../../../../src/resp/errors.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";

const scope = fileScope();

/** Creates a node with one key, a BCAST tracking client and a backlog reader. */
function watched() {
  const node = bareNode(scope);
  new Peer(node).must("SET", "key", "value");
  const caching = new Peer(node);
  caching.must("HELLO", "3");
  caching.must("CLIENT", "TRACKING", "ON", "BCAST");
  const reader = node.backlog.open("test")!;
  return { node, caching, logged: () => Buffer.from(node.backlog.peek(reader)).toString("latin1") };
}

/** Deletes the key as a background task would, outside any command. */
function deleteKey({ keys, memory, layers }: Node): void {
  const { changes, feed } = layers.writes;
  memory.database = 0;
  const key = Buffer.from("key");
  memory.slot = keys.slotOf(key);
  keys.delete(key);
  feed.changed(0, "key", 0);
  changes.propagate(0, ["DEL", key]);
}

test("changes in a nested frame are notified when the outermost frame ends", () => {
  const { node, caching, logged } = watched();
  node.layers.writes.frame.run(() => {
    node.layers.writes.frame.begin();
    deleteKey(node);
    node.layers.writes.frame.end();
    expect(caching.takeOutput()).toBe("");
  });
  expect(caching.takeOutput()).toContain("invalidate");
  expect(logged()).toContain("DEL");
});

test("changes made before a ReplyError are still notified and propagated", () => {
  const { node, caching, logged } = watched();
  const refused = (): void =>
    node.layers.writes.frame.run(() => {
      deleteKey(node);
      throw new ReplyError("ERR no");
    });
  expect(refused).toThrow("ERR no");
  expect(caching.takeOutput()).toContain("invalidate");
  expect(logged()).toContain("DEL");
});

test("changes made before an internal error are not notified", () => {
  const { node, caching } = watched();
  const faulty = (): void =>
    node.layers.writes.frame.run(() => {
      deleteKey(node);
      throw new Error("a fault");
    });
  expect(faulty).toThrow("a fault");
  expect(caching.takeOutput()).toBe("");
});

test("after an event-loop stall, the cluster state is updated before the next request is served", () => {
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  const client = new Peer(node);
  client.must("PING");
  const reportSpy = spyOn(node.cluster!, "reportReplication");
  client.must("PING");
  expect(reportSpy).toHaveBeenCalledTimes(0);
  node.memory.nowMs -= 5000;
  client.must("PING");
  expect(reportSpy).toHaveBeenCalledTimes(1);
});

test("a write is logged before its reply, even if a push does not fit into the reply arena", () => {
  const node = bareNode(scope);
  node.backlog.open("test");
  const monitor = new Peer(node);
  monitor.must("MONITOR");
  const offsetsAtSend: number[] = [];
  spyOn(monitor, "send").mockImplementation(() => void offsetsAtSend.push(node.backlog.end));
  spyOn(node.layers.base.replies, "reserve").mockImplementation(() => {
    throw OUT_OF_MEMORY;
  });
  monitor.must("SET", "key", "value");
  expect(node.backlog.end).toBeGreaterThan(0);
  expect(offsetsAtSend).toEqual([node.backlog.end, node.backlog.end]); // the reply and the push
});
