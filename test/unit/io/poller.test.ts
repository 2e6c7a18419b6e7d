// Tests the poller's loop and its switching, with a fake clock, fake sockets and a fake runtime.
import { expect, test } from "bun:test";
import { replaceWriteBatch, WriteBatch, writeBatch } from "../../../src/io/output/write-batch.ts";
import { PendingTimeouts } from "../../../src/io/poller/pending-timeouts.ts";
import type { SocketSource } from "../../../src/io/transport/transport.ts";
import { Poller } from "../../../src/io/poller/poller.ts";

const RUNTIME_FD = 3;

function setUp(readsPerSecond = 0) {
  const log: string[] = [];
  const scheduled: (() => void)[] = [];
  const watched = new Set<number>();
  /** The results of the next waits: the data of each ready descriptor. "" is EOF. */
  const waits: Record<number, string>[] = [];
  const system = { nowMs: 0, acceptsSockets: true };
  let ready: Record<number, string> = {};
  const timers: (() => void)[] = [];
  const timeouts = new PendingTimeouts({
    elapsedMs: () => system.nowMs,
    startTimeout(run) {
      timers.push(run);
      return { cancel() {}, unref() {} };
    },
  });
  const poller = new Poller({
    timeouts,
    readsPerSecond,
    elapsedMs: () => system.nowMs,
    setImmediate: (run) => void scheduled.push(run),
    drainMicrotasks() {},
    sockets: {
      add: (fd) => system.acceptsSockets && watched.add(fd).has(fd),
      delete: (fd) => void watched.delete(fd),
      wait(timeoutMs) {
        system.nowMs += waits.length > 0 ? 0.125 : Math.max(timeoutMs, 0.125);
        ready = waits.shift() ?? {};
        return Object.keys(ready).length;
      },
      readyAt: (index) => Number(Object.keys(ready)[index]),
      read(fd, bytes, at, length) {
        const { written } = new TextEncoder().encodeInto(ready[fd]!, bytes.subarray(at, at + length));
        ready[fd] = ready[fd]!.slice(written);
        return written;
      },
      write: (_fd, _bytes, _from, length) => length,
    },
  });
  function open(fd: number, afterRead = () => {}) {
    const socket = {
      fd,
      isPaused: false,
      pause: (): void => void (socket.isPaused = true),
      resume: (): void => void (socket.isPaused = false),
      onReadable(source: SocketSource) {
        log.push(Buffer.from(source.read()).toString());
        afterRead();
      },
      onUnreadInput: (chunk: Uint8Array): void => void log.push(`unread ${Buffer.from(chunk).toString()}`),
      onPolledEof: (): void => void log.push("EOF"),
    };
    poller.offer(socket, socket);
    return socket;
  }
  const runSlice = () => scheduled.splice(0).forEach((run) => run());
  return { poller, timeouts, timers, log, scheduled, watched, waits, system, open, runSlice };
}

test.each([
  [0.24, true],
  [0.26, false],
])("at one read per %p ms, polling is %p", (gapMs, isPolled) => {
  const { poller, system, open } = setUp(4000);
  const socket = open(10);
  for (let i = 0; i < 1000; i++) {
    system.nowMs += gapMs;
    poller.offer(socket, socket);
  }
  expect(socket.isPaused).toBe(isPolled);
});

test("an idle poller releases its sockets over several slices, and then stops", () => {
  const { poller, scheduled, watched, open, runSlice } = setUp(4000);
  const sockets = Array.from({ length: 300 }, (_, i) => open(10 + i));
  const counts = new Set<number>();
  for (let i = 0; i < 300; i++) {
    runSlice();
    counts.add(poller.socketCount);
  }
  expect([...counts]).toEqual([237, 173, 109, 45, 0]);
  expect([scheduled, [...watched], sockets.filter(({ isPaused }) => isPaused)]).toEqual([[], [], []]);
});

test("callbacks run after the reads of their iteration, and nested callbacks one iteration later", () => {
  const { poller, log, waits, open, runSlice } = setUp();
  const flush = () => {
    log.push("flush");
    poller.setImmediate(() => log.push("nested"));
  };
  open(10, () => poller.setImmediate(flush));
  open(11);
  waits.push({ 10: "a", 11: "b" }, { 11: "c" });
  runSlice();
  expect(log).toEqual(["a", "b", "flush", "c", "nested"]);
});

test("an event of the runtime ends a slice, and precedes the sockets that became ready later", () => {
  const { log, waits, open, runSlice } = setUp();
  open(10);
  waits.push({ [RUNTIME_FD]: "", 10: "a" }, { 10: "b" });
  runSlice();
  expect(log).toEqual([]);
  runSlice();
  expect(log).toEqual(["a", "b"]);
});

test("EOF is reported before the input of the next socket", () => {
  const { log, waits, open, runSlice } = setUp();
  open(10);
  open(11);
  waits.push({ 10: "", 11: "a" });
  runSlice();
  expect(log).toEqual(["", "EOF", "a"]);
});

test("endless callbacks neither wait nor starve the runtime", () => {
  const { poller, system, open, runSlice } = setUp();
  open(10);
  let steps = 0;
  const step = () => {
    steps++;
    poller.setImmediate(step);
  };
  poller.setImmediate(step);
  runSlice();
  expect([steps, system.nowMs]).toEqual([400, 50]);
});

test("EOF returns the socket to the runtime, and pending callbacks still run", () => {
  const { poller, log, scheduled, waits, open, runSlice } = setUp();
  const socket = open(10, () => poller.setImmediate(() => poller.setImmediate(() => log.push("late"))));
  waits.push({ 10: "" });
  runSlice();
  runSlice();
  expect([socket.isPaused, log, scheduled]).toEqual([false, ["", "EOF", "late"], []]);
});

test("a socket that is released before its turn gets the input that was read ahead, in order", () => {
  const { poller, log, waits, open, runSlice } = setUp();
  const victim = open(11);
  open(10, () => poller.release(victim));
  open(12);
  waits.push({ 10: "a", 11: "b", 12: "c" });
  runSlice();
  expect(log).toEqual(["a", "unread b", "c"]);
});

test("a socket that was not read ahead is not read after its release", () => {
  const { poller, log, waits, open, runSlice } = setUp();
  const victim = open(11);
  open(10, () => poller.release(victim));
  waits.push({ 11: "b".repeat(513) }, { 10: "a", 11: "b" });
  runSlice();
  expect(log.slice(1)).toEqual(["a"]);
});

test("input that a reader leaves does not reach the next reader", () => {
  const { log, waits, open, runSlice } = setUp();
  open(10).onReadable = (source) => void source.readInto(new Uint8Array(2), 0, 2);
  open(11);
  waits.push({ 10: "abc", 11: "d" });
  runSlice();
  expect(log).toEqual(["unread c", "d"]);
});

test.each([
  [512, "<ab"],
  [513, "<a"],
])("after an input of %d bytes, the listener of a group sees %p", (length, announced) => {
  const { poller, log, waits, open, runSlice } = setUp();
  poller.groupListener = {
    beginGroup: (input, end) => void log.push(`<${Buffer.from(input.subarray(0, end)).toString()}`),
    endGroup: () => void log.push(">"),
  };
  open(10);
  open(11);
  waits.push({ 11: "x".repeat(length) }, { 10: "a", 11: "b" });
  runSlice();
  expect(log).toEqual(["x".repeat(length), announced, "a", "b", ">"]);
});

test.each([5, 3000])("each of 200 ready sockets gets its own input of %d bytes", (length) => {
  const { log, waits, open, runSlice } = setUp();
  const inputs = Array.from({ length: 200 }, (_, i) => [10 + i, String(i).padEnd(length)] as const);
  for (const [fd] of inputs) open(fd);
  waits.push(Object.fromEntries(inputs));
  runSlice();
  expect(log).toEqual(inputs.map(([, text]) => text));
});

test("a released socket is not written to, because its descriptor may have been reused", () => {
  const { poller, open } = setUp();
  const socket = open(10);
  const polled = poller.offer(socket, socket)!;
  expect(polled.write(new Uint8Array(3), 0, 3)).toBe(3);
  poller.release(socket);
  expect(polled.write(new Uint8Array(3), 0, 3)).toBe(0);
});

test("a socket that the kernel refuses stays with the runtime", () => {
  const { system, scheduled, open } = setUp();
  system.acceptsSockets = false;
  expect([open(10).isPaused, scheduled]).toEqual([false, []]);
});

test("a slice ends when a timeout is due, even if the timeout starts during the slice", () => {
  const { timeouts, system, waits, open, runSlice } = setUp();
  open(10, () => void timeouts.startTimeout(() => {}, 3));
  waits.push({ 10: "a" });
  runSlice();
  expect(Math.floor(system.nowMs)).toBe(3);
});

test("a timeout is pending until it fires or is cancelled", () => {
  const { timeouts, timers, log } = setUp();
  const [first, second] = [5, 5, 8].map((ms) => timeouts.startTimeout(() => log.push(`${ms}`), ms));
  expect([timeouts.nextDueAtMs(4), timeouts.nextDueAtMs(20)]).toEqual([4, 5]);
  timers[0]!();
  first!.cancel();
  expect(timeouts.nextDueAtMs(20)).toBe(5);
  second!.cancel();
  expect(timeouts.nextDueAtMs(20)).toBe(8);
  timers[2]!();
  expect([timeouts.nextDueAtMs(20), log]).toEqual([20, ["5", "8"]]);
});

test("a few long chunks start polling", () => {
  const { poller, system, open } = setUp(4000);
  const socket = open(10);
  system.nowMs += 5;
  for (let i = 0; i < 2; i++) poller.offer(socket, socket, 524_288);
  expect(socket.isPaused).toBe(true);
});

test("after the last socket closes, polling needs a high rate again", () => {
  const { poller, system, waits, open, runSlice } = setUp(4000);
  const socket = open(10);
  for (let i = 0; i < 64; i++) poller.offer(socket, socket);
  expect(socket.isPaused).toBe(true);
  waits.push(...Array.from({ length: 70 }, () => ({ 10: "a" })), { 10: "" });
  runSlice();
  system.nowMs += 5;
  const next = open(11);
  expect(next.isPaused).toBe(false);
  for (let i = 0; i < 64; i++) poller.offer(next, next);
  expect(next.isPaused).toBe(true);
});

test("an idle wait ends at the next timeout or at an event of the runtime, and then leaves the loop", () => {
  const { poller, timeouts, scheduled, waits, system, runSlice } = setUp(4000);
  timeouts.startTimeout(() => {}, 40);
  waits.push({ [RUNTIME_FD]: "" });
  for (const endMs of [0.125, 40.125]) {
    poller.waitIdle(100);
    runSlice();
    expect([system.nowMs, scheduled]).toEqual([endMs, []]);
  }
});

test("an idle wait does not delay a callback", () => {
  const { poller, log, system, runSlice } = setUp(4000);
  poller.waitIdle(100);
  poller.setImmediate(() => log.push("flush"));
  runSlice();
  runSlice();
  expect([log, system.nowMs]).toEqual([["flush"], 0.125]);
});

test("sockets that are ready together share one write of the AOF, even after a single active connection", async () => {
  const [earlier, batch] = [writeBatch, new WriteBatch()];
  const reply = (): boolean => batch.take({ write() {} }, new Uint8Array(1), 0, 1);
  const isBatched: boolean[] = [];
  reply();
  await new Promise((resolve) => void setImmediate(resolve));
  const { waits, open, runSlice } = setUp();
  for (const fd of [10, 11]) open(fd, () => void isBatched.push(reply()));
  waits.push({ 10: "alone" }, { 10: "first", 11: "second" });
  replaceWriteBatch(batch);
  try {
    runSlice();
  } finally {
    replaceWriteBatch(earlier);
  }
  expect(isBatched).toEqual([false, true, true]);
});
