// Generates test scripts for streams around the entry and byte limits of a listpack node. A test script is a
// list of requests (see script.ts). Each stream has a consumer group that has read half of the entries.
import type { Random } from "../../support/random.ts";
import { around, textOf } from "../harness/sizes.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";

/** Returns a random entry ID. The initial entries have the IDs 1-0 to `size`-0. */
const id = (random: Random, { size }: Fixture): string =>
  `${random.pick([1, size >> 1, Math.max(1, size - 1), size, size + 1, random.between(1, size + 1)])}-0`;

const ids = (random: Random, fixture: Fixture): string[] =>
  Array.from({ length: random.pick([1, 1, 2, 10]) }, () => id(random, fixture));

const policy = (random: Random): string => random.pick(["KEEPREF", "DELREF", "ACKED"]);

/** Returns an XADD ID above all initial entries. */
const next = ({ size }: Fixture): string => `${size + 1000}-*`;

const trimThreshold = (random: Random, fixture: Fixture): Args => [
  ...random.pick([["MAXLEN", random.pick([0, 1, fixture.size >> 1, fixture.size - 1])], ["MINID", id(random, fixture)]]),
]; // prettier-ignore

export const streams: ScriptGenerator = {
  name: "a stream",
  sizes: [1, 2, 3, 4, 5, 6, 9, 10, 11, 20, 21, ...around(50, 100)],
  rareSizes: around(200),
  settings: (random) => ({
    "stream-node-max-entries": random.pick(["1", "5", "10", "100", "0"]),
    "stream-node-max-bytes": random.pick(["60", "300", "4096", "4096", "0"]),
  }),
  fixture: (random, size, key, other) => {
    const parts = Array.from({ length: size }, () => textOf(random, random.pick([1, 1, 3, 20, 63, 64, 65])));
    const fields = random.pick([["a"], ["a", "b"]]);
    const build = parts.map((value, i) => ["XADD", key, `${i + 1}-0`, ...fields.flatMap((field) => [field, value])]);
    const group = [["XGROUP", "CREATE", key, "g", 0], ["XREADGROUP", "GROUP", "g", "ann", "COUNT", Math.max(1, size >> 1), "STREAMS", key, ">"]];
    return { key, other, size, parts, build: [...build, ...group] };
  },
  commands: {
    xadd: (random, fixture) => ["XADD", fixture.key, ...random.pick([[], ["MAXLEN", "~", fixture.size >> 1], ["MAXLEN", fixture.size]]), next(fixture), "a", random.pick(fixture.parts)],
    xdel: (random, fixture) => ["XDEL", fixture.key, ...ids(random, fixture)],
    xtrim: (random, fixture) => ["XTRIM", fixture.key, ...trimThreshold(random, fixture)],
    xsetid: (random, fixture) => ["XSETID", fixture.key, `${fixture.size + random.pick([2000, 3000])}-0`],
    xreadgroup: (random, fixture) => ["XREADGROUP", "GROUP", "g", random.pick(["ann", "bob"]), "COUNT", random.pick([1, 5, 1000]), "STREAMS", fixture.key, random.pick([">", ">", "0"])],
    xack: (random, fixture) => ["XACK", fixture.key, "g", ...ids(random, fixture)],
    xnack: (random, fixture) => ["XNACK", fixture.key, "g", "FAIL", "IDS", 1, id(random, fixture)],
    xackdel: (random, fixture) => ["XACKDEL", fixture.key, "g", policy(random), "IDS", 1, id(random, fixture)],
    xdelex: (random, fixture) => ["XDELEX", fixture.key, policy(random), "IDS", 1, id(random, fixture)],
    xcfgset: (random, fixture) => ["XCFGSET", fixture.key, "IDMP-MAXSIZE", random.pick([1, 100])],
    // A record for an old ID expires in the background, so no message is recorded twice.
    xidmprecord: (random, fixture) => ["XIDMPRECORD", fixture.key, "producer", random.bytes(8), id(random, fixture)],
    xclaim: (random, fixture) => ["XCLAIM", fixture.key, "g", "bob", 0, ...ids(random, fixture), ...random.pick([[], ["FORCE"], ["JUSTID"]])],
    xautoclaim: (random, fixture) => ["XAUTOCLAIM", fixture.key, "g", "bob", 0, id(random, fixture), "COUNT", random.pick([1, 10, 1000])],
  },
  reads: (random, fixture) => [
    ["XLEN", fixture.key],
    ["XPENDING", fixture.key, "g"],
    [random.pick(["XRANGE", "XREVRANGE"]), fixture.key, ...random.pick([["-", "+"], [id(random, fixture), id(random, fixture)]]), "COUNT", 5],
  ],
}; // prettier-ignore
