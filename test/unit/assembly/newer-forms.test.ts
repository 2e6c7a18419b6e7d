// Tests the commands and options of Redis 8.10, which no peer has, against models.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, type Plain, plain } from "../../support/resp.ts";

const call = (engine: InProcess, ...args: Argument[]): Plain => plain(engine.run(...args).reply.value);
const ask = (engine: InProcess, line: string): Plain => call(engine, ...line.split(" "));
const FAR_MS = 4e12;

test("LMOVEM and its records move what a model does", () =>
  seeded((random) => {
    const [master, replica] = [new InProcess(), new InProcess()];
    master.memory.setU32(abi.STATE_LIST_MAX_LISTPACK_SIZE, 5);
    master.memory.setU32(abi.STATE_LIST_COMPRESS_DEPTH, 1);
    const write = (...args: Argument[]): Plain => {
      const { reply, records } = master.must(...args);
      for (const record of records) replica.must(...record);
      return plain(reply.value);
    };
    const lists: Record<string, string[]> = { a: [], b: [] };
    for (let step = 0; step < repetitions(1000, 50_000); step++) {
      const [source, target] = [random.pick(["a", "b"]), random.pick(["a", "b"])];
      if (random.chance(0.3)) {
        const element = random.pick([
          "",
          `${step}`,
          `\r\n$${step}`,
          `${step}`.padEnd(random.below(1500), "x"),
        ]);
        write("RPUSH", source, element);
        write("PEXPIREAT", source, FAR_MS);
        lists[source]!.push(element);
      }
      if (lists[source]!.length > 40) {
        write("DEL", source);
        lists[source] = [];
      }
      const [from, to] = [random.pick(["LEFT", "RIGHT"]), random.pick(["LEFT", "RIGHT"])];
      const [selector, ordering] = [random.pick(["COUNT", "EXACTLY"]), random.pick(["OBO", "BULK"])];
      const count = random.pick([1, 2, 7, 20, 2 ** 40]);
      const available = lists[source]!.length;
      const taken = selector === "COUNT" || count <= available ? Math.min(count, available) : 0;
      const popped = Array.from({ length: taken }, () =>
        lists[source]![from === "LEFT" ? "shift" : "pop"]()!,
      );
      const isBackward = ordering === "OBO" ? to === "LEFT" : from === "RIGHT";
      const moved = isBackward ? popped.toReversed() : popped;
      lists[target]![to === "LEFT" ? "unshift" : "push"](...moved);
      expect(write("LMOVEM", source, target, from, to, selector, count, ordering)).toEqual(
        taken > 0 ? moved : null,
      );
      for (const [key, list] of Object.entries(lists)) {
        for (const engine of [master, replica]) expect(call(engine, "LRANGE", key, 0, -1)).toEqual(list);
        expect(call(replica, "PEXPIRETIME", key)).toBe(call(master, "PEXPIRETIME", key));
      }
    }
  }));

test("SUNIONCARD and SDIFFCARD count what SUNION and SDIFF return", () =>
  seeded((random) => {
    const engine = new InProcess();
    engine.memory.setU32(abi.STATE_SET_MAX_INTSET, 20);
    for (let round = 0; round < repetitions(300, 10_000); round++) {
      const [key, prefix, range] = [random.below(5), random.pick(["", "m"]), random.pick([5, 300])];
      if (random.chance(0.5)) engine.must("DEL", key);
      engine.must(
        "SADD",
        key,
        ...Array.from({ length: random.between(1, range) }, () => prefix + random.below(range)),
      );
      const keys = Array.from({ length: random.between(1, 6) }, () => random.below(6));
      const limit = random.pick([0, 1, 4, 100, 2 ** 32]);
      for (const [name, ...options] of [["SUNION"], ["SUNION", "APPROX"], ["SDIFF"]]) {
        const { length } = call(engine, name!, ...keys) as Plain[];
        expect(call(engine, `${name}CARD`, keys.length, ...keys, ...options)).toBe(length);
        expect(call(engine, `${name}CARD`, keys.length, ...keys, "LIMIT", limit, ...options)).toBe(
          Math.min(length, limit || Infinity),
        );
      }
    }
  }));

function withStreams(): InProcess {
  const engine = new InProcess();
  for (const key of ["s", "t"]) {
    for (const id of [1, 2, 3]) engine.must("XADD", key, id, "f", "v".repeat(100));
    engine.must("XGROUP", "CREATE", key, "g", 0);
  }
  return engine;
}

/** Returns the number of entries of each stream in a reply. */
const sizesOf = (reply: Plain): number[] =>
  (reply as [string, Plain[]][]).map(([, entries]) => entries.length);

test.each([
  ["MAXCOUNT 2", [2]],
  ["MAXCOUNT 3", [3]],
  ["MAXCOUNT 4", [3, 1]],
  ["MAXCOUNT 3 COUNT 2", [2, 1]],
  ["MAXSIZE 1", [1]],
  // Each entry takes 132 bytes.
  ["MAXSIZE 132", [1]],
  ["MAXSIZE 133", [2]],
  ["MAXSIZE 500 MAXCOUNT 5", [3, 1]],
  ["MAXSIZE 9000 MAXCOUNT 5", [3, 2]],
])("XREAD and XREADGROUP with %s", (options, sizes) => {
  const engine = withStreams();
  expect(sizesOf(ask(engine, `XREAD ${options} STREAMS s t 0 0`))).toEqual(sizes);
  expect(sizesOf(ask(engine, `XREADGROUP GROUP g c ${options} STREAMS s t > >`))).toEqual(sizes);
  const pending = ["s", "t"].map((key) => (ask(engine, `XPENDING ${key} g`) as Plain[])[0]);
  expect(pending.filter(Boolean)).toEqual(sizes);
  engine.must(..."XREADGROUP GROUP g c STREAMS s t > >".split(" "));
  expect(sizesOf(ask(engine, `XREADGROUP GROUP g c ${options} STREAMS s t 0 0`))).toEqual(sizes);
});

test("MAXCOUNT includes the entries that CLAIM takes", () => {
  const engine = withStreams();
  engine.must(..."XREADGROUP GROUP g c COUNT 2 STREAMS s t > >".split(" "));
  expect(sizesOf(ask(engine, "XREADGROUP GROUP g d CLAIM 0 MAXCOUNT 4 STREAMS s t > >"))).toEqual([3, 1]);
});

test.each([
  ["LMOVEM l m LEFT UP", "-ERR syntax error"],
  ["LMOVEM l m LEFT LEFT COUNT 1", "-ERR syntax error"],
  ["LMOVEM l m LEFT LEFT COUNT 1 ALL", "-ERR syntax error"],
  ["LMOVEM l m LEFT LEFT EXACTLY 0 OBO", "-ERR count should be greater than 0"],
  ["LMOVEM l s LEFT LEFT", "-WRONGTYPE"],
  ["LMOVEM s l LEFT LEFT", "-WRONGTYPE"],
  ["BLMOVEM l m LEFT LEFT 0 COUNT x OBO", "-ERR count should be greater than 0"],
  ["BLMOVEM none m LEFT LEFT 0 COUNT 1 ALL", "-ERR syntax error"],
  ["BLMOVEM l m LEFT LEFT -1", "-ERR timeout is negative"],
  ["BLMOVEM s m LEFT LEFT 0", "-WRONGTYPE"],
  ["SDIFFCARD 1 a APPROX", "-ERR syntax error"],
  ["SDIFFCARD 0 a", "-ERR numkeys should be greater than 0"],
  ["SUNIONCARD 1 a LIMIT -1", "-ERR LIMIT can't be negative"],
  ["SUNIONCARD 2 a l", "-WRONGTYPE"],
  ["XREAD MAXCOUNT 0 STREAMS s 0", "-ERR MAXCOUNT must be a positive integer"],
  ["XREAD MAXSIZE x STREAMS s 0", "-ERR MAXSIZE must be a positive integer"],
  ["XREAD MAXCOUNT 1 COUNT 2 STREAMS s 0", "-ERR MAXCOUNT must be greater than or equal to COUNT"],
])("%s is refused", (line, error) => {
  const engine = withStreams();
  engine.must("RPUSH", "l", "x");
  expect(ask(engine, line)).toStartWith(error);
  expect(ask(engine, "LMOVEM l m LEFT LEFT")).toEqual(["x"]);
});
