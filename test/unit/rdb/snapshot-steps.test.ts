// Tests incremental snapshots of large values and of slots with many keys, with writes and defragmentation
// between the snapshot's steps. The RDB file must contain the state at the start of the snapshot.
import { expect, test } from "bun:test";
import { Keys } from "../../../src/engine/keys.ts";
import { Memory } from "../../../src/engine/memory.ts";
import { Rdb } from "../../../src/engine/rdb.ts";
import { codecOf, KeyspaceSink } from "../../../src/rdb/keyspace-sink.ts";
import { RdbReader } from "../../../src/rdb/reader.ts";
import { Snapshot } from "../../../src/rdb/snapshot.ts";
import { RdbWriter } from "../../../src/rdb/writer.ts";
import { BigValues, DATABASE } from "../../support/engine/big-values.ts";
import { bytesOf } from "../../support/engine/keyspace.ts";
import { type Random, seeded } from "../../support/random.ts";

const BIG = Array.from({ length: 8 }, (_, i) => `{t}big${i}`);
const SMALL = Array.from({ length: 3000 }, (_, i) => `{t}small${i}`);

class Fixture extends BigValues {
  snapshot: Snapshot | undefined;
  readonly pieces: Uint8Array[] = [];
  /** Maximum number of bytes written by one step. */
  maxStepBytes = 0;
  #written = 0;

  begin(): Snapshot {
    const { keys, rdb } = this;
    const source = {
      databases: () => [DATABASE],
      sizes: (database: number) => ({
        keys: keys.databases.size(database),
        expires: keys.expiry.expiring(database),
      }),
      begin: (database: number, slot: number) =>
        keys.slots.countInSlot(slot, database) === 0 ? undefined : rdb.beginSlot(database, slot),
    };
    const write = (piece: Uint8Array): void => {
      this.pieces.push(piece.slice());
      this.#written += piece.length;
    };
    const writer = new RdbWriter((crc, piece) => rdb.crc64(crc, piece), write);
    this.snapshot = new Snapshot(source, writer, { createdAtMs: 0, usedMemory: 0, aofBase: false });
    return this.snapshot;
  }

  step(snapshot: Snapshot): void {
    const before = this.#written;
    snapshot.step(() => false);
    this.maxStepBytes = Math.max(this.maxStepBytes, this.#written - before);
  }

  /** Advances the snapshot until the key may be modified. */
  prepare(key: string): void {
    const slot = this.keys.slotOf(bytesOf(key));
    while (this.snapshot?.prepare(slot, bytesOf(key)) === false) this.step(this.snapshot);
    this.memory.database = DATABASE;
  }

  digest(key: string): string {
    return Buffer.from(this.rdb.digestOf(this.keys.copyIn(bytesOf(key)))).toString("hex");
  }

  /**
   * Performs a random operation: a client write, defragmentation, lazy freeing or a simulated expiry. For an
   * expiry, returns the expired key.
   */
  disturb(): string | undefined {
    const { random, memory } = this;
    const key = random.pick(random.chance(0.05) ? BIG : SMALL);
    return random.pick([
      () => {
        this.prepare(key);
        this.must("set", key, "changed");
      },
      () => {
        this.prepare(key);
        this.must("del", key);
      },
      () => {
        for (let i = 0; i < 20; i++) {
          const fresh = `{t}new${random.below(5000)}`;
          this.prepare(fresh);
          this.must("set", fresh, "x".repeat(random.below(100)));
        }
      },
      () => {
        for (let i = 0; i < 200; i++) {
          const gone = random.pick(SMALL);
          this.prepare(gone);
          this.must("del", gone);
        }
      },
      () => {
        if (memory.beginDefrag()) while (memory.defrag(3000) && random.chance(0.97)) continue;
        memory.endDefrag();
      },
      () => void this.keys.reclaim.release(50),
      () => {
        this.must("del", key); // like an expiry, this does not call `prepare`
        return key;
      },
    ])() as string | undefined;
  }
}

/** Loads the snapshot and returns a function that gives a key's digest. Throws on a duplicate key. */
function load(pieces: readonly Uint8Array[]): (key: string) => string {
  const memory = new Memory({ seed: [5, 6, 7, 8] });
  const [keys, rdb] = [new Keys(memory, () => 0.5), new Rdb(memory)];
  const parts = { memory, keys, rdb, loadedDatabases: 16 };
  const seen = new Set<string>();
  const shouldKeep = ({ key }: { readonly key: Uint8Array }): boolean => {
    const text = Buffer.from(key).toString();
    if (seen.has(text)) throw new Error(`duplicate key ${text}`);
    seen.add(text);
    return true;
  };
  const sink = new KeyspaceSink(parts, { aux: () => {}, shouldKeep });
  const reader = new RdbReader(sink, codecOf(rdb));
  for (const piece of pieces) reader.feed(piece);
  reader.finish();
  memory.database = DATABASE;
  return (key) => Buffer.from(rdb.digestOf(keys.copyIn(bytesOf(key)))).toString("hex");
}

function fill(fixture: Fixture, random: Random): void {
  for (const key of BIG) if (random.chance(0.8)) fixture.fill(key);
  for (const key of SMALL) if (random.chance(0.7)) fixture.must("set", key, `value of ${key}`);
}

test("the file contains the state at the start of the snapshot", () =>
  seeded((random) => {
    for (let round = 0; round < 3; round++) {
      const fixture = new Fixture(random);
      fill(fixture, random);
      const all = [...BIG, ...SMALL];
      const atStart = new Map(all.map((key) => [key, fixture.digest(key)]));
      const gone = new Set<string>();
      const snapshot = fixture.begin();
      while (!snapshot.isDone) {
        for (let i = random.below(4); i > 0; i--) {
          const key = fixture.disturb();
          if (key !== undefined) gone.add(key);
        }
        fixture.step(snapshot);
      }
      const digestOf = load(fixture.pieces);
      const nothing = "0".repeat(40);
      for (const [key, digest] of atStart) {
        const found = digestOf(key);
        if (found !== digest && !(gone.has(key) && found === nothing))
          throw new Error(`${key} has digest ${found}, expected ${digest}`);
      }
      for (let i = 0; i < 5000; i++)
        if (digestOf(`{t}new${i}`) !== nothing)
          throw new Error(`{t}new${i} was created after the snapshot started but is in the file`);
      // A step writes a 64 KiB chunk, and possibly one more string and the keys that were buffered in the
      // meantime.
      expect(fixture.maxStepBytes).toBeLessThan(600_000);
    }
  }));

test("aborting a snapshot in the middle of a large value leaks no memory", () =>
  seeded((random) => {
    const fixture = new Fixture(random);
    fixture.must("set", "{t}small", "1");
    const before = fixture.memory.usedBytes;
    for (const key of BIG) fixture.fill(key);
    const snapshot = fixture.begin();
    for (let steps = random.below(40); steps > 0 && !snapshot.isDone; steps--) fixture.step(snapshot);
    for (const key of BIG) fixture.must("del", key);
    snapshot.close();
    while (fixture.keys.reclaim.release(1000)) continue;
    // An earlier XREADGROUP may have left a large buffer of commands to propagate. Run another stream
    // command, which replaces that buffer.
    fixture.must("xadd", "{t}small stream", "*", "field", "value");
    expect(fixture.memory.usedBytes - before).toBeLessThan(1_200_000); // allows for the output buffer
  }));
