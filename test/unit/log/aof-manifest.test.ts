// Tests the AOF manifest: parsing, formatting, rejection of invalid manifests, and the file changes of a
// rewrite.
import { describe, expect, test } from "bun:test";
import {
  type AofManifest,
  formatManifest,
  ManifestError,
  nextBase,
  nextIncrement,
  NO_FILES,
  parseManifest,
  partsOf,
  withBase,
  withIncrement,
  withoutHistory,
} from "../../../src/log/aof-manifest.ts";
import { seeded } from "../../support/random.ts";

const TEXT =
  "file a.2.base.rdb seq 2 type b\nfile a.1.base.rdb seq 1 type h\nfile a.3.incr.aof seq 3 type i\n" +
  "file a.4.incr.aof seq 4 type i\n";

test("a manifest is unchanged by parsing and formatting", () => {
  const manifest = parseManifest(TEXT);
  expect(manifest).toEqual({
    base: { name: "a.2.base.rdb", seq: 2 },
    history: [{ name: "a.1.base.rdb", seq: 1 }],
    increments: [
      { name: "a.3.incr.aof", seq: 3 },
      { name: "a.4.incr.aof", seq: 4 },
    ],
    baseSeq: 2,
    incrementSeq: 4,
  });
  expect(formatManifest(manifest)).toBe(TEXT);
  expect(partsOf(manifest).map(({ seq }) => seq)).toEqual([2, 3, 4]);
});

test("file names with arbitrary bytes survive formatting and parsing", () => {
  const name = ' a"b\n\xff';
  const manifest = withIncrement(NO_FILES, { name, seq: 1 });
  expect(parseManifest(formatManifest(manifest))).toEqual(manifest);
});

test("the parser accepts fields in any order, comments and unknown fields", () => {
  const text = "# a comment\nTYPE i seq 7 file x more yes\n# without an end";
  expect(parseManifest(text).increments).toEqual([{ name: "x", seq: 7 }]);
});

describe("an invalid manifest is rejected", () => {
  test.each([
    ["", "empty"],
    ["file a seq 1 type b", "line 1: The last line does not end with a newline"],
    ["\n", "line 1: Invalid"],
    ["file a seq 1\n", "line 1: Invalid"],
    ["file a seq 1 type\n", "line 1: Invalid"],
    ["file a seq 0 type b\n", "line 1: Invalid"],
    ["file a seq -1 type b\n", "line 1: Invalid"],
    ["file a seq x type b\n", "line 1: Invalid"],
    ['file "" seq 1 type b\n', "line 1: Invalid"],
    ['file a seq 1 type ""\n', "line 1: Invalid"],
    ['file "a seq 1 type b\n', "line 1: Invalid"],
    ["file a seq 1 type b\nfile b seq 2 type b\n", "line 2: Found duplicate base"],
    ["file a seq 2 type i\nfile b seq 2 type i\n", "line 2: Found a non-monotonic"],
    ["file a seq 1 type z\n", "line 1: Unknown AOF file type"],
    ["file ../a seq 1 type b\n", "line 1: File can't be a path"],
    ["file .. seq 1 type b\n", "line 1: File can't be a path"],
    [`file ${"a".repeat(1024)} seq 1 type b\n`, "line 1: The AOF manifest file contains too long line"],
  ])("%j", (text, reason) => {
    expect(() => parseManifest(text)).toThrow(ManifestError);
    expect(() => parseManifest(text)).toThrow(reason);
  });
});

test("a corrupt manifest either parses or throws ManifestError", () =>
  seeded((random) => {
    for (let round = 0; round < 3000; round++) {
      const bytes = Buffer.from(TEXT, "latin1");
      for (let i = random.between(1, 4); i > 0; i--) bytes[random.below(bytes.length)] = random.below(256);
      const text = bytes
        .toString("latin1")
        .slice(0, random.chance(0.3) ? random.below(TEXT.length) : undefined);
      let manifest: AofManifest;
      try {
        manifest = parseManifest(text);
      } catch (error) {
        expect(error).toBeInstanceOf(ManifestError);
        continue;
      }
      const again = parseManifest(formatManifest(manifest));
      expect(partsOf(again)).toEqual(partsOf(manifest));
    }
  }));

test("a rewrite moves all files to history, except the incremental file that was opened for the rewrite", () => {
  let manifest = withBase(NO_FILES, nextBase(NO_FILES, "a", true), undefined);
  manifest = withIncrement(manifest, nextIncrement(manifest, "a"));
  const following = nextIncrement(manifest, "a");
  manifest = withIncrement(manifest, following);
  manifest = withBase(manifest, nextBase(manifest, "a", false), following);
  expect(formatManifest(manifest)).toBe(
    "file a.2.base.aof seq 2 type b\nfile a.1.incr.aof seq 1 type h\nfile a.1.base.rdb seq 1 type h\n" +
      "file a.2.incr.aof seq 2 type i\n",
  );
  expect(formatManifest(withoutHistory(manifest))).toBe(
    "file a.2.base.aof seq 2 type b\nfile a.2.incr.aof seq 2 type i\n",
  );
});

test("a rewrite with AOF disabled leaves only the base file, and incremental file numbers continue", () => {
  let manifest = withIncrement(NO_FILES, nextIncrement(NO_FILES, "a"));
  manifest = withBase(manifest, nextBase(manifest, "a", true), undefined);
  expect(partsOf(manifest).map(({ name }) => name)).toEqual(["a.1.base.rdb"]);
  expect(nextIncrement(manifest, "a").name).toBe("a.2.incr.aof");
});
