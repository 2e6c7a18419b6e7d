// Tests Backlog, the buffer of the replication stream. The backlog keeps the data that its readers (the
// replicas) still need, and the last `window` bytes for partial resyncs. A record is one propagated command.
import { describe, expect, test } from "bun:test";
import { Buffer } from "node:buffer";
import { Backlog } from "../../../src/replication/backlog.ts";
import type { LogReader } from "../../../src/log/shared-bytes.ts";
import { BLOCK_SIZE } from "../../../src/log/spare-blocks.ts";
import { pickSeeds, Random } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";

const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
/** Returns the expected byte at an offset in the randomized test. */
const byteAt = (offset: number): number => (offset * 7 + (offset >> 8)) & 255;
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

function drain(log: Backlog, reader: LogReader): string {
  let all = "";
  for (;;) {
    const run = log.peek(reader);
    if (run.length === 0) return all;
    all += text(run);
    log.advance(reader, run.length);
  }
}

describe("the replication backlog", () => {
  test("emits SELECT before the first record and when the database changes", () => {
    const log = new Backlog();
    const reader = log.open("replica") as LogReader;
    log.append(0, 0, bytes("<a>"));
    log.append(0, 0, bytes("<b>"));
    log.append(3, 0, bytes("<c>"));
    log.forgetDatabase();
    log.append(3, 0, bytes("<d>"));
    expect(drain(log, reader)).toBe(
      "*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n<a><b>*2\r\n$6\r\nSELECT\r\n$1\r\n3\r\n<c>*2\r\n$6\r\nSELECT\r\n$1\r\n3\r\n<d>",
    );
  });

  test("encodes string and binary arguments", () => {
    const log = new Backlog();
    const reader = log.open("replica") as LogReader;
    log.appendBare(["REPLCONF", "GETACK", "*"]);
    log.appendBare(["SET", "é", Uint8Array.of(0, 13, 10, 65)]);
    const end = "*3\r\n$3\r\nSET\r\n$2\r\né\r\n$4\r\n\0\r\nA\r\n";
    expect(drain(log, reader)).toBe(`*3\r\n$8\r\nREPLCONF\r\n$6\r\nGETACK\r\n$1\r\n*\r\n${end}`);
  });

  test("retains the data that the slowest reader needs, however small the window", () => {
    const log = new Backlog(1000);
    const slow = log.open("slow") as LogReader;
    const fast = log.open("fast") as LogReader;
    let expected = "";
    for (let i = 0; i < 20_000; i++) {
      log.write(bytes(`record ${i};`));
      expected += `record ${i};`;
      if (i % 1000 === 0) drain(log, fast);
    }
    expect(log.start).toBe(1000);
    expect(log.end).toBe(1000 + expected.length);
    expect(drain(log, slow)).toBe(expected);
    drain(log, fast);
    expect(log.start).toBe(log.end);
    // All blocks except the spare ones have been freed.
    expect(log.memoryBytes).toBeLessThanOrEqual(17 * 65536);
  });

  test("retains exactly its window for new readers", () => {
    const log = new Backlog();
    log.window = 100_000;
    const record = "x".repeat(70_001);
    for (let i = 0; i < 5; i++) log.write(bytes(record));
    expect(log.end - log.start).toBe(100_000);
    expect(log.open("late", log.start - 1)).toBeUndefined();
    expect(log.open("early", log.end + 1)).toBeUndefined();
    const late = log.open("late", log.start) as LogReader;
    expect(drain(log, late).length).toBe(100_000);
    log.window = 10;
    expect(log.end - log.start).toBe(10);
  });

  test("drops the data that only a closed reader needed", () => {
    const log = new Backlog();
    const reader = log.open("replica") as LogReader;
    log.write(bytes("abc"));
    expect(log.wanted).toBe(true);
    log.close(reader);
    expect(log.start).toBe(log.end);
    expect(log.wanted).toBe(false);
  });

  test("continues from a new offset after a restart", () => {
    const log = new Backlog();
    log.window = 1000;
    log.append(0, 0, bytes("old"));
    log.restart(5_000_000_000);
    expect([log.start, log.end]).toEqual([5_000_000_000, 5_000_000_000]);
    const reader = log.open("replica") as LogReader;
    log.append(0, 0, bytes("new"));
    expect(drain(log, reader)).toBe("*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\nnew");
  });

  test("never overwrites a block that is shared with another log", () => {
    const [one, other] = [new Backlog(), new Backlog()];
    other.window = 1 << 20;
    const reader = one.open("reader")!;
    const block = new Uint8Array(BLOCK_SIZE).fill(7);
    for (const log of [one, other]) log.adopt([block]);
    one.advance(reader, BLOCK_SIZE);
    one.write(new Uint8Array(4 * BLOCK_SIZE));
    expect(other.peek(other.open("late", 0)!).every((byte) => byte === 7)).toBe(true);
  });

  test("adopts blocks without copying, and frees them after they are read", () => {
    const log = new Backlog();
    const reader = log.open("replica") as LogReader;
    log.write(bytes("before "));
    const blocks = Array.from({ length: 100 }, (_, i) => new Uint8Array(65_536).fill(65 + (i % 26)));
    log.append(0, 0, { head: bytes("<"), blocks: [...blocks, bytes("short")], tail: bytes(">") });
    const expected = `before *2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n<${blocks.map(text).join("")}short>`;
    expect(log.memoryBytes).toBeGreaterThan(100 * 65_536);
    expect(log.peek(reader).length).toBe(expected.indexOf("<") + 1);
    log.advance(reader, expected.indexOf("<") + 1);
    expect(log.peek(reader).buffer).toBe(blocks[0]!.buffer);
    expect(drain(log, reader)).toBe(expected.slice(expected.indexOf("<") + 1));
    expect(log.memoryBytes).toBeLessThanOrEqual(17 * 65_536);
    log.write(bytes("behind"));
    expect(drain(log, reader)).toBe("behind");
    log.adopt([bytes("kept")]);
    log.restart(7);
    const other = log.open("other") as LogReader;
    log.write(bytes("next"));
    expect(drain(log, other)).toBe("next");
  });

  test("hides staged bytes until they are committed, whatever the window", () => {
    const log = new Backlog();
    const reader = log.open("replica")!;
    const stream = "0123456789".repeat(BLOCK_SIZE / 2);
    log.stage(bytes(`<${stream}>`), 1, stream.length + 1);
    expect([log.end, drain(log, reader)]).toEqual([0, ""]);
    for (const end of [1, BLOCK_SIZE, BLOCK_SIZE + 1, 3 * BLOCK_SIZE + 7, stream.length]) {
      const from = log.end;
      log.commit(stream.length - end);
      expect([log.end, drain(log, reader)]).toEqual([end, stream.slice(from, end)]);
    }
  });

  test.each([0, 5, BLOCK_SIZE])("drops staged bytes at offset %d when other bytes are appended", (offset) => {
    for (const append of [
      (log: Backlog) => log.write(bytes("new")),
      (log: Backlog) => log.adopt([bytes("new")]),
    ]) {
      const log = new Backlog();
      const reader = log.open("replica")!;
      log.write(bytes("x".repeat(offset)));
      log.stage(new Uint8Array(2 * BLOCK_SIZE), 0, 2 * BLOCK_SIZE);
      append(log);
      log.commit(0);
      expect(drain(log, reader)).toBe(`${"x".repeat(offset)}new`);
    }
  });

  test.each(pickSeeds(3))(
    "a slow reader gets exactly the committed bytes from reused blocks (seed %d)",
    (seed) => {
      const random = new Random(seed);
      const source = random.bytes(2 * BLOCK_SIZE);
      const log = new Backlog();
      log.window = random.pick([0, 1000, BLOCK_SIZE]);
      const reader = log.open("replica")!;
      let staged = Buffer.alloc(0);
      let unread: Buffer[] = [];
      for (let step = 0; step < 600; step++) {
        const from = random.below(BLOCK_SIZE);
        const toBoundary = BLOCK_SIZE - ((log.end + staged.length) % BLOCK_SIZE);
        const to = from + random.pick([1, toBoundary, random.below(BLOCK_SIZE), BLOCK_SIZE]);
        log.stage(source, from, to);
        staged = Buffer.concat([staged, source.subarray(from, to)]);

        const count = random.pick([0, staged.length, random.below(staged.length + 1)]);
        log.commit(staged.length - count);
        unread.push(staged.subarray(0, count));
        staged = staged.subarray(count);
        if (random.chance(0.1)) {
          log.discardStaged();
          staged = Buffer.alloc(0);
        }

        if (step % 100 !== 99) continue;
        expect(Buffer.concat(log.peekAll(reader)).equals(Buffer.concat(unread))).toBe(true);
        log.advance(reader, log.end - reader.position);
        unread = [];
        expect(log.start).toBe(Math.max(0, log.end - log.window));
        expect(log.memoryBytes).toBeLessThanOrEqual(log.window + 18 * BLOCK_SIZE); // 16 spare, 2 partly used
      }
    },
  );

  test("a larger window does not bring back bytes that had left the window", () => {
    const log = new Backlog();
    log.window = 10;
    log.write(new Uint8Array(100));
    log.window = 50;
    expect(log.start).toBe(90);
  });

  test("random appends, readers and windows never lose or repeat a byte", () => {
    const seed = 20_261_122;
    let state = seed;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
      return Math.floor((state / 2 ** 32) * below);
    };
    const log = new Backlog();
    const readers: LogReader[] = [];
    for (let step = 0; step < repetitions(800, 4000); step++) {
      const choice = random(10);
      if (choice < 5) {
        const from = log.end;
        log.write(
          Uint8Array.from({ length: random(step % 50 === 0 ? 200_000 : 3000) }, (_, i) => byteAt(from + i)),
        );
      } else if (choice === 5 && random(2) === 0) {
        let at = log.end;
        const blocks = Array.from({ length: random(4) }, () =>
          Uint8Array.from({ length: random(3) === 0 ? 65_536 : random(100_000) }, () => byteAt(at++)),
        );
        log.adopt(blocks);
        expect(log.end).toBe(at);
      } else if (choice === 5) {
        log.window = random(300_000);
      } else if (choice === 6 && readers.length < 5) {
        const at = log.start + random(log.end - log.start + 1);
        const reader = log.open(`reader ${step}`, at);
        expect(reader).toBeDefined();
        readers.push(reader as LogReader);
      } else if (choice === 7 && readers.length > 0) {
        log.close(readers.splice(random(readers.length), 1)[0] as LogReader);
      } else {
        for (const reader of readers) {
          const run = log.peek(reader);
          const taken = random(run.length + 1);
          for (let i = 0; i < taken; i += 97) {
            if (run[i] !== byteAt(reader.position + i))
              throw new Error(`seed ${seed}, step ${step}: wrong byte`);
          }
          log.advance(reader, taken);
        }
      }
      for (const reader of readers) expect(reader.position).toBeGreaterThanOrEqual(log.start);
    }
  });
});
