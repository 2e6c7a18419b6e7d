// Tests AofWriter with a fake disk and a virtual clock: when the writer writes and fsyncs under each
// appendfsync policy, when replies are sent, and how disk errors are handled. A title prefix such as
// "always:" names the policy.
import { expect, spyOn, test } from "bun:test";
import { AppendFile } from "../../../../../src/io/append-file/append-file.ts";
import { soon } from "../../../../../src/io/clock.ts";
import { DiskError } from "../../../../../src/io/disk.ts";
import type { Outlet } from "../../../../../src/io/output/gathered-output.ts";
import { writeBatch } from "../../../../../src/io/output/write-batch.ts";
import { crc32a } from "../../../../../src/io/hash.ts";
import { MutationLog } from "../../../../../src/log/mutation-log.ts";
import { AofStream } from "../../../../../src/log/aof-stream.ts";
import {
  AofWriter,
  type AofWriterHost,
  type SyncPolicy,
} from "../../../../../src/server/persistence/aof/aof-writer.ts";
import { Observable } from "../../../../../src/server/base/conditions.ts";
import { ClientOutput } from "../../../../../src/server/connections/reply-barrier.ts";
import { fileScope } from "../../../../support/cleanup.ts";
import { TestBarrier } from "../../../../support/connections/barrier.ts";
import { eventually } from "../../../../support/eventually.ts";
import { Random } from "../../../../support/random.ts";
import { encodeRequest } from "../../../../support/resp.ts";
import { tempDir } from "../../../../support/temp.ts";

const scope = fileScope();
const nextIteration = (): Promise<void> => new Promise(soon);
const FULL = "No space left on device";

/** An AOF file whose write errors and fsync completions the test controls. */
class TestFile extends AppendFile {
  isFull = false;
  appends = 0;
  syncsNow = 0;
  /** Number of blocking fsyncs with a time limit (`syncWithin` calls). */
  syncsWithin = 0;
  /**
   * If true, `syncWithin` exceeds its time limit, and the fsync completes only when the test calls `synced`.
   */
  isStalling = false;
  /** Another fsync has received the kernel's error, so a background fsync succeeds but syncs nothing. */
  isErrorConsumed = false;
  /** Called during a blocking fsync. */
  duringBlockingSync = (): void => {};
  readonly syncs: ((problem?: DiskError) => void)[] = [];

  constructor() {
    super(`${tempDir(scope)}/file`, true, true);
    scope.defer(() => this.close());
  }

  override get isSyncing(): boolean {
    return this.syncs.length > 0;
  }

  override append(pieces: readonly Uint8Array[]): void {
    if (this.isFull) throw new DiskError(this.path, FULL);
    this.appends++;
    super.append(pieces);
  }

  override syncNow(): void {
    this.syncsNow++;
    this.duringBlockingSync();
    super.syncNow();
  }

  override syncWithin(mostMs: number, done: (problem: DiskError | undefined) => void): void {
    this.syncsWithin++;
    if (this.isStalling && mostMs !== Infinity) return this.sync(done);
    this.duringBlockingSync();
    super.syncNow();
    done(undefined);
  }

  override sync(done: (problem: DiskError | undefined) => void): void {
    const size = this.sizeBytes;
    this.syncs.push((problem) => {
      if (problem === undefined && !this.isErrorConsumed) this.syncedBytes = Math.max(this.syncedBytes, size);
      done(problem);
    });
  }

  /** Completes the oldest pending background fsync, optionally with an error. */
  synced(problem?: DiskError): void {
    this.syncs.shift()!(problem);
  }
}

class Client implements Outlet {
  seen = "";
  write(bytes: Uint8Array, from: number, to: number): void {
    this.seen += Buffer.from(bytes.subarray(from, to)).toString();
  }
}

class FakeHost implements AofWriterHost {
  ms = 1000;
  hasPeers = true;
  isSaving = false;
  skipsSync = false;
  readonly mutations = new MutationLog();
  readonly replyBarrier = new TestBarrier();
  readonly output = new ClientOutput(this.replyBarrier);
  pendingBytes = 0;
  readonly backPressure = { isActive: false, update: (bytes: number) => void (this.pendingBytes = bytes) };
  errorChanges = 0;
  readonly writeError = new Observable<string | undefined>(undefined, { emit: () => this.errorChanges++ });
  /** The writer's synced offset at each `synced` callback. */
  readonly syncedTo: number[] = [];
  syncsBegun = 0;
  rewriteRequests = 0;
  readonly log: string[] = [];
  readonly changes = { loggedWrites: 0, isInsideUnit: false };
  readonly closedClients: Outlet[] = [];
  exitReason: string | undefined;
  readonly stream = new AofStream(crc32a, () => this.ms);
  readonly writer = new AofWriter(this.stream, this);
  readonly file = new TestFile();

  constructor(policy: SyncPolicy) {
    this.writer.policy = policy;
    this.writer.switchTo(this.file);
    scope.defer(() => void this.writer.stop());
  }

  nowMs(): number {
    return this.ms;
  }
  onSyncStart(): void {
    this.syncsBegun++;
  }
  requestRewrite(): void {
    this.rewriteRequests++;
  }
  recordLatency(): void {}
  synced(): void {
    this.syncedTo.push(this.writer.syncedTo);
  }
  exitOnDiskError(reason: string): void {
    this.exitReason ??= reason;
  }
  closeClients(connections: ReadonlySet<Outlet>): void {
    this.closedClients.push(...connections);
  }
  warn(text: string): void {
    this.log.push(text);
  }

  set(key: string): void {
    this.changes.loggedWrites++;
    this.stream.append(0, 0, encodeRequest(["SET", key, "v"]));
  }

  answer(client: Client, text: string): void {
    const bytes = Buffer.from(text);
    if (!this.output.take(client, bytes, 0, bytes.length)) client.write(bytes, 0, bytes.length);
  }
}

test("always: the writes of one event-loop iteration share a write and an fsync, for which a reply waits that may reveal them", async () => {
  const host = new FakeHost("always");
  const [a, b] = [new Client(), new Client()];
  host.set("1");
  host.answer(a, "a1");
  host.set("2");
  host.answer(b, "b1");
  await nextIteration();
  expect([host.file.appends, host.file.syncs.length, a.seen, b.seen]).toEqual([1, 1, "", ""]);
  host.answer(b, "read");
  host.set("3");
  host.answer(a, "a2");
  await nextIteration();
  expect([host.file.appends, host.file.syncs.length]).toEqual([1, 1]);
  host.ms += 5; // This fsync took 5 ms, which is slow enough that the next fsync also runs in the background.
  host.file.synced();
  expect([a.seen, b.seen]).toEqual(["a1", "b1"]);
  host.ms += 5;
  await nextIteration();
  expect([host.file.appends, host.file.syncs.length]).toEqual([2, 1]);
  host.file.synced();
  expect([a.seen, b.seen]).toEqual(["a1a2", "b1read"]);
  host.answer(a, "idle");
  await nextIteration();
  expect([host.file.syncs.length, a.seen]).toEqual([0, "a1a2idle"]);
});

test("always: the next fsync waits for the clients of the previous batch, for at most the duration of one fsync", async () => {
  const host = new FakeHost("always");
  const [a, b] = [new Client(), new Client()];
  const ask = (client: Client): void => {
    host.set("key");
    host.answer(client, "+");
  };
  const sync = (): void => {
    host.ms += 8;
    host.file.synced();
  };
  ask(a);
  ask(b);
  await nextIteration();
  sync();
  ask(a);
  await nextIteration();
  expect(host.file.syncs.length).toBe(0);
  ask(b);
  await nextIteration();
  expect(host.file.syncs.length).toBe(1);
  sync();
  expect([a.seen, b.seen]).toEqual(["++", "++"]);
  ask(a);
  await nextIteration();
  expect(host.file.syncs.length).toBe(0);
  host.ms += 8;
  await eventually(() => host.file.syncs.length === 1, "the writer stops waiting for client b");
  sync();
  ask(a); // The writer no longer waits for client b.
  await nextIteration();
  expect(host.file.syncs.length).toBe(1);
});

test("always: fsync blocks the event loop on a fast disk, and moves to the background after a slow fsync", async () => {
  const host = new FakeHost("always");
  const { file } = host;
  const client = new Client();
  const ask = async (): Promise<"held" | "in the background"> => {
    const { syncsWithin } = file;
    host.set("key");
    host.answer(client, "+");
    await nextIteration();
    if (file.syncsWithin > syncsWithin) return "held";
    expect(file.syncs.length).toBe(1);
    host.ms += 1;
    file.synced();
    return "in the background";
  };
  expect([await ask(), await ask(), await ask()]).toEqual(["in the background", "held", "held"]);
  host.isSaving = true; // A background save adds disk load.
  expect(await ask()).toBe("in the background");
  host.isSaving = false;
  file.duringBlockingSync = () => (host.ms += 10);
  expect(await ask()).toBe("held"); // One moderately slow fsync among fast ones.
  file.duringBlockingSync = () => {};
  expect(await ask()).toBe("held");
  file.duringBlockingSync = () => (host.ms += 50);
  expect([await ask(), await ask(), await ask()]).toEqual(["held", "in the background", "in the background"]);
  host.ms += 60_000;
  expect([await ask(), await ask()]).toEqual(["in the background", "held"]);
  expect(client.seen).toBe("+".repeat(11));
});

test("always: fsync runs in the background while another client reads, even on a fast disk", async () => {
  const host = new FakeHost("always");
  const [writer, reader] = [new Client(), new Client()];
  const blocksAfterReadOf = async (client: Client): Promise<boolean> => {
    const { syncsWithin } = host.file;
    host.replyBarrier.read(host.output, 1000, () => host.answer(client, "read"));
    host.set("key");
    host.answer(writer, "+");
    await nextIteration();
    if (host.file.isSyncing) host.file.synced();
    return host.file.syncsWithin > syncsWithin;
  };
  expect(await blocksAfterReadOf(writer)).toBe(false); // No fsync has been measured yet.
  expect(await blocksAfterReadOf(writer)).toBe(true);
  expect(await blocksAfterReadOf(reader)).toBe(false);
  expect(await blocksAfterReadOf(writer)).toBe(true);
});

test.each([
  [false, [2, Infinity, 2]],
  [true, [2, 2, 2]],
])(
  "always: the wait for an fsync has no limit only after many writes without a read (peers: %p)",
  async (hasPeers, expected) => {
    const [host, client] = [new FakeHost("always"), new Client()];
    host.hasPeers = hasPeers;
    const syncWithin = spyOn(host.file, "syncWithin");
    const limitAfter = async (writes: number) => {
      for (let i = 0; i < writes; i++) {
        host.set("key");
        host.answer(client, "+");
        await nextIteration();
        if (host.file.isSyncing) host.file.synced();
      }
      return syncWithin.mock.lastCall![0];
    };
    const limits = [await limitAfter(99), await limitAfter(1)];
    host.replyBarrier.read(host.output, 1000, () => host.answer(client, "read"));
    expect([...limits, await limitAfter(1)]).toEqual(expected);
  },
);

test("always: if a fast disk stalls, the event loop continues and client replies stay buffered", async () => {
  const host = new FakeHost("always");
  const { file } = host;
  const [a, b, peer] = [new Client(), new Client(), new Client()];
  const ask = async (): Promise<void> => {
    host.set("key");
    host.answer(a, "+");
    await nextIteration();
  };
  await ask();
  host.ms += 1;
  file.synced();
  file.isStalling = true;
  await ask();
  expect([file.syncsWithin, a.seen]).toEqual([1, "+"]);
  const pong = Buffer.from("PONG");
  if (!writeBatch.take(peer, pong, 0, pong.length)) peer.write(pong, 0, pong.length); // Cluster bus output does not wait for the fsync.
  host.answer(b, "read");
  await ask();
  expect([peer.seen, a.seen, b.seen, file.appends]).toEqual(["PONG", "+", "", 2]);
  host.ms += 3000;
  file.synced();
  expect([a.seen, b.seen]).toEqual(["++", ""]);
  host.ms += 10;
  await nextIteration();
  expect([file.syncsWithin, file.syncs.length]).toEqual([1, 1]); // The next fsync runs in the background.
  file.synced();
  expect([a.seen, b.seen]).toEqual(["+++", "read"]);
});

test("always: a reply is sent only after all writes that preceded it are on disk", async () => {
  const seed = 4711;
  const random = new Random(seed);
  const host = new FakeHost("always");
  let answered = 0;
  const client = (): Outlet => ({
    write: (bytes, from, to) => {
      for (const end of Buffer.from(bytes.subarray(from, to)).toString().split(" ").slice(0, -1)) {
        answered++;
        if (Number(end) > host.writer.syncedTo)
          throw new Error(`seed ${seed}: reply sent before offset ${end} was synced`);
      }
    },
  });
  const clients = Array.from({ length: 5 }, client);
  let asked = 0;
  for (let step = 0; step < 3000; step++) {
    for (let left = random.below(4); left > 0; left--) {
      if (random.chance(0.7)) host.set(`key ${step}`);
      const text = Buffer.from(`${host.stream.end} `);
      asked++;
      host.output.take(random.pick(clients), text, 0, text.length);
    }
    if (random.chance(0.5)) await nextIteration();
    host.ms += random.below(3);
    if (host.file.syncs.length > 0 && random.chance(0.4)) host.file.synced();
    if (random.chance(0.01)) host.writer.finish();
  }
  host.writer.finish();
  expect(answered).toBe(asked);
});

test("always: replies of any length keep their order, and afterAll callbacks run after the earlier replies", async () => {
  const host = new FakeHost("always");
  const client = new Client();
  const texts = ["short", "l".repeat(300_000), "behind", "m".repeat(20_000), ..."x".repeat(100)];
  host.set("1");
  for (const text of texts) host.answer(client, text);
  let seenAtEnd = "";
  host.output.afterAll(() => (seenAtEnd = client.seen));
  host.answer(client, "late");
  await nextIteration();
  expect(client.seen).toBe("");
  host.file.synced();
  expect(seenAtEnd).toBe(texts.join(""));
  expect(client.seen).toBe(`${texts.join("")}late`);
});

test("always: the writer reports the bytes that wait for an fsync, until none are left", async () => {
  const host = new FakeHost("always");
  host.backPressure.isActive = true;
  host.set("1");
  await nextIteration();
  host.set("2");
  host.answer(new Client(), "reply");
  await nextIteration();
  expect(host.pendingBytes).toBe(host.stream.length + "reply".length);
  for (const expected of ["reply".length, 0]) {
    host.ms += 50;
    host.file.synced();
    host.ms += 50;
    await nextIteration();
    expect(host.pendingBytes).toBe(expected);
  }
  expect(host.file.syncsNow).toBe(0);
});

test("always: a write or fsync error stops the node without sending replies", async () => {
  const [full, broken] = [new FakeHost("always"), new FakeHost("always")];
  const client = new Client();
  full.file.isFull = true;
  for (const host of [full, broken]) {
    host.set("1");
    host.answer(client, "OK");
  }
  await nextIteration();
  broken.file.synced(new DiskError("file", "Input/output error"));
  for (const { exitReason } of [full, broken])
    expect(exitReason).toContain("Can't recover from AOF write error");
  expect(client.seen).toBe("");
});

test("always: an error in a blocking fsync also stops the node", async () => {
  const blockingOperations: readonly ((host: FakeHost) => void)[] = [
    ({ writer }) => writer.finish(),
    ({ writer }) => writer.stop(),
    ({ writer }) => (writer.policy = "everysec"),
    ({ writer }) => expect(() => writer.switchTo(new TestFile())).toThrow("Input/output error"),
  ];
  for (const operation of blockingOperations) {
    const host = new FakeHost("always");
    const client = new Client();
    host.set("1");
    host.answer(client, "OK");
    await nextIteration();
    // The kernel reports an fsync error only once, so a retry would succeed.
    host.file.duringBlockingSync = () => {
      host.file.duringBlockingSync = () => {};
      throw new DiskError("file", "Input/output error");
    };
    operation(host);
    expect([host.exitReason, client.seen]).toEqual([
      expect.stringContaining("Can't recover from AOF write error"),
      "",
    ]);
  }
});

test("everysec: data is written before replies are sent, and synced once per second if there is unsynced data", async () => {
  const host = new FakeHost("everysec");
  const client = new Client();
  host.set("1");
  host.answer(client, "OK");
  await nextIteration();
  expect([host.file.appends, client.seen]).toEqual([1, "OK"]);
  host.writer.tick();
  expect(host.file.syncs.length).toBe(0);
  host.ms += 1000;
  host.writer.tick();
  expect(host.file.syncs.length).toBe(1);
  host.file.synced();
  host.ms += 5000;
  host.writer.tick();
  expect(host.file.syncs.length).toBe(0);
});

test("fsync is skipped while no-appendfsync-on-rewrite applies", async () => {
  for (const policy of ["everysec", "always"] as const) {
    const host = new FakeHost(policy);
    const client = new Client();
    host.skipsSync = true;
    host.set("1");
    host.answer(client, "OK");
    await nextIteration();
    host.ms += 2000;
    host.writer.tick();
    expect([host.file.appends, host.file.syncs.length, client.seen]).toEqual([1, 0, "OK"]);
  }
});

test.each(["everysec", "no"] as const)(
  "%s: a full disk is reported once, and the buffered data is written when space is available",
  async (policy) => {
    const host = new FakeHost(policy);
    host.file.isFull = true;
    host.set("1");
    await nextIteration();
    host.set("2");
    await nextIteration();
    host.writer.tick();
    expect([host.writeError.value, host.errorChanges, host.log]).toEqual([
      FULL,
      1,
      [`Error writing to the AOF file: ${FULL}`],
    ]);
    const waiting = host.stream.length;
    host.file.isFull = false;
    host.writer.tick();
    expect([host.writeError.value, host.errorChanges, host.stream.length]).toEqual([undefined, 2, 0]);
    expect(host.file.sizeBytes).toBe(waiting);
  },
);

test("everysec: an fsync error persists until an fsync succeeds, and triggers a rewrite", async () => {
  const host = new FakeHost("everysec");
  host.set("1");
  await nextIteration();
  host.ms += 1000;
  host.writer.tick();
  host.file.synced(new DiskError("file", "Input/output error"));
  expect(host.writeError.value).toBe("Input/output error");
  host.writer.tick();
  expect(host.writeError.value).toBe("Input/output error");
  host.ms += 1000;
  host.writer.tick();
  host.file.synced();
  expect([host.writeError.value, host.errorChanges, host.rewriteRequests]).toEqual([undefined, 2, 1]);
});

test("switching files flushes the old file first, and fails without losing data if the disk is full", async () => {
  const host = new FakeHost("everysec");
  host.set("1");
  const next = new TestFile();
  host.file.isFull = true;
  expect(() => host.writer.switchTo(next)).toThrow(FULL);
  host.file.isFull = false;
  host.writer.switchTo(next);
  expect([host.file.appends, next.appends]).toEqual([1, 0]);
  const client = new Client();
  host.set("2");
  host.answer(client, "OK");
  await nextIteration();
  host.ms += 60_000;
  host.writer.tick();
  expect([host.file.appends, next.appends, client.seen]).toEqual([1, 0, ""]); // The new file is not written until the old one is synced.
  host.file.synced();
  await nextIteration();
  expect([host.file.appends, next.appends, client.seen]).toEqual([1, 1, "OK"]);
  expect(host.file.sizeBytes).toBe(next.sizeBytes); // Both files begin with SELECT.
});

test("the synced offset covers only data written before the last successful fsync started", async () => {
  const host = new FakeHost("everysec");
  const { file, stream, writer } = host;
  host.set("1");
  await nextIteration();
  const first = stream.end;
  expect(writer.syncedTo).toBe(0);
  host.ms += 1000;
  writer.tick();
  host.set("2"); // Not covered by the fsync in progress.
  file.synced();
  expect([host.syncedTo, host.syncsBegun]).toEqual([[first], 1]);
  host.ms += 1000;
  writer.tick();
  file.synced(new DiskError("file", "Input/output error"));
  expect([host.syncedTo, writer.syncedTo]).toEqual([[first], first]);
});

test("unsynced data in the previous file holds back the synced offset until it is synced or rewritten", async () => {
  for (const isRewritten of [false, true]) {
    const host = new FakeHost("no");
    const { stream, writer } = host;
    host.set("1");
    const next = new TestFile();
    writer.switchTo(next);
    const middle = stream.end;
    host.set("2");
    await nextIteration();
    writer.requestSync();
    next.synced();
    expect(writer.syncedTo).toBe(0);
    if (isRewritten) host.file.synced(new DiskError("file", "Input/output error"));
    writer.tick();
    expect([writer.syncedTo, host.rewriteRequests]).toEqual([0, isRewritten ? 1 : 0]);
    if (isRewritten) writer.onRewritten();
    else host.file.synced();
    expect(stream.end).toBeGreaterThan(middle);
    expect([writer.syncedTo, host.syncedTo.at(-1)]).toEqual([stream.end, stream.end]);
  }
});

/** Returns a writer whose first write to the next file waits for the previous file's fsync. */
async function withWaitingWrite() {
  const host = new FakeHost("everysec");
  const next = new TestFile();
  host.set("1");
  host.writer.switchTo(next);
  host.set("2");
  await nextIteration();
  return { host, next };
}

test.each([
  [false, [0]],
  [true, []],
])(
  "everysec: a write that cannot wait first syncs the previous file, unless fsyncs are skipped (%p)",
  async (skipsSync, expected) => {
    const { host, next } = await withWaitingWrite();
    const appendsAtSync: number[] = [];
    host.file.duringBlockingSync = () => void appendsAtSync.push(next.appends);
    host.skipsSync = skipsSync;
    host.writer.drain();
    expect([appendsAtSync, next.appends]).toEqual([expected, 1]);
  },
);

test("everysec: if only the blocking fsync of the previous file fails, that file does not count as synced", async () => {
  const { host, next } = await withWaitingWrite();
  host.file.duringBlockingSync = () => {
    throw new DiskError("file", "Input/output error");
  };
  host.writer.finish();
  expect([next.appends, host.writeError.value]).toEqual([0, "Input/output error"]);
  host.file.isErrorConsumed = true;
  host.file.synced();
  host.writer.tick();
  expect([host.writer.syncedTo, host.rewriteRequests]).toEqual([0, 1]);
});

test.each([false, true])(
  "stopping during the previous file's fsync reports a durable log, unless that fsync failed (%p)",
  async (hasFailed) => {
    const { host } = await withWaitingWrite();
    host.writer.drain(); // syncs the previous file too, but only one fsync gets an error
    if (hasFailed) host.file.synced(new DiskError("file", "Input/output error"));
    expect(host.writer.stop()).toBe(!hasFailed);
  },
);

test("always: an fsync skipped during a rewrite runs afterwards, even without another write", async () => {
  const host = new FakeHost("always");
  host.skipsSync = true;
  host.set("1");
  await nextIteration();
  host.writer.tick();
  await nextIteration();
  expect(host.file.syncs.length).toBe(0);
  host.skipsSync = false;
  host.writer.tick();
  await nextIteration();
  host.file.synced();
  expect(host.writer.syncedTo).toBe(host.stream.end);
});

test("buffered replies are sent when the policy changes from always", async () => {
  const host = new FakeHost("always");
  const client = new Client();
  host.set("1");
  host.answer(client, "OK");
  await nextIteration();
  host.set("2");
  host.answer(client, "OK");
  host.writer.policy = "no";
  expect(client.seen).toBe("OKOK");
  expect([host.stream.length, host.file.syncsNow]).toEqual([0, 1]); // The data was written and synced before the replies were sent.
  host.file.synced();
  await nextIteration();
  expect(client.seen).toBe("OKOK");
});

test("switching to always syncs the previous incremental file first, so that acknowledged data has no gap before it", () => {
  const host = new FakeHost("everysec");
  host.set("1");
  host.writer.switchTo(new TestFile());
  expect(host.file.syncedBytes).toBe(0);
  host.writer.policy = "always";
  expect(host.file.syncedBytes).toBe(host.file.sizeBytes);
});

test("everysec: a running fsync does not delay the write", async () => {
  const [host, client] = [new FakeHost("everysec"), new Client()];
  host.set("1");
  host.ms += 1000;
  host.writer.tick();
  expect([host.file.appends, host.file.isSyncing]).toEqual([1, true]);
  host.set("2");
  host.answer(client, "OK");
  expect(client.seen).toBe("");
  await nextIteration();
  expect([host.file.appends, client.seen]).toEqual([2, "OK"]);
});

test.each(["everysec", "no"] as const)(
  "%s: a failed write is not acknowledged, and reads continue",
  async (policy) => {
    const [host, writer, reader] = [new FakeHost(policy), new Client(), new Client()];
    host.file.isFull = true;
    host.set("1");
    host.answer(writer, "OK");
    await nextIteration();
    host.stream.append(0, 0, encodeRequest(["DEL", "expired"]));
    host.answer(reader, "read");
    await nextIteration();
    host.set("by a script that was already running");
    host.answer(writer, "OK");
    host.writer.finish();
    expect([writer.seen, reader.seen, host.writeError.value]).toEqual(["", "read", FULL]);
    expect(host.closedClients).toEqual([writer, writer]);
  },
);
