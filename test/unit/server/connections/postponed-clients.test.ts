// Tests paused and blocked clients: requests received in the meantime run afterwards, exactly once, in order
// and unchanged.
import { expect, test } from "bun:test";
import { BufferedChunks } from "../../../../src/server/connections/buffered-chunks.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();

/** Waits two event-loop iterations, so that resumed clients can run their requests. */
const waitForResume = (): Promise<void> =>
  new Promise((resolve) => setImmediate(() => setImmediate(resolve)));

test("fragmented RESP and inline requests run after the pause ends", async () => {
  const node = bareNode(scope);
  const [operator, peer] = [new Peer(node), new Peer(node)];
  expect(operator.ask("CLIENT", "PAUSE", 100_000)).toBe("+OK\r\n");
  const sent = Buffer.concat([
    encodeRequest(["SET", "a", "one\r\ntwo"]),
    Buffer.from('SET b "x\\x41\\\\y"\r\n'),
    encodeRequest(["APPEND", "a", "!"]),
    Buffer.from("GET a\r\nGET b\r\n"),
    encodeRequest(["INCR", "n"]),
  ]);
  for (let at = 0; at < sent.length; at += 7) expect(peer.chunk(sent.subarray(at, at + 7))).toBe("");
  expect(operator.chunk("CLIENT UNPAUSE\r\n")).toBe(""); // CLIENT UNPAUSE is paused too: only the timeout ends a pause of all commands.
  node.layers.writes.pauses.end("operator");
  await waitForResume();
  expect(peer.takeOutput()).toBe("+OK\r\n+OK\r\n:9\r\n$9\r\none\r\ntwo!\r\n$4\r\nxA\\y\r\n:1\r\n");
});

test("CLIENT PAUSE WRITE postpones a write and the requests behind it, but not the reads of other clients", async () => {
  const node = bareNode(scope);
  const [operator, writer, reader] = [new Peer(node), new Peer(node), new Peer(node)];
  operator.must("SET", "n", 1);
  operator.must("CLIENT", "PAUSE", 100_000, "WRITE");
  const batch = Buffer.concat([
    encodeRequest(["GET", "n"]),
    encodeRequest(["INCR", "n"]),
    encodeRequest(["GET", "n"]),
  ]);
  expect(writer.chunk(batch)).toBe("$1\r\n1\r\n");
  expect(reader.ask("GET", "n")).toBe("$1\r\n1\r\n");
  expect(operator.ask("CLIENT", "UNPAUSE")).toBe("+OK\r\n");
  await waitForResume();
  expect(writer.takeOutput()).toBe(":2\r\n$1\r\n2\r\n");
});

test("a pause with a timeout of many years does not end early", async () => {
  const node = bareNode(scope);
  const [operator, writer] = [new Peer(node), new Peer(node)];
  expect(operator.ask("CLIENT", "PAUSE", 2 ** 40, "WRITE")).toBe("+OK\r\n");
  await new Promise((resolve) => setTimeout(resolve, 20));
  expect(writer.ask("SET", "a", "b")).toBe("");
  operator.must("CLIENT", "UNPAUSE");
  await waitForResume();
  expect(writer.takeOutput()).toBe("+OK\r\n");
});

test("the requests of a paused client are dropped when it disconnects or is killed", async () => {
  const node = bareNode(scope);
  const [operator, leaver, killed] = [new Peer(node), new Peer(node), new Peer(node)];
  operator.must("CLIENT", "PAUSE", 100_000, "WRITE");
  for (const peer of [leaver, killed]) peer.must("SET", "a", peer.remotePort);
  leaver.close();
  expect(operator.ask("CLIENT", "KILL", "ADDR", `127.0.0.1:${killed.remotePort}`)).toBe(":1\r\n");
  expect(killed.isClosed).toBe(true);
  operator.must("CLIENT", "UNPAUSE");
  await waitForResume();
  expect(operator.ask("GET", "a")).toBe("$-1\r\n");
});

test("killing another client in the middle of a pipeline leaves the pipeline intact", () => {
  const node = bareNode(scope);
  const [killer, victim] = [new Peer(node), new Peer(node)];
  victim.mustChunk("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$10\r\nhalf");
  const batch = [
    ["SET", "a", "1"],
    ["CLIENT", "KILL", "ID", Number(clientIdOf(node, victim))],
    ["SET", "b", "2"],
    ["MGET", "a", "b"],
  ] as const;
  expect(killer.chunk(Buffer.concat(batch.map(encodeRequest)))).toBe(
    "+OK\r\n:1\r\n+OK\r\n*2\r\n$1\r\n1\r\n$1\r\n2\r\n",
  );
  expect(victim.chunk("value!\r\n")).toBe("");
});

function clientIdOf(node: ReturnType<typeof bareNode>, { remotePort }: Peer): number {
  for (const client of node.clients.all()) if (client.address.endsWith(`:${remotePort}`)) return client.id;
  throw new Error("no such client");
}

test("WAIT stays blocked when a pause ends", async () => {
  const node = bareNode(scope);
  const [operator, waiter] = [new Peer(node), new Peer(node)];
  expect(waiter.ask("WAIT", 1, 0)).toBe("");
  operator.must("CLIENT", "PAUSE", 100_000, "WRITE");
  operator.must("CLIENT", "UNPAUSE");
  await waitForResume();
  expect(waiter.ask("PING")).toBe("");
  const client = node.clients.get(clientIdOf(node, waiter));
  if (client === undefined) throw new Error("the client blocked in WAIT has disconnected");
  expect(node.layers.pubsub.blockedClients.unblock(client, "timeout")).toBe(true);
  await waitForResume();
  expect(waiter.takeOutput()).toBe(":0\r\n+PONG\r\n");
});

test("postponed requests count towards client-query-buffer-limit", () => {
  const node = bareNode(scope, { "client-query-buffer-limit": "2mb" });
  const [operator, flooder] = [new Peer(node), new Peer(node)];
  operator.must("CLIENT", "PAUSE", 100_000, "WRITE");
  const set = encodeRequest(["SET", "a", "x".repeat(400_000)]);
  for (let i = 0; i < 5; i++) flooder.mustChunk(set);
  expect(flooder.isClosed).toBe(false);
  flooder.mustChunk(set);
  expect(flooder.isClosed).toBe(true);
});

test("a MONITOR client receives the reply to its request before the monitor line for it", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  const [first, second, third] = peer.chunk("MONITOR\r\nPING\r\n").split("\r\n");
  expect([first, second]).toEqual(["+OK", "+PONG"]);
  expect(third).toEndWith('"PING"');
});

test("a pipeline of blocking commands does not dispatch all remaining input again after each unblock", async () => {
  const node = bareNode(scope);
  const [producer, consumer] = [new Peer(node), new Peer(node)];
  let receiveCount = 0;
  const { dispatcher } = node.layers.execution;
  const receive = dispatcher.receive.bind(dispatcher);
  dispatcher.receive = (client, chunk) => {
    receiveCount++;
    receive(client, chunk);
  };
  const count = 200;
  for (let i = 0; i < count; i++) consumer.mustChunk(`BLPOP k 0\r\nECHO ${i}\r\n`);
  let received = "";
  for (let i = 0; i < count; i++) {
    producer.must("RPUSH", "k", i);
    await waitForResume();
    received += consumer.takeOutput();
  }
  const expected = Array.from({ length: count }, (_, i) => {
    const bulk = `$${String(i).length}\r\n${i}\r\n`;
    return `*2\r\n$1\r\nk\r\n${bulk}${bulk}`;
  });
  expect(received).toBe(expected.join(""));
  expect(receiveCount).toBeLessThan(count * 5);
});

test("BufferedChunks does not grow when chunks are added and taken alternately", () => {
  const chunks = new BufferedChunks();
  const chunk = new Uint8Array(1);
  chunks.add(chunk);
  for (let i = 0; i < 10_000; i++) {
    chunks.add(chunk);
    chunks.take();
  }
  expect(chunks.arrayLength).toBeLessThan(200);
  expect(chunks.byteCount).toBe(1);
});
