// Tests a replica whose master misbehaves: the replica's data, its election offset and its files.
import { readFileSync } from "node:fs";
import { expect, test } from "bun:test";
import { STATE_MEMORY_LIMIT } from "../../../../assembly/abi.ts";
import type { Node } from "../../../../src/server/node/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { startFakeMaster } from "../../../support/fakemaster.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const ID = "5".repeat(40);
const copy = (entries: string): Buffer =>
  Buffer.concat([Buffer.from(`REDIS0010\xfe\0${entries}\xff`, "latin1"), Buffer.alloc(8)]);
const GOOD = copy("\0\x03old\x01o");
/** RDB data with one 2 MiB value. */
const LARGE = copy(`\0\x03old\x80\0\x20\0\0${"o".repeat(2 << 20)}`);
const headed = (rdb: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`+FULLRESYNC ${ID} 100\r\n$${rdb.length}\r\n`), rdb]);

const isOnline = (node: Node): boolean => node.replication.replica.machine.isOnline;

test.each([
  ["small", GOOD],
  ["large", LARGE],
])("nothing of a %s copy that broke off counts in an election", async (_size, whole) => {
  const turns: (() => void)[] = [];
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) socket.write(headed(whole).subarray(0, -10)); // The connection stays open, so the transfer never ends.
    turns.push(() => socket.destroy());
  });
  const node = bareNode(scope);
  const stillToCome = (): number =>
    whole.length - (node.replication.replica.machine.transferProgress?.received ?? 0);
  node.replication.replicateFrom("127.0.0.1", master.port);
  await eventually(() => stillToCome() === 10, 5000, "the copy has come but for its end");
  // A small RDB payload is loaded in one step when it is complete, so the node is not loading yet.
  expect(node.replication.isLoading).toBe(whole === LARGE);
  expect(node.replication.masterSeenAtMs).toBe(0);
  expect(node.replication.electionOffset).toBe(0);
  turns[0]?.();
  await eventually(() => !node.replication.isLoading, 5000, "the copy is given up");
  expect(node.replication.masterSeenAtMs).toBe(0);
  expect(node.replication.electionOffset).toBe(0);
});

test("a copy of one master's data counts for nothing in an election for another", async () => {
  const first = await startFakeMaster(scope, (socket) => void socket.write(headed(GOOD)));
  const second = await startFakeMaster(scope, () => {});
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  const follow = { type: "replicateFrom", node: ID, ip: "127.0.0.1", sharesHistory: false } as const;
  node.cluster!.bus.perform([{ ...follow, port: first.port }]);
  await eventually(() => isOnline(node), 5000, "the copy is in place");
  expect(node.replication.electionOffset).toBe(100);
  node.cluster!.bus.perform([{ ...follow, port: first.port }]);
  expect(node.replication.electionOffset).toBe(100); // Unchanged: the master is the same.
  node.cluster!.bus.perform([{ ...follow, port: second.port }]);
  expect(node.replication.masterSeenAtMs).toBe(0);
  expect(node.replication.electionOffset).toBe(0);
  await eventually(() => second.psyncRequests.length > 0, 5000, "the other is asked for its data");
  expect(second.psyncRequests).toEqual(["PSYNC ? -1"]);
});

test("a copy given up while it is loaded leaves the file of the data it was to replace", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(headed(LARGE)));
  const node = bareNode(scope, { save: "3600 1" });
  const peer = new Peer(node);
  peer.ask("SET", "own", "x");
  expect(peer.ask("SAVE")).toBe("+OK\r\n");
  const before = readFileSync(node.persistence.path);
  const { replication } = node;
  replication.replicateFrom("127.0.0.1", master.port);
  await new Promise<void>((resolve) => {
    const look = (): unknown => (replication.isLoading ? resolve() : setImmediate(look));
    look();
  });
  replication.replicateFrom("127.0.0.1", 1);
  expect(node.keys.total()).toBe(0);
  node.cron.run();
  await eventually(() => !node.persistence.isSaving, 5000);
  expect(readFileSync(node.persistence.path).equals(before)).toBe(true);
});

test("a replica that becomes a master keeps its history for replicas that are still to come", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(headed(GOOD)));
  const node = bareNode(scope);
  const { replication } = node;
  replication.replicateFrom("127.0.0.1", master.port);
  await eventually(() => isOnline(node), 5000, "the copy is in place");
  replication.promote();
  replication.master.tick(true);
  const info = new Peer(node).ask("INFO", "replication");
  expect(info).toContain(`\r\nmaster_replid2:${ID}\r\n`);
  expect(info).toContain("\r\nrepl_backlog_active:1\r\n");
});

test("a master that asks its replica for data leaves nothing behind", async () => {
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) {
      const requests = [["PSYNC", "?", "-1"], ["SYNC"], ["MONITOR"], ["REPLCONF", "listening-port", "1"]];
      socket.write(Buffer.concat([headed(GOOD), ...requests.map(encodeRequest)]));
      setTimeout(() => socket.destroy(), 100);
    } else socket.write(headed(GOOD));
  });
  const node = bareNode(scope);
  node.replication.replicateFrom("127.0.0.1", master.port);
  node.replication.start();
  await eventually(() => master.psyncRequests.length === 2 && isOnline(node), 5000, "it came back");
  expect(node.replication.master.replicas).toEqual([]);
  expect(node.clients.monitorCount).toBe(0);
});

test("what memory has no room for breaks the link: data that differ must not be taken for the master's", async () => {
  const full: { socket(bytes: Uint8Array): void } = { socket: () => {} };
  const master = await startFakeMaster(scope, (socket) => {
    socket.write(headed(GOOD));
    full.socket = (bytes) => socket.write(bytes);
  });
  const node = bareNode(scope);
  node.replication.replicateFrom("127.0.0.1", master.port);
  await eventually(() => isOnline(node), 5000, "the copy is in place");
  expect(new Peer(node).ask("GET", "old")).toBe("$1\r\no\r\n");
  const seen = node.replication.masterSeenAtMs;
  expect(seen).toBeGreaterThan(0);
  node.memory.setF64(STATE_MEMORY_LIMIT, node.memory.bytes.length);
  full.socket(encodeRequest(["SET", "new", Buffer.alloc(40_000_000)]));
  await eventually(() => !isOnline(node), 5000, "the link is broken");
  expect(node.replication.electionOffset).toBe(0);
});

/** Builds RDB data with one AUX field and one key. */
const about = (name: string, value: string): Buffer => {
  const text = (part: string): string => String.fromCharCode(part.length) + part;
  const head = `REDIS0010\xfa${text(name)}${text(value)}\xfe\0\0\x03old\x01o\xff`;
  return Buffer.concat([Buffer.from(head, "latin1"), Buffer.alloc(8)]);
};

test.each(["1e9", "-1", "16", "x", "1.5"])(
  "a stream said to be in database %s is no stream",
  async (database) => {
    const turns: number[] = [];
    const master = await startFakeMaster(scope, (socket, turn) => {
      turns.push(turn);
      socket.write(headed(turn === 0 ? about("repl-stream-db", database) : about("repl-stream-db", "3")));
      socket.write(encodeRequest(["SET", "new", "n"]));
    });
    const node = bareNode(scope);
    node.replication.replicateFrom("127.0.0.1", master.port);
    node.replication.start();
    const peer = new Peer(node);
    peer.ask("SELECT", 3);
    await eventually(
      () => peer.ask("GET", "new") === "$1\r\nn\r\n",
      5000,
      "the stream goes on in database 3",
    );
    expect(turns).toEqual([0, 1]);
  },
);

test.each([
  ["a database that is not there", ["SELECT", "99"]],
  ["the end of the process", ["SHUTDOWN", "NOW"]],
  ["another master", ["REPLICAOF", "NO", "ONE"]],
  ["a new connection", ["RESET"]],
  ["replies", ["CLIENT", "REPLY", "ON"]],
  ["a read", ["GET", "old"]],
  ["what is no command", ["NONE"]],
])("a master's stream that asks for %s is left, and its data taken anew", async (_what, request) => {
  let kept: string | undefined;
  const master = await startFakeMaster(scope, (socket, turn) => {
    socket.write(headed(GOOD));
    if (turn === 0) {
      socket.write(Buffer.concat([request, ["SET", "wrong", "w"]].map(encodeRequest)));
      socket.on("close", () => (kept = new Peer(node).ask("GET", "wrong")));
    } else socket.write(encodeRequest(["SET", "new", "n"]));
  });
  const node = bareNode(scope);
  node.onShutdown = () => {
    throw new Error("the master ended the node");
  };
  node.replication.replicateFrom("127.0.0.1", master.port);
  node.replication.start();
  const peer = new Peer(node);
  await eventually(() => peer.ask("GET", "new") === "$1\r\nn\r\n", 5000, "the second stream is followed");
  expect(master.psyncRequests.slice(1)).toEqual(["PSYNC ? -1"]);
  expect(kept).toBe("$-1\r\n"); // Nothing after the invalid command was executed.
});

test("a transaction in fifty thousand pieces counts once its end is here", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(headed(GOOD)));
  const node = bareNode(scope);
  node.replication.replicateFrom("127.0.0.1", master.port);
  await eventually(() => isOnline(node), 5000, "the copy is in place");
  const { replica } = node.replication;
  const before = node.replication.offset;
  replica.feed({ type: "received", bytes: encodeRequest(["MULTI"]) });
  const set = encodeRequest(["SET", "a", "b"]);
  for (let i = 0; i < 50_000; i++) replica.feed({ type: "received", bytes: set });
  expect(node.replication.offset).toBe(before);
  replica.feed({ type: "received", bytes: encodeRequest(["EXEC"]) });
  expect(node.replication.offset).toBe(before + 50_000 * set.length + 15 + 14);
});
