// Tests Snapshot, which writes an RDB file in steps, without forking. If a write is about to change a key
// that the snapshot has not reached, the snapshot saves the key's old value early.
import { describe, expect, test } from "bun:test";
import { Keys } from "../../../src/engine/keys.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { codecOf } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { RdbWriter } from "../../../src/rdb/writer.ts";
import { Snapshot, type SnapshotSource } from "../../../src/rdb/snapshot.ts";
import { repetitions } from "../../support/repetitions.ts";

const bytes = (value: string): Uint8Array => Buffer.from(value);
const text = (value: Uint8Array): string => Buffer.from(value).toString();

/** A keyspace that can be snapshotted into memory. */
class Fixture {
  readonly memory = new Memory({ seed: [1, 2, 3, 4] });
  readonly keys = new Keys(this.memory, () => 0.5);
  readonly rdb = new Rdb(this.memory);
  readonly pieces: Uint8Array[] = [];
  snapshot: Snapshot | undefined;

  set(database: number, key: string, value: string, expireAtMs?: number): void {
    this.prepareWrite(database, key);
    this.keys.setString(bytes(key), bytes(value), expireAtMs === undefined ? {} : { expireAtMs });
  }

  delete(database: number, key: string): void {
    this.prepareWrite(database, key);
    this.keys.delete(bytes(key));
  }

  begin(): Snapshot {
    const source: SnapshotSource = {
      databases: () => [0, 1, 2, 3].filter((database) => this.keys.databases.size(database) > 0),
      sizes: (database) => ({
        keys: this.keys.databases.size(database),
        expires: this.keys.expiry.expiring(database),
      }),
      begin: (database, slot) => this.rdb.beginSlot(database, slot),
    };
    const checksum = (crc: bigint, piece: Uint8Array): bigint => this.rdb.crc64(crc, piece);
    const writer = new RdbWriter(checksum, (piece) => void this.pieces.push(piece.slice()));
    this.snapshot = new Snapshot(source, writer, { createdAtMs: 0, usedMemory: 0, aofBase: false });
    return this.snapshot;
  }

  /** Parses the snapshot into a map from `database/key` to `value@expiry`. Throws on a duplicate key. */
  read(): Map<string, string> {
    const found = new Map<string, string>();
    const reader = new RdbReader(
      {
        aux: () => {},
        resize: () => {},
        collection: () => {
          throw new Error("unexpected collection");
        },
        string: ({ database, key, expireAtMs }, value) => {
          const name = `${database}/${text(key)}`;
          if (found.has(name)) throw new Error(`duplicate key ${name}`);
          found.set(name, `${text(value)}@${expireAtMs}`);
        },
      },
      codecOf(this.rdb),
    );
    for (const piece of this.pieces) reader.feed(piece);
    reader.finish();
    return found;
  }

  private prepareWrite(database: number, key: string): void {
    this.memory.database = database;
    this.snapshot?.prepareSync(this.keys.slotOf(bytes(key)), bytes(key));
  }
}

describe("a snapshot", () => {
  test("of an empty keyspace is a valid file without keys", () => {
    const fixture = new Fixture();
    fixture.begin().complete();
    expect(fixture.read().size).toBe(0);
  });

  test("contains every database, short and long values, integers and expiries", () => {
    const fixture = new Fixture();
    fixture.set(0, "a", "1");
    fixture.set(0, "b", "x".repeat(100_000), 1_900_000_000_123);
    fixture.set(3, "1234567", "-77", 1);
    fixture.begin().complete();
    expect([...fixture.read()].toSorted()).toEqual([
      ["0/a", "1@undefined"],
      ["0/b", `${"x".repeat(100_000)}@1900000000123`],
      ["3/1234567", "-77@1"],
    ]);
  });

  test("saves only the modified key early when a write hits a slot that the snapshot has not reached", () => {
    const fixture = new Fixture();
    const count = 1000;
    for (let i = 0; i < count; i++) fixture.set(0, `{slot}${i}`, "before");
    const snapshot = fixture.begin();
    const { length } = fixture.pieces;
    fixture.set(0, "{slot}7", "after");
    fixture.set(0, "{slot}new", "after");
    fixture.set(0, "{slot}7", "later");
    expect([snapshot.keysDone, fixture.pieces.length]).toEqual([0, length]);
    snapshot.complete();
    const written = Buffer.concat(fixture.pieces).toString("latin1");
    expect(written.match(/\{slot\}\w+.before/g)!.at(-1)).toBe("{slot}7\x06before"); // written after the other keys
    expect(snapshot.keysDone).toBe(count);
    const found = fixture.read();
    expect([found.size, found.get("0/{slot}7")]).toEqual([count, "before@undefined"]);
  });

  test("flushes the keys that it saved early once their buffer is full", () => {
    const fixture = new Fixture();
    const count = 5000;
    for (let i = 0; i < count; i++) fixture.set(0, `key:${i}`, `before ${i}`);
    fixture.begin();
    const { length } = fixture.pieces;
    for (let i = 0; i < count; i++) fixture.set(0, `key:${i}`, "after");
    expect(Buffer.concat(fixture.pieces.slice(length)).length).toBeGreaterThan(65_536);
    fixture.snapshot!.complete();
    expect(fixture.read().get("0/key:4999")).toBe("before 4999@undefined");
  });

  test("contains the state at its start, despite concurrent writes, flushes and SWAPDB", () => {
    const seed = 4711;
    let state = seed;
    const random = (below: number): number => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0;
      return Math.floor((state / 2 ** 32) * below);
    };
    for (let round = 0; round < repetitions(1, 5); round++) {
      const fixture = new Fixture();
      const model = new Map<string, string>();
      const change = (count: number): void => {
        for (let i = 0; i < count; i++) {
          const database = random(3);
          const key = `key:${random(3000)}`;
          if (random(4) === 0) {
            fixture.delete(database, key);
            model.delete(`${database}/${key}`);
          } else {
            const expireAtMs = random(3) === 0 ? 2_000_000_000_000 + i : undefined;
            const value = random(2) === 0 ? String(i) : `value ${i} `.repeat(random(10) + 1);
            fixture.set(database, key, value, expireAtMs);
            model.set(`${database}/${key}`, `${value}@${expireAtMs}`);
          }
        }
      };
      const swap = (a: number, b: number): void => {
        fixture.keys.databases.swap(a, b);
        fixture.snapshot?.onSwapped(a, b);
        const swapped = new Map([[a, b], [b, a]]); // prettier-ignore
        const entries = Array.from(model, ([name, value]) => {
          const [database, key] = name.split("/");
          return [`${swapped.get(Number(database)) ?? database}/${key}`, value] as const;
        });
        model.clear();
        for (const [name, value] of entries) model.set(name, value);
      };
      change(8000);
      const atStart = new Map(model);
      const snapshot = fixture.begin();
      while (!snapshot.isDone) {
        let slots = 50;
        snapshot.step(() => --slots > 0);
        change(30);
        if (random(40) === 0) {
          expect(snapshot.writeDatabase(1, () => true)).toBe(true);
          fixture.keys.databases.flush(1);
          for (const key of model.keys()) if (key.startsWith("1/")) model.delete(key);
        }
        if (random(10) === 0) swap(random(3), random(3));
      }
      const found = fixture.read();
      expect(found.size).toBe(atStart.size);
      for (const [key, value] of atStart) {
        if (found.get(key) !== value)
          throw new Error(`seed ${seed}: ${key} is ${found.get(key)}, expected ${value}`);
      }
    }
  });
});
