// Generates test scripts for the generic key commands, which rename, copy, overwrite, expire or delete whole
// values. A test script is a list of requests (see script.ts). The values are lists, hashes, sets, sorted
// sets and strings around the sizes at which their encoding changes.
import type { Random } from "../../support/random.ts";
import { hashes } from "./hashes.ts";
import { lists } from "./lists.ts";
import type { Args, Fixture, ScriptGenerator } from "./script.ts";
import { sets } from "./sets.ts";
import { around } from "../harness/sizes.ts";
import { sortedSets } from "./sortedsets.ts";
import { strings } from "./strings.ts";

const TYPES = [lists, hashes, sets, sortedSets, strings] as const;

const two = (random: Random, { key, other }: Fixture): string[] =>
  random.pick([[key, other], [other, key], [key, key], [key, `${key}.longer`]]); // prettier-ignore

/**
 * Returns a generator of expiry commands. The times are far apart, so that the delay between two requests
 * cannot change the outcome of GT or LT.
 */
const expire = (name: string, far: number) => (random: Random, fixture: Fixture): Args => [name, fixture.key, random.chance(0.1) ? -1 : Math.floor(far * (1 + random.unit())), ...random.pick([[], [], ["NX"], ["XX"], ["GT"], ["LT"]])]; // prettier-ignore

const restore = (name: string) => (random: Random, fixture: Fixture): Args => [name, random.pick([fixture.key, fixture.other]), random.pick([0, 100_000_000]), random.pick(DUMPS), ...random.pick([[], ["REPLACE"]])]; // prettier-ignore

/** RESTORE payloads: a one-letter string, a set of three integers, and an invalid payload. */
const DUMPS = [
  "0001610a00bffeef9b8f367db4",
  "0b0e02000000030000000100020003000a00a5025ce26d6e4d1b",
  "00016100",
].map((hex) => Buffer.from(hex, "hex"));

export const keys: ScriptGenerator = {
  name: "a key",
  sizes: [1, 2, ...around(16, 44, 62, 64, 128, 255, 1024)],
  rareSizes: [...around(512, 8192, 65536), 2000],
  settings: (random) => Object.assign({}, ...TYPES.map((type) => type.settings(random))) as Record<string, string>,
  fixture: (random, size, key, other) => {
    const type = random.pick(TYPES);
    const fixture = type.fixture(random, type === lists || type === strings ? size : Math.min(size, 513), key, other);
    return random.chance(0.5) ? fixture : { ...fixture, build: [...fixture.build, ...random.pick(TYPES).fixture(random, 8, other, "copy").build] };
  },
  commands: {
    copy: (random, fixture) => ["COPY", ...two(random, fixture), ...random.pick([[], ["REPLACE"]])],
    rename: (random, fixture) => ["RENAME", ...two(random, fixture)],
    renamenx: (random, fixture) => ["RENAMENX", ...two(random, fixture)],
    move: (random, fixture) => ["MOVE", fixture.key, random.pick([1, 0])],
    del: (random, fixture) => ["DEL", ...two(random, fixture)],
    unlink: (random, fixture) => ["UNLINK", ...two(random, fixture)],
    expire: expire("EXPIRE", 1_000_000),
    pexpire: expire("PEXPIRE", 1_000_000_000),
    expireat: expire("EXPIREAT", 4_000_000_000),
    pexpireat: expire("PEXPIREAT", 4_000_000_000_000),
    persist: (_, fixture) => ["PERSIST", fixture.key],
    restore: restore("RESTORE"),
    "restore-asking": restore("RESTORE-ASKING"),
    swapdb: () => ["SWAPDB", 0, 1],
    flushdb: () => ["FLUSHDB"],
    flushall: (random) => ["FLUSHALL", random.pick(["SYNC", "ASYNC"])],
    sort: (random, fixture) => ["SORT", fixture.key, "ALPHA", ...random.pick<Args>([[], ["DESC"], ["LIMIT", 0, 60]]), "STORE", random.pick([fixture.key, fixture.other])],
  },
  reads: (_, fixture) => [["TYPE", fixture.key], ["EXISTS", fixture.key, fixture.other], ["EXPIRETIME", "none"]],
}; // prettier-ignore
