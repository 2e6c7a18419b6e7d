// The loader appends elements and sorts them at the end. The result must equal that of adding them by commands.
import { expect, test } from "bun:test";
import { RDB_VERSION_NEWEST } from "../../../assembly/rdb/format.ts";
import { seeded } from "../../support/random.ts";
import { length, payload, setForms, streamForms, text } from "../../support/rdb/rdbforms.ts";
import { Engine } from "../assembly/field-expiry/engine.ts";

test.each([2 ** 15, 2 ** 31, 2 ** 52])("integers below %d", (limit) =>
  seeded((random) => {
    const engine = new Engine();
    const draw = (): string => String(Math.round((random.unit() * 2 - 1) * (limit - 1)));
    const integers = [...new Set(["1", ...Array.from({ length: 20 }, draw)])];
    for (const members of [integers, [...integers, "text", "0.5"]]) {
      engine.must("RESTORE", "loaded", 0, payload(setForms(members)[0]!), "REPLACE");
      for (const member of members) engine.must("SADD", "added", member);
      expect(engine.ask("SMEMBERS", "loaded")).toEqual(engine.ask("SMEMBERS", "added"));
      expect(engine.dump("loaded", RDB_VERSION_NEWEST)).toEqual(engine.dump("added", RDB_VERSION_NEWEST));
    }
  }),
);

test("hash fields with distinct, equal and no expiry times", () =>
  seeded((random) => {
    const engine = new Engine({ nowMs: 1 });
    const times = Array.from({ length: 30 }, (_, i) => (i === 0 ? 10 : random.below(5) * 10));
    const fields = times.flatMap((atMs, i) => length(atMs).concat(text(`f${i}`), text("v")));
    engine.must("RESTORE", "loaded", 0, payload([22, ...length(times.length), ...fields], 12));
    for (const [i, atMs] of times.entries()) {
      engine.must("HSET", "added", `f${i}`, "v");
      if (atMs > 0) engine.must("HPEXPIREAT", "added", atMs, "FIELDS", 1, `f${i}`);
    }
    expect(engine.ask("HKEYS", "loaded")).toEqual(engine.ask("HKEYS", "added"));
    expect(engine.dump("loaded", RDB_VERSION_NEWEST)).toEqual(engine.dump("added", RDB_VERSION_NEWEST));
  }));

test("consumer groups and consumers", () => {
  const engine = new Engine();
  const [loaded, sorted] = [
    ["b", "c", "a"],
    ["a", "b", "c"],
  ].map((names) => {
    const consumers = new Map(names.map((name) => [name, []]));
    const [form] = streamForms(
      [[1, 0, "f", "v"]],
      names.map((name) => [name, consumers]),
    );
    engine.must("RESTORE", "s", 0, payload(form!), "REPLACE");
    return engine.dump("s", RDB_VERSION_NEWEST);
  });
  expect(loaded).toEqual(sorted!);
});
