// Tests the work of serving blocked clients.
import { expect, spyOn, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

test("a flush does not check all keys of a blocked client once per key", () => {
  const node = bareNode(scope);
  const [blocked, writer] = [new Peer(node), new Peer(node)];
  const keys = Array.from({ length: 300 }, (_, n) => `k${n}`);
  expect(blocked.chunk(encodeRequest(["BLPOP", ...keys, 0]))).toBe("");
  const checks = spyOn(node.layers.pubsub.blocking.keysInFlight, "has");
  writer.must("FLUSHALL");
  writer.must("RPUSH", "k7", "a");
  expect(blocked.takeOutput()).toBe("*2\r\n$2\r\nk7\r\n$1\r\na\r\n");
  expect(checks).toHaveBeenCalledTimes(keys.length);
});
