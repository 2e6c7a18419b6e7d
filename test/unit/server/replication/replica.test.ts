// Tests what happens to a replica's data, files and election offset when its master misbehaves. The election
// offset is the replication offset that the replica reports in a failover election.
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { expect, test } from "bun:test";
import { STATE_MEMORY_LIMIT } from "../../../../assembly/abi.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { eventually } from "../../../support/eventually.ts";
import { startFakeMaster } from "../../../support/replication/fakemaster.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const ID = "5".repeat(40);
const copy = (entries: string): Buffer =>
  Buffer.concat([Buffer.from(`REDIS0010\xfe\0${entries}\xff`, "latin1"), Buffer.alloc(8)]);
const GOOD = copy("\0\x03old\x01o");
/** RDB data with one 2 MiB value. */
const LARGE = copy(`\0\x03old\x80\0\x20\0\0${"o".repeat(2 << 20)}`);
const fullResyncReply = (rdb: Buffer): Buffer =>
  Buffer.concat([Buffer.from(`+FULLRESYNC ${ID} 100\r\n$${rdb.length}\r\n`), rdb]);

const isOnline = (node: Node): boolean => node.replication.replica.machine.isOnline;

test.each([
  ["small", GOOD],
  ["large", LARGE],
])("an interrupted %s full sync leaves the election offset at 0", async (_size, whole) => {
  const turns: (() => void)[] = [];
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) socket.write(fullResyncReply(whole).subarray(0, -10)); // The connection stays open, so the transfer never ends.
    turns.push(() => socket.destroy());
  });
  const node = bareNode(scope);
  const remainingBytes = (): number =>
    whole.length - (node.replication.replica.machine.transferProgress?.received ?? 0);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  await eventually(() => remainingBytes() === 10, "all but the last 10 bytes have arrived");
  // A small RDB payload is loaded in one step when it is complete, so the node is not loading yet.
  expect(node.layers.base.conditions.isLoadingSync.value).toBe(whole === LARGE);
  expect(node.replication.replica.masterSeenAtMs).toBe(0);
  expect(node.replication.replica.electionOffset).toBe(0);
  turns[0]?.();
  await eventually(() => !node.layers.base.conditions.isLoadingSync.value, "the full sync is aborted");
  expect(node.replication.replica.masterSeenAtMs).toBe(0);
  expect(node.replication.replica.electionOffset).toBe(0);
});

test("a replica with data stores no key of a full sync before the transfer is complete", async () => {
  const rdb = copy("\0\x03own\x01n\0\x03new\x01n\0\x04last\x14twenty bytes of data");
  const master = await startFakeMaster(
    scope,
    (socket) => void socket.write(fullResyncReply(rdb).subarray(0, -20)),
  );
  const node = bareNode(scope, { "replica-serve-stale-data": "yes" });
  const peer = new Peer(node);
  peer.must("SET", "own", "x");
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  const received = (): number | undefined => node.replication.replica.machine.transferProgress?.received;
  await eventually(() => received() === rdb.length - 20, "the first two keys have arrived");
  expect(peer.ask("MGET", "own", "new")).toBe("*2\r\n$1\r\nx\r\n$-1\r\n");
});

test("the election offset is reset when the replica switches to a master with a different history", async () => {
  const first = await startFakeMaster(scope, (socket) => void socket.write(fullResyncReply(GOOD)));
  const second = await startFakeMaster(scope, () => {});
  const node = bareNode(scope, { "cluster-enabled": "yes" });
  const follow = { type: "replicateFrom", node: ID, ip: "127.0.0.1", sharesHistory: false } as const;
  node.cluster!.bus.perform([{ ...follow, port: first.port }]);
  await eventually(() => isOnline(node), "the full sync completes");
  expect(node.replication.replica.electionOffset).toBe(100);
  node.cluster!.bus.perform([{ ...follow, port: first.port }]);
  expect(node.replication.replica.electionOffset).toBe(100); // Unchanged: the master is the same.
  node.cluster!.bus.perform([{ ...follow, port: second.port }]);
  expect(node.replication.replica.masterSeenAtMs).toBe(0);
  expect(node.replication.replica.electionOffset).toBe(0);
  await eventually(() => second.psyncRequests.length > 0, "the second master receives PSYNC");
  expect(second.psyncRequests).toEqual(["PSYNC ? -1"]);
});

test("a full sync aborted during loading does not overwrite the previous RDB file", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(fullResyncReply(LARGE)));
  const node = bareNode(scope, { save: "3600 1" });
  const peer = new Peer(node);
  peer.must("SET", "own", "x");
  expect(peer.ask("SAVE")).toBe("+OK\r\n");
  const before = readFileSync(node.persistence.path);
  const { replication } = node;
  replication.transitions.becomeReplica("127.0.0.1", master.port);
  await new Promise<void>((resolve) => {
    const poll = (): unknown =>
      node.layers.base.conditions.isLoadingSync.value ? resolve() : setImmediate(poll);
    poll();
  });
  replication.transitions.becomeReplica("127.0.0.1", 1);
  expect(node.keys.databases.total()).toBe(0);
  node.layers.writes.cron.run();
  await eventually(() => !node.persistence.isSaving);
  expect(readFileSync(node.persistence.path).equals(before)).toBe(true);
});

test("a promoted replica keeps its replication ID and backlog for partial resyncs", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(fullResyncReply(GOOD)));
  const node = bareNode(scope);
  const { replication } = node;
  replication.transitions.becomeReplica("127.0.0.1", master.port);
  await eventually(() => isOnline(node), "the full sync completes");
  replication.transitions.becomeMaster();
  replication.master.tick();
  const info = new Peer(node).ask("INFO", "replication");
  expect(info).toContain(`\r\nmaster_replid2:${ID}\r\n`);
  expect(info).toContain("\r\nrepl_backlog_active:1\r\n");
});

test("a replica that stops closes its link to the master", async () => {
  const link = Promise.withResolvers<Socket>();
  const master = await startFakeMaster(scope, link.resolve);
  const node = bareNode(scope);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  const socket = await link.promise;
  const closed = new Promise((resolve) => socket.on("close", resolve));
  node.stop();
  expect(node.replication.replica.machine.state).toBe("none");
  await closed;
});

test("PSYNC, SYNC and MONITOR in the master's stream register no replica or monitor", async () => {
  const master = await startFakeMaster(scope, (socket, turn) => {
    if (turn === 0) {
      const requests = [["PSYNC", "?", "-1"], ["SYNC"], ["MONITOR"], ["REPLCONF", "listening-port", "1"]];
      socket.write(Buffer.concat([fullResyncReply(GOOD), ...requests.map(encodeRequest)]));
      setTimeout(() => socket.destroy(), 100);
    } else socket.write(fullResyncReply(GOOD));
  });
  const node = bareNode(scope);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  node.replication.start();
  await eventually(() => master.psyncRequests.length === 2 && isOnline(node), "the replica reconnects");
  expect(node.replication.master.replicas).toEqual([]);
  expect(node.clients.monitors.size).toBe(0);
});

test("a replica closes the link and resets its election offset if a write does not fit in memory", async () => {
  const full: { socket(bytes: Uint8Array): void } = { socket: () => {} };
  const master = await startFakeMaster(scope, (socket) => {
    socket.write(fullResyncReply(GOOD));
    full.socket = (bytes) => socket.write(bytes);
  });
  const node = bareNode(scope);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  await eventually(() => isOnline(node), "the full sync completes");
  expect(new Peer(node).ask("GET", "old")).toBe("$1\r\no\r\n");
  const seen = node.replication.replica.masterSeenAtMs;
  expect(seen).toBeGreaterThan(0);
  node.memory.setF64(STATE_MEMORY_LIMIT, node.memory.bytes.length);
  full.socket(encodeRequest(["SET", "new", Buffer.alloc(40_000_000)]));
  await eventually(() => !isOnline(node), "the link is closed");
  expect(node.replication.replica.electionOffset).toBe(0);
});

/** Builds RDB data with one AUX field and one key. */
const rdbWithAuxField = (name: string, value: string): Buffer => {
  const text = (part: string): string => String.fromCharCode(part.length) + part;
  const head = `REDIS0010\xfa${text(name)}${text(value)}\xfe\0\0\x03old\x01o\xff`;
  return Buffer.concat([Buffer.from(head, "latin1"), Buffer.alloc(8)]);
};

test.each(["1e9", "-1", "16", "x", "1.5"])(
  "a full sync with the invalid repl-stream-db %s is rejected",
  async (database) => {
    const turns: number[] = [];
    const master = await startFakeMaster(scope, (socket, turn) => {
      turns.push(turn);
      socket.write(
        fullResyncReply(
          turn === 0 ? rdbWithAuxField("repl-stream-db", database) : rdbWithAuxField("repl-stream-db", "3"),
        ),
      );
      socket.write(encodeRequest(["SET", "new", "n"]));
    });
    const node = bareNode(scope);
    node.replication.transitions.becomeReplica("127.0.0.1", master.port);
    node.replication.start();
    const peer = new Peer(node);
    peer.must("SELECT", 3);
    await eventually(() => peer.ask("GET", "new") === "$1\r\nn\r\n", "the stream is applied to database 3");
    expect(turns).toEqual([0, 1]);
  },
);

test.each([
  ["an out-of-range SELECT", ["SELECT", "99"]],
  ["SHUTDOWN", ["SHUTDOWN", "NOW"]],
  ["REPLICAOF", ["REPLICAOF", "NO", "ONE"]],
  ["RESET", ["RESET"]],
  ["CLIENT REPLY", ["CLIENT", "REPLY", "ON"]],
  ["a read command", ["GET", "old"]],
  ["an unknown command", ["NONE"]],
  ["a write that finds another type", ["LPUSH", "old", "x"]],
  ["a write with an unknown option", ["SET", "k", "v", "NONE"]],
])("%s in the replication stream closes the link and causes a full sync", async (_what, request) => {
  let kept: string | undefined;
  const master = await startFakeMaster(scope, (socket, turn) => {
    socket.write(fullResyncReply(GOOD));
    if (turn === 0) {
      socket.write(Buffer.concat([request, ["SET", "wrong", "w"]].map(encodeRequest)));
      socket.on("close", () => (kept = new Peer(node).ask("GET", "wrong")));
    } else socket.write(encodeRequest(["SET", "new", "n"]));
  });
  const node = bareNode(scope, { "replica-serve-stale-data": "yes" });
  node.onShutdown = () => {
    throw new Error("the master shut down the replica");
  };
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  node.replication.start();
  const peer = new Peer(node);
  await eventually(
    () => peer.ask("GET", "new") === "$1\r\nn\r\n",
    "the stream of the second connection is applied",
  );
  expect(master.psyncRequests.slice(1)).toEqual(["PSYNC ? -1"]);
  expect(kept).toBe("$-1\r\n"); // Nothing after the invalid command was executed.
});

test("a transaction received in 50 000 chunks advances the offset only at EXEC", async () => {
  const master = await startFakeMaster(scope, (socket) => void socket.write(fullResyncReply(GOOD)));
  const node = bareNode(scope);
  node.replication.transitions.becomeReplica("127.0.0.1", master.port);
  await eventually(() => isOnline(node), "the full sync completes");
  const { replica } = node.replication;
  const before = node.replication.offset;
  replica.feed({ type: "received", bytes: encodeRequest(["MULTI"]) });
  const set = encodeRequest(["SET", "a", "b"]);
  for (let i = 0; i < 50_000; i++) replica.feed({ type: "received", bytes: set });
  expect(node.replication.offset).toBe(before);
  replica.feed({ type: "received", bytes: encodeRequest(["EXEC"]) });
  expect(node.replication.offset).toBe(before + 50_000 * set.length + 15 + 14);
});
