// The loader keeps a valid listpack as it is, and sizes a hashtable in advance. The result must equal that of
// adding the elements one by one, and duplicates must still be refused.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { RDB_VERSION_NEWEST } from "../../../assembly/rdb/format.ts";
import { seeded } from "../../support/random.ts";
import {
  hashForms,
  listpack,
  payload,
  setForms,
  string,
  text,
  zsetForms,
} from "../../support/rdb/rdbforms.ts";
import type { Plain } from "../../support/resp.ts";
import { Engine } from "../assembly/field-expiry/engine.ts";

const BAD_FORMAT = "-ERR Bad data format";
const restore = (engine: Engine, form: readonly number[]): Plain =>
  engine.ask("RESTORE", "key", 0, payload(form), "REPLACE");
const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `name:${i}`);

/** Returns a listpack of encoded bodies, each shorter than 128 bytes. */
function listpackOf(bodies: readonly (readonly number[])[]): number[] {
  const elements = bodies.flatMap((body) => body.concat(body.length));
  return [elements.length + 7, 0, 0, 0, bodies.length, 0, ...elements, 255];
}

function createEngine(): Engine {
  const engine = new Engine();
  engine.memory.setU32(abi.STATE_SET_MAX_INTSET, 512);
  engine.memory.setU32(abi.STATE_SET_MAX_ENTRIES, 128);
  engine.memory.setU32(abi.STATE_SET_MAX_VALUE, 64);
  return engine;
}

test("a duplicate of any length is found, and members that differ in one byte are distinct", () =>
  seeded((random) => {
    const engine = createEngine();
    for (let length = 0; length <= 70; length++) {
      const member = "m".repeat(length);
      const similar = Array.from({ length }, (_, i) => `${member.slice(0, i)}n${member.slice(i + 1)}`);
      const members = random.shuffle([member, ...similar, ...names(random.below(20))]);
      expect(restore(engine, setForms(members)[1]!)).toBe("OK");
      const repeated = random.shuffle([...members, member]);
      for (const form of [...setForms(repeated), ...hashForms(repeated.map((field) => [field, "v"]))])
        expect(restore(engine, form)).toBe(BAD_FORMAT);
    }
  }));

test("an integer is the same member in every encoding", () => {
  const engine = createEngine();
  const seven = [[7], [0xc0, 7], [0xf1, 7, 0], [0xf3, 7, 0, 0, 0], [0x81, 0x37], [0xe0, 1, 0x37]];
  const word = [0x81, 0x61];
  for (const one of seven) {
    expect(restore(engine, [20, ...string(listpackOf([word, one]))])).toBe("OK");
    expect(engine.ask("SISMEMBER", "key", "7")).toBe(1);
    for (const other of seven) {
      expect(restore(engine, [20, ...string(listpackOf([one, word, other]))])).toBe(BAD_FORMAT);
      expect(restore(engine, [16, ...string(listpackOf([one, word, other, word]))])).toBe(BAD_FORMAT);
    }
  }
  expect(restore(engine, [20, ...string(listpackOf([word, [0xe0, 1, 0x61]]))])).toBe(BAD_FORMAT);
  expect(restore(engine, [20, ...string(listpackOf([[0xe0, 1, 0x61]]))])).toBe("OK");
  expect(engine.ask("SISMEMBER", "key", "a")).toBe(1);
});

test("the element count in a listpack's header must be right or unknown", () => {
  const engine = createEngine();
  for (const type of [16, 20]) {
    for (const count of [0, 2, 3, 4, 6, 65_534, 65_535]) {
      const bytes = listpack(names(4)).toSpliced(4, 2, count & 255, count >> 8);
      expect(restore(engine, [type, ...string(bytes)])).toBe(
        count === 4 || count === 65_535 ? "OK" : BAD_FORMAT,
      );
    }
  }
});

test("a set listpack gets the encoding of its members", () => {
  const engine = createEngine();
  const sets = [
    names(128),
    names(129),
    ["a", "x".repeat(64)],
    ["a", "x".repeat(65)],
    ["a", "9", "1", "1000"],
  ];
  for (const members of sets) {
    const [byMember, asListpack] = setForms(members).map((form) => {
      expect(restore(engine, form)).toBe("OK");
      const usage = engine.ask("MEMORY", "USAGE", "key", "SAMPLES", 0);
      return [engine.ask("OBJECT", "ENCODING", "key"), usage, engine.dump("key", RDB_VERSION_NEWEST)];
    });
    expect(asListpack).toEqual(byMember!);
  }
});

test.each([129, 4611, 4612, 7000])("a hashtable of %d elements is like one that has grown", (count) => {
  const engine = createEngine();
  const members = names(count);
  expect(restore(engine, setForms(members)[0]!)).toBe("OK");
  for (let at = 0; at < count; at += 100) engine.must("SADD", "grown", ...members.slice(at, at + 100));
  expect(engine.ask("SMEMBERS", "key")).toEqual(engine.ask("SMEMBERS", "grown"));
  expect(restore(engine, zsetForms(members.map((member, i) => [member, -(i >> 1)]))[1]!)).toBe("OK");
  expect(engine.ask("ZRANK", "key", "name:0")).toBe(count - 2);
  engine.check();
});

test("a false element count is refused", () => {
  const engine = createEngine();
  for (const type of [2, 4, 5])
    expect(restore(engine, [type, 0x81, ...Array<number>(8).fill(255), ...text("a")])).toBe(BAD_FORMAT);
  engine.check();
});
