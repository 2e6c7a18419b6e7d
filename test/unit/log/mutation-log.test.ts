// Tests the mutation log, which propagates each keyspace change to its readers as a record (a RESP command).
// A unit is a group of records that must be applied atomically.
import { expect, test } from "bun:test";
import { NO_SLOT } from "../../../assembly/abi.ts";
import { MutationLog, type LogRecord, type RecordReader } from "../../../src/log/mutation-log.ts";
import type { Node } from "../../../src/server/node.ts";
import { fileScope } from "../../support/cleanup.ts";
import { bareNode, Peer } from "../../support/node.ts";
import { type Random, seeded } from "../../support/random.ts";
import { encodeRequest } from "../../support/resp.ts";
import { bytesOfRecord } from "../../support/replication/log-records.ts";

const scope = fileScope();
const TAGS = ["{a}", "{b}", "{c}"] as const;
const KEYS = TAGS.flatMap((tag) => [1, 2, 3].map((n) => `${tag}${n}`));

/** A reader that stores each record with its slot. */
class SlotReader implements RecordReader {
  readonly wantsRecords = true;
  readonly bySlot = true;
  readonly #records: (readonly [slot: number, bytes: Buffer])[] = [];
  units = 0;

  beginUnit(): void {
    this.units++;
  }

  endUnit(): void {
    this.units--;
  }

  append(database: number, slot: number, record: LogRecord): void {
    expect(database).toBe(0);
    this.#records.push([slot, bytesOfRecord(record)]);
  }

  /**
   * Returns the records of the slot `wanted`. Includes the records that have no slot, such as FLUSHALL,
   * because they apply to all slots.
   */
  of(wanted: number): readonly Buffer[] {
    return this.#records.filter(([slot]) => slot === wanted || slot === NO_SLOT).map(([, bytes]) => bytes);
  }
}

function write(random: Random): string[] {
  const key = random.pick(KEYS);
  const word = (): string => random.pick(["1", "2", "abc", "x".repeat(random.below(3000))]);
  return random.pick([
    () => ["SET", key, word()],
    () => ["SET", key, word(), "PX", "100000"],
    () => ["GETDEL", key],
    () => ["DEL", key],
    () => ["RPUSH", `${key}l`, word(), word()],
    () => ["LPOP", `${key}l`],
    () => ["SADD", `${key}s`, word(), word(), word()],
    () => ["SPOP", `${key}s`],
    () => ["EXPIRE", key, "1000"],
    () => ["RENAME", `${key}l`, `${key}m`],
    () => ["GET", key],
    () => (random.chance(0.05) ? ["FLUSHALL"] : ["PING"]),
  ])();
}

const digests = ({ layers, keys }: Node, tag: string): string[] =>
  KEYS.filter((key) => key.startsWith(tag)).flatMap((key) =>
    ["", "l", "s", "m"].map((kind) => {
      const digest = layers.base.rdb.digestOf(keys.copyIn(Buffer.from(key + kind)));
      return Buffer.from(digest).toString("hex");
    }),
  );

test("replaying the records of one slot reproduces that slot", () =>
  seeded((random) => {
    const node = bareNode(scope);
    const reader = new SlotReader();
    node.layers.base.mutations.add(reader);
    const peer = new Peer(node);
    for (let round = 0; round < 60; round++) {
      const requests = Array.from({ length: random.between(1, 30) }, () => write(random));
      const isUnit = random.chance(0.3);
      const all = isUnit ? [["MULTI"], ...requests, ["EXEC"]] : requests;
      void peer.chunk(Buffer.concat(all.map((words) => encodeRequest(words)))); // RENAME may fail
      expect(reader.units).toBe(0);
    }
    node.layers.writes.frame.run(() => node.layers.writes.changes.flush());
    for (const tag of TAGS) {
      const slot = node.keys.slotOf(Buffer.from(tag));
      expect(reader.of(slot).length).toBeGreaterThan(10);
      const other = bareNode(scope);
      new Peer(other).mustChunk(Buffer.concat(reader.of(slot)));
      expect(digests(other, tag)).toEqual(digests(node, tag));
    }
  }));

test("a reader that starts in the middle of a unit receives beginUnit and endUnit", () => {
  const log = new MutationLog();
  const calls: string[] = [];
  const reader = (name: string) => ({
    wantsRecords: name === "first",
    bySlot: false,
    beginUnit: () => void calls.push(`${name} (`),
    append: () => void calls.push(`${name} .`),
    endUnit: () => void calls.push(`${name} )`),
  });
  const [first, second, third] = [reader("first"), reader("second"), reader("third")];
  for (const each of [first, second, third]) log.add(each);
  log.beginUnit();
  log.append(0, 0, new Uint8Array(0));
  second.wantsRecords = true;
  log.append(0, 0, new Uint8Array(0));
  third.wantsRecords = true;
  log.endUnit();
  log.append(0, 0, new Uint8Array(0));
  const wanted = "first ( first . first . second ( second . first ) second ) first . second . third .";
  expect(calls.join(" ")).toBe(wanted);
});
