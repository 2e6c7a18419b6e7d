// Tests the list in which the engine tracks the keys of a running MIGRATE command. A short list is searched
// linearly, and a long list has an index.
import { expect, test } from "bun:test";
import { Keyspace } from "../../support/engine/keyspace.ts";
import { seeded } from "../../support/random.ts";

for (const count of [1, 2, 63, 64, 65, 66, 127, 128, 129, 3000]) {
  test(`a list of ${count} names contains only existing keys, sends duplicates twice, and deletes only acknowledged keys`, async () => {
    await seeded((random) => {
      const space = new Keyspace(random.seed);
      const distinct = Array.from(
        { length: count },
        (_, i) => `${"k".repeat(random.pick([0, 1, 7, 300]))}${i}`,
      );
      const names = distinct.map((name) => (random.chance(0.1) ? random.pick(distinct) : name));
      const existing = new Set(distinct.filter(() => random.chance(0.8)).concat(names[0]!));
      for (const name of existing) space.put(name, "value");
      space.must("mget", ...names);
      const moving = space.keys.moving(1, names.length + 1)!;
      const named = new Set(names.filter((name) => existing.has(name)));
      const has = (name: string): boolean => moving.has(space.keys.copyIn(Buffer.from(name)));
      for (const name of [...distinct, "", "k", "another"]) expect(has(name), name).toBe(named.has(name));
      while (moving.pack(true, true) !== "all") continue;
      const sent = names.filter((name) => existing.has(name));
      const ackCount = random.pick([0, 1, sent.length >> 1, sent.length - 1, sent.length]);
      moving.drop(ackCount);
      const gone = moving.deletedKeys().map((name) => Buffer.from(name).toString());
      expect(gone).toEqual(sent.slice(0, ackCount));
      for (const name of named)
        expect(space.run("exists", name), name).toBe(gone.includes(name) ? ":0\r\n" : ":1\r\n");
      moving.close();
    });
  });
}
