// Tests transaction internals: the memory used by queued commands, and how transactions are propagated and
// replicated.
import { expect, test } from "bun:test";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { startFakeMaster } from "../../../support/replication/fakemaster.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const ID = "5".repeat(40);
const EMPTY_RDB = Buffer.concat([Buffer.from("REDIS0010\xff", "latin1"), Buffer.alloc(8)]);
const all = (...requests: string[][]): Buffer => Buffer.concat(requests.map(encodeRequest));

test("queued commands use about their wire size in memory, which is freed by EXEC or a disconnect", () => {
  const node = bareNode(scope);
  const peer = new Peer(node);
  peer.must("SET", "k", "0");
  const before = node.memory.usedBytes;
  const batch = all(...Array.from({ length: 1000 }, () => ["INCR", "k"]));
  peer.must("MULTI");
  for (let i = 0; i < 100; i++) expect(peer.chunk(batch)).toBe("+QUEUED\r\n".repeat(1000));
  const [client] = node.clients.all();
  expect(client?.queuedCount).toBe(100_000);
  expect(client?.queuedBytes).toBeWithin(batch.length * 100, batch.length * 100 * 1.05);
  expect(node.memory.usedBytes - before).toBeLessThan(batch.length * 100 * 1.1);
  expect(peer.ask("EXEC")).toStartWith("*100000\r\n:1\r\n:2\r\n");
  expect(node.memory.usedBytes - before).toBeLessThan(600_000); // The engine's reply buffer keeps its capacity.
  peer.must("MULTI");
  peer.mustChunk(batch);
  peer.close();
  expect(node.memory.usedBytes - before).toBeLessThan(600_000); // The engine's reply buffer keeps its capacity.
});

test("queued commands count towards client-query-buffer-limit", () => {
  const node = bareNode(scope, { "client-query-buffer-limit": "2mb" });
  const peer = new Peer(node);
  const set = all(["SET", "k", "x".repeat(100_000)]);
  peer.must("MULTI");
  for (let i = 0; i < 20; i++) peer.mustChunk(set);
  expect(peer.isClosed).toBe(false);
  peer.mustChunk(set);
  expect(peer.isClosed).toBe(true);
});

test("a transaction's writes are propagated between MULTI and EXEC, and nothing is propagated if it wrote nothing", () => {
  const node = bareNode(scope);
  node.backlog.window = 1 << 20;
  const reader = node.backlog.open("test")!;
  const logged = (): string => {
    const bytes = Buffer.from(node.backlog.peek(reader)).toString("latin1");
    node.backlog.advance(reader, bytes.length);
    return bytes;
  };
  const peer = new Peer(node);
  peer.mustChunk(all(["MULTI"], ["GET", "a"], ["SET", "a", "1"], ["GETDEL", "a"], ["INCR", "b"], ["EXEC"]));
  expect(logged()).toBe(
    all(["SELECT", "0"], ["MULTI"], ["SET", "a", "1"], ["DEL", "a"], ["INCR", "b"], ["EXEC"]).toString(),
  );
  peer.mustChunk(all(["MULTI"], ["GET", "a"], ["SET", "a", "1", "XX"], ["EXEC"], ["MULTI"], ["INCR", "b"]));
  expect(logged()).toBe("");
  peer.mustChunk(all(["DISCARD"], ["INCR", "b"]));
  expect(logged()).toBe(all(["INCR", "b"]).toString());
});

test("a blocked client's pop is propagated after the transaction that unblocked it", () => {
  const node = bareNode(scope);
  node.backlog.window = 1 << 20;
  const reader = node.backlog.open("test")!;
  const [waiter, peer] = [new Peer(node), new Peer(node)];
  expect(waiter.ask("BLPOP", "l", "0")).toBe("");
  peer.mustChunk(all(["MULTI"], ["RPUSH", "l", "1", "2"], ["SET", "a", "1"], ["EXEC"]));
  expect(waiter.takeOutput()).toBe("*2\r\n$1\r\nl\r\n$1\r\n1\r\n");
  expect(Buffer.from(node.backlog.peek(reader)).toString()).toBe(
    all(
      ["SELECT", "0"],
      ["MULTI"],
      ["RPUSH", "l", "1", "2"],
      ["SET", "a", "1"],
      ["EXEC"],
      ["LPOP", "l"],
    ).toString(),
  );
});

test("a transaction inherits nothing from the previous one, while others are open", () => {
  const node = bareNode(scope);
  const [first, second] = [new Peer(node), new Peer(node)];
  const aborted = all(["MULTI"], ["SET", "a", "discarded"], ["NOSUCHCOMMAND"], ["EXEC"]);
  expect(first.chunk(aborted)).toContain("-EXECABORT");
  second.mustChunk(all(["MULTI"], ["INCR", "b"]));
  first.mustChunk(all(["MULTI"], ["INCR", "a"], ["INCR", "a"]));
  expect(second.ask("EXEC")).toBe("*1\r\n:1\r\n");
  expect(second.chunk(all(["MULTI"], ["EXEC"]))).toBe("+OK\r\n*0\r\n");
  expect(first.ask("EXEC")).toBe("*2\r\n:1\r\n:2\r\n");
});

test("a replica whose link breaks inside a transaction resumes from the MULTI", async () => {
  const transaction = all(["MULTI"], ["SET", "a", "1"], ["SET", "b", "1"], ["EXEC"]);
  const half = transaction.subarray(0, -20);
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) {
      socket.write(
        Buffer.concat([
          Buffer.from(`+FULLRESYNC ${ID} 100\r\n$${EMPTY_RDB.length}\r\n`),
          EMPTY_RDB,
          all(["PING"]),
          half,
        ]),
      );
      setTimeout(() => socket.destroy(), 100);
    } else socket.write(Buffer.concat([Buffer.from("+CONTINUE\r\n"), transaction]));
  });
  const node = bareNode(scope);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  node.replication.start();
  await eventually(() => master.psyncRequests.length === 2, "the replica reconnects");
  expect(master.psyncRequests[1]).toBe(`PSYNC ${ID} ${101 + all(["PING"]).length}`);
  const end = 100 + all(["PING"]).length + transaction.length;
  await eventually(() => node.replication.offset === end, "the whole transaction is applied");
  expect(new Peer(node).ask("MGET", "a", "b")).toBe("*2\r\n$1\r\n1\r\n$1\r\n1\r\n");
});
