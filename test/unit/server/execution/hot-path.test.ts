// Tests the request loop when a connection closes or memory runs out in the middle of a pipeline. Executed
// commands must be propagated intact, and a command whose reply does not fit must get an error.
import { describe, expect, test } from "bun:test";
import { STATE_MEMORY_LIMIT } from "../../../../assembly/abi.ts";
import { nowMs } from "../../../../src/io/clock.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { bareNode, logOf, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

/** Allocates all memory that the engine has or may get, including the reserve. */
function fill({ memory }: Node): void {
  memory.setF64(STATE_MEMORY_LIMIT, memory.bytes.length);
  for (const size of [30_000, 1000, 1]) while (memory.wasm.alloc(size) !== 0);
}

describe("when a connection is closed in the middle of its pipeline", () => {
  const set = encodeRequest(["SET", "key", "value"]);

  test("by the output buffer limit, the earlier writes are propagated intact", () => {
    const node = bareNode(scope, { "client-output-buffer-limit": "normal 1mb 0 0" });
    const peer = new Peer(node);
    peer.must("SET", "big", "x".repeat(300_000));
    const logged = logOf(node);
    peer.reads = false;
    const gets = Array.from({ length: 10 }, () => encodeRequest(["GET", "big"]));
    const batch = Buffer.concat([set, set, ...gets]);
    peer.mustChunk(batch.subarray(0, 10)); // An incomplete request gives the client its own query buffer.
    peer.mustChunk(batch.subarray(10));
    expect(peer.isClosed).toBe(true);
    expect(logged()).toBe(`${encodeRequest(["SELECT", 0])}${set}${set}`);
  });

  test("by an HTTP request, the earlier writes are propagated intact", () => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    const logged = logOf(node);
    const batch = Buffer.concat([set, set, Buffer.from("POST / HTTP/1.1\r\n"), set]);
    peer.mustChunk(batch.subarray(0, 10));
    peer.mustChunk(batch.subarray(10));
    expect(peer.isClosed).toBe(true);
    expect(logged()).toBe(`${encodeRequest(["SELECT", 0])}${set}${set}`);
  });
});

describe("at the engine's memory limit", () => {
  test.each([
    ["PING", ["PING"], "+PONG\r\n"],
    ["a handler's reply", ["ECHO", "y".repeat(90)], `$90\r\n${"y".repeat(90)}\r\n`],
    ["a missing key", ["GET", "none"], "$-1\r\n"],
    ["a value", ["GET", "small"], `$1000\r\n${"x".repeat(1000)}\r\n`],
    ["a wrong arity", ["GET"], "-ERR wrong number of arguments for 'get' command\r\n"],
    ["an unknown command", ["NOSUCH"], "-ERR unknown command 'NOSUCH'\r\n"],
  ])("every request of a pipeline gets its reply: %s", (_, request, reply) => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    peer.must("SET", "small", "x".repeat(1000));
    fill(node);
    const count = 5000;
    const batch = Buffer.concat(Array.from({ length: count }, () => encodeRequest(request)));
    let received = "";
    for (let at = 0; at < batch.length; at += 400_000)
      received += peer.chunk(batch.subarray(at, at + 400_000));
    expect(received).toBe(reply.repeat(count));
  });

  test("a reply that does not fit gets an OOM error, and later requests are served", () => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    peer.must("SET", "big", "x".repeat(1_000_000));
    fill(node);
    expect(peer.ask("GETRANGE", "big", "0", "-1")).toStartWith("-OOM");
    expect(peer.ask("GET", "big")).toStartWith("$1000000\r\nxxx"); // sent in place
    expect(peer.ask("CONFIG", "GET", "z".repeat(100))).toBe("*0\r\n");
    expect(peer.ask("DEL", "big")).toBe(":1\r\n");
    expect(peer.ask("ECHO", "y".repeat(200_000))).toStartWith("$200000\r\nyyy");
  });

  test("EXEC runs nothing if the arguments of a queued request cannot be decoded again", () => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    peer.must("SET", "key", 1);
    peer.must("MULTI");
    peer.must("DEL", "key");
    peer.mustChunk(encodeRequest(["DEL", ...Array<string>(70_000).fill("a")]));
    fill(node);
    expect(peer.ask("EXEC")).toStartWith("-OOM");
    expect(peer.ask("EXISTS", "key")).toBe(":1\r\n");
  });

  test("the longest reply of INCRBYFLOAT fits after the write", () => {
    const node = bareNode(scope);
    const peer = new Peer(node);
    peer.must("INCRBYFLOAT", "key", "2e4900");
    fill(node);
    const requests = [
      ["ECHO", "x".repeat(61_000)],
      ["INCRBYFLOAT", "key", "1e4900"],
    ];
    expect(peer.chunk(Buffer.concat(requests.map(encodeRequest))).slice(61_000)).toContain("$4901\r\n");
  });

  const longKey = "k".repeat(6000);

  test.each(["INCR", "GET", "PERSIST"])(
    "%s propagates the expiry of a key with a long name",
    async (name) => {
      const node = bareNode(scope);
      const peer = new Peer(node);
      expect(peer.ask("SET", longKey, 1, "PX", 1)).toBe("+OK\r\n");
      const expiredAtMs = node.memory.nowMs + 2;
      await eventually(() => nowMs() > expiredAtMs, "the key has expired");
      const logged = logOf(node);
      fill(node);
      peer.must(name, longKey);
      expect(logged()).toContain(`${encodeRequest(["DEL", longKey])}`);
    },
  );

  test("subscribers get the events of a command in order, although the event buffer cannot grow", () => {
    const node = bareNode(scope, { "notify-keyspace-events": "Eg", "cluster-enabled": "no" });
    const [peer, subscriber] = [new Peer(node), new Peer(node)];
    const keys = ["key-a", `key-${longKey}`, "key-b"];
    for (const key of keys) peer.must("SET", key, 1);
    subscriber.must("SUBSCRIBE", "__keyevent@0__:del");
    fill(node);
    expect(peer.ask("DEL", ...keys)).toBe(":3\r\n");
    expect([...subscriber.ask("PING").match(/key-\w+/g)!]).toEqual(keys);
  });
});
