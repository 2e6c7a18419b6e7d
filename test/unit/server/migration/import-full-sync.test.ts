// Tests full syncs from a node that is the target of atomic slot migrations. A snapshot started at any
// moment, plus the replication stream from that point on, must reproduce the node's data. The data includes
// the staging database, which contains imported keys until the import is committed. Slots are imported,
// committed, aborted, lost and reimported at random. Snapshots of the node's replica are checked in the same
// way.
import { expect, test } from "bun:test";
import {
  IMPORTING_DATABASE,
  EXPORTED_DATABASE,
  EXPIRED_ALIVE,
  STATE_KEEP_EXPIRED,
} from "../../../../assembly/abi.ts";
import { bitmapOf } from "../../../../src/base/slot-bitmap.ts";
import type { LogReader } from "../../../../src/log/shared-bytes.ts";
import { codecOf, KeyspaceSink } from "../../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../../src/rdb/reader.ts";
import { Snapshot } from "../../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../../src/rdb/writer.ts";
import type { ClientConnection } from "../../../../src/server/connections/client.ts";
import type { ImportSnapshotLoader } from "../../../../src/server/migration/atomic/import-staging.ts";
import type { Node } from "../../../../src/server/node.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { rdbOf, streamTo, type Words } from "../../../support/migration/slot-import.ts";
import { bareNode, Peer } from "../../../support/node.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { encodeRequest } from "../../../support/resp.ts";

const scope = fileScope();
const TAGS = ["a", "b", "c", "d", "e", "f"];
const KEYS = 40;
const STEPS = repetitions(500, 1200);
/** Length in bytes of a value that a snapshot writes in several steps. */
const LONG = 200_000;

/** Returns a random write command whose effect depends only on the existing data. */
function randomWrite(random: Random, tag: string): Words {
  const key = (kind: string): string => `{${tag}}${kind}${random.below(KEYS / 4)}`;
  const text = (): string => "x".repeat(random.chance(0.02) ? LONG : random.below(100));
  return random.pick<() => Words>([
    () => ["SET", key("s"), text()],
    () => ["SET", key("s"), random.below(100), "PXAT", 1e13],
    () => ["APPEND", key("s"), text()],
    () => ["DEL", key("s"), key("l"), key("h")],
    () => ["RPUSH", key("l"), ...Array.from({ length: 1 + random.below(40) }, () => text())],
    () => ["LPOP", key("l")],
    () => ["HSET", key("h"), random.below(2000), text(), random.below(2000), "1"],
    () => ["HINCRBY", key("n"), "f", 1],
    () => ["INCR", key("i")],
    () => ["RENAME", `{${tag}}i1`, `{${tag}}i2`],
  ])();
}

const none = (): void => {};

/** A simulated full sync: a snapshot in progress, plus the replication stream since the snapshot started. */
class SimulatedFullSync {
  readonly #pieces: Uint8Array[] = [];
  readonly #log: LogReader;
  readonly snapshot: Snapshot;

  constructor(private readonly node: Node) {
    node.layers.writes.changes.flush();
    node.backlog.forgetDatabase();
    this.#log = node.backlog.open("copy")!;
    const writer = new RdbWriter(
      (crc, bytes) => node.layers.base.rdb.crc64(crc, bytes),
      (piece) => void this.#pieces.push(piece.slice()),
    );
    const origin = { createdAtMs: 0, usedMemory: 0, aofBase: false };
    this.snapshot = new Snapshot(node.layers.persistence.snapshots.source, writer, origin);
    const onFailed = (error: unknown): never => {
      throw error;
    };
    node.layers.persistence.snapshots.add(this.snapshot, { onFailed });
  }

  /** Loads the snapshot and the stream into a new node and checks that both nodes have the same data. */
  check(): void {
    const { node } = this;
    this.snapshot.complete();
    node.layers.persistence.snapshots.remove(this.snapshot);
    const rdb = Buffer.concat(this.#pieces);
    expectNoDuplicateKeys(node, rdb);
    const copy = bareNode(scope);
    const reader = new RdbReader(
      new KeyspaceSink(copy.layers.persistence.keyspace, { aux: none }),
      codecOf(copy.layers.base.rdb),
    );
    reader.feed(rdb);
    reader.finish();
    const stream = streamTo(copy);
    stream.onControlRecord = (text) => copy.layers.migration.importStaging.onControlRecord(stream, text);
    copy.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
    node.layers.writes.changes.flush();
    for (const run of node.backlog.peekAll(this.#log))
      copy.layers.execution.dispatcher.receive(stream, run.slice());
    node.backlog.close(this.#log);
    expect(dataSummary(copy)).toEqual(dataSummary(node));
    copy.stop();
  }
}

/** Checks that no key occurs twice in the RDB data. redis-server exits if it loads a duplicate key. */
function expectNoDuplicateKeys(node: Node, rdb: Uint8Array): void {
  const seen = new Set<string>();
  const checker = new KeyspaceSink(node.layers.persistence.keyspace, {
    aux: none,
    shouldKeep: ({ key }) => {
      const text = Buffer.from(key).toString();
      if (seen.has(text)) throw new Error(`${text} occurs twice in the RDB data`);
      seen.add(text);
      return false;
    },
  });
  new RdbReader(checker, codecOf(node.layers.base.rdb)).feed(rdb);
}

function dataSummary(node: Node): unknown {
  const counts = (database: number): number[] =>
    TAGS.map((tag) => node.keys.slots.countInSlot(node.keys.slotOf(Buffer.from(`{${tag}}`)), database));
  return {
    digest: Buffer.from(node.layers.base.rdb.digest()).toString("hex"),
    served: counts(0),
    staged: counts(IMPORTING_DATABASE),
    exported: counts(EXPORTED_DATABASE),
  };
}

/** Moves one slot at random between another node ("theirs") and the node under test ("ours"). */
class MigratingSlot {
  readonly slot: number;
  state: "theirs" | "arriving" | "ours" = "theirs";
  commitCount = 0;
  #loader: ImportSnapshotLoader | undefined;
  #rdb: Buffer = Buffer.alloc(0);
  /** Writes on the source since its snapshot, not yet applied to the target. */
  #pendingWrites: Buffer[] = [];
  #source: Node | undefined;

  constructor(
    private readonly node: Node,
    private readonly stream: ClientConnection,
    private readonly client: Peer,
    readonly tag: string,
  ) {
    this.slot = node.keys.slotOf(Buffer.from(`{${tag}}`));
  }

  step(random: Random): void {
    if (this.state === "theirs" && random.chance(0.2)) this.#takeEmpty();
    else if (this.state === "theirs") this.#begin(random);
    else if (this.state === "arriving") this.#continueImport(random);
    else if (random.chance(0.02)) this.#lose();
    else void this.client.ask(...randomWrite(random, this.tag));
  }

  /** Takes ownership of the slot without an import. Clients then create its keys. */
  #takeEmpty(): void {
    const { importStaging, slotDeletions } = this.node.layers.migration;
    const { frame } = this.node.layers.writes;
    const served = bitmapOf([this.slot]);
    frame.run(() => {
      slotDeletions.finish(served);
      importStaging.finishDeletions(served);
    });
    this.state = "ours";
  }

  #begin(random: Random): void {
    const { importStaging } = this.node.layers.migration;
    const source = bareNode(scope);
    const peer = new Peer(source);
    for (let i = 0; i < KEYS * 2; i++) void peer.ask(...randomWrite(random, this.tag)); // RENAME may fail
    this.#rdb = rdbOf(source);
    this.#pendingWrites = [];
    for (let i = 0; i < KEYS; i++) {
      const isTransaction = random.chance(0.2);
      const writes = Array.from({ length: isTransaction ? 2 : 1 }, () => randomWrite(random, this.tag));
      const logged = writes.filter((request) => !peer.ask(...request).startsWith("-"));
      const requests = isTransaction ? [["MULTI"], ...logged, ["EXEC"]] : logged;
      this.#pendingWrites.push(Buffer.concat(requests.map((words) => encodeRequest(words))));
    }
    this.#source = source;
    importStaging.clearNow([this.slot]);
    this.#loader = importStaging.open(this.stream);
    this.state = "arriving";
  }

  #continueImport(random: Random): void {
    const { importStaging } = this.node.layers.migration;
    const { dispatcher } = this.node.layers.execution;
    const copy = this.#loader!;
    if (random.chance(0.005)) {
      copy.abandon();
      importStaging.discard([this.slot]);
      return this.#end("theirs");
    }
    if (!copy.done) {
      const size = random.pick([10, 1000, 100_000]);
      copy.feed(this.#rdb.subarray(0, size));
      this.#rdb = this.#rdb.subarray(size);
      return;
    }
    const next = this.#pendingWrites.shift();
    if (next !== undefined) return importStaging.run(() => dispatcher.receive(this.stream, next));
    const keyCount = this.#source!.keys.slots.countInSlot(this.slot);
    expect(this.node.keys.slots.countInSlot(this.slot, IMPORTING_DATABASE)).toBe(keyCount);
    importStaging.commit([this.slot]);
    expect(this.node.keys.slots.countInSlot(this.slot, 0)).toBe(keyCount);
    this.commitCount++;
    this.#end("ours");
  }

  #lose(): void {
    this.node.layers.migration.exportTracker.onSlotsLost([this.slot]);
    this.#end("theirs");
  }

  #end(state: "theirs" | "ours"): void {
    this.state = state;
    this.#source?.stop();
    this.#source = undefined;
  }
}

/** Imports the key's slot from a new source node into the staging database, and returns the slot. */
function importKey(node: Node, key: string): number {
  const source = bareNode(scope);
  new Peer(source).must("SET", key, "theirs");
  const slot = source.keys.slotOf(Buffer.from(key));
  node.layers.migration.importStaging.clearNow([slot]);
  node.layers.migration.importStaging.open(streamTo(node)).feed(rdbOf(source));
  return slot;
}

test("a slot that is lost and reimported during a snapshot appears in the snapshot once", () => {
  const node = bareNode(scope);
  node.backlog.window = 1;
  const client = new Peer(node);
  client.must("SET", "key", "ours");
  importKey(node, "other"); // Makes the snapshot include the staging database.
  const fullSync = new SimulatedFullSync(node);
  fullSync.snapshot.writeDatabase(0, () => true);
  node.layers.migration.exportTracker.onSlotsLost([node.keys.slotOf(Buffer.from("key"))]);
  const slot = importKey(node, "key");
  fullSync.check();
  node.layers.migration.importStaging.commit([slot]);
  expect(client.ask("GET", "key")).toBe("$6\r\ntheirs\r\n");
});

/** A simulated replica: a node that applies the replication stream of `master`. */
class SimulatedReplica {
  readonly node = bareNode(scope);
  readonly #log: LogReader;
  readonly #stream: ClientConnection;

  constructor(private readonly master: Node) {
    this.node.backlog.window = 1;
    this.node.memory.setU32(STATE_KEEP_EXPIRED, EXPIRED_ALIVE);
    this.#log = master.backlog.open("follower")!;
    this.#stream = streamTo(this.node);
    this.#stream.onControlRecord = (text) =>
      this.node.layers.migration.importStaging.onControlRecord(this.#stream, text);
  }

  applyStream(): void {
    const { backlog } = this.master;
    const { changes } = this.master.layers.writes;
    changes.flush();
    const bytes = Buffer.concat(backlog.peekAll(this.#log));
    backlog.advance(this.#log, bytes.length);
    this.node.layers.execution.dispatcher.receive(this.#stream, bytes);
  }
}

test("a snapshot started at any moment, plus the stream after it, reproduces the node's data", async () => {
  await seeded((random) => {
    const node = bareNode(scope);
    node.backlog.window = 1;
    const stream = streamTo(node);
    const replica = new SimulatedReplica(node);
    const client = new Peer(node);
    const slots = TAGS.map((tag) => new MigratingSlot(node, stream, client, tag));
    let fullSyncs: SimulatedFullSync[] = [];
    let checked = 0;
    for (let step = 0; step < STEPS; step++) {
      random.pick(slots).step(random);
      if (random.chance(0.1))
        node.layers.writes.frame.run(
          () => node.layers.migration.importStaging.step() || node.layers.migration.slotDeletions.step(),
        );
      if (random.chance(0.2)) replica.applyStream();
      if (fullSyncs.length < 3 && random.chance(0.02))
        fullSyncs.push(new SimulatedFullSync(random.pick([node, replica.node])));
      for (const { snapshot } of fullSyncs) if (random.chance(0.01)) snapshot.step(() => random.chance(0.5));
      if (!random.chance(0.01)) continue;
      for (const copy of fullSyncs) copy.check();
      checked += fullSyncs.length;
      fullSyncs = [];
    }
    replica.applyStream();
    expect(dataSummary(replica.node)).toEqual(dataSummary(node));
    expect(checked).toBeGreaterThan(0);
    expect(slots.some(({ commitCount }) => commitCount > 0)).toBe(true);
  });
}, 120_000);
