// Tests configuration files with the encodings, line endings and lookalike characters that editors produce.
// Each file is either parsed like plain UTF-8 or causes an error or a warning that names the character.
import { describe, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { fromUnicode } from "../../../src/base/byte-text.ts";
import { rewriteConfiguration } from "../../../src/config/rewrite.ts";
import { readSettingsFile } from "../../../src/proxy/config/file.ts";
import type { PoolSettings } from "../../../src/proxy/config/settings.ts";
import { readState } from "../../../src/server/sentinel/role.ts";
import { fileScope } from "../../support/cleanup.ts";
import { accept, failure, fromFile, start } from "../../support/config/configuration.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const POOL =
  "# note\npool:\n  listen: 127.0.0.1:22121\n  redis_auth: voilà\n  servers:\n    - 127.0.0.1:6379:1 a\n";

function readPools(bytes: string, warn?: (text: string) => void): readonly PoolSettings[] {
  const file = join(tempDir(scope), "proxy.yml");
  writeFileSync(file, bytes, "latin1");
  return readSettingsFile(file, undefined, warn);
}

const CLEAN = 'requirepass "voilà"\n# the operator\'s note\n\nmaxmemory 1mb\n';
const utf16le = (text: string): string => Buffer.from(text, "utf16le").toString("latin1");
const utf16be = (text: string): string => Buffer.from(text, "utf16le").swap16().toString("latin1");

describe.each<[string, (text: string) => string]>([
  ["UTF-8 with a byte order mark", (text) => fromUnicode(`\ufeff${text}`)],
  ["CRLF", (text) => fromUnicode(text.replaceAll("\n", "\r\n"))],
  ["CR CR LF", (text) => fromUnicode(text.replaceAll("\n", "\r\r\n"))],
])("%s", (_, save) => {
  test("is read as the main file, as an included file and from standard input", () => {
    const included = start(["a.conf"], { "a.conf": save("include b.conf\n"), "b.conf": save(CLEAN) });
    for (const config of [fromFile(save(CLEAN)), included, start(["-"], {}, save(CLEAN))])
      expect([config.text("requirepass"), config.text("maxmemory")]).toEqual([
        fromUnicode("voilà"),
        "1048576",
      ]);
  });

  test("errors have the line number that an editor shows", () => {
    expect(failure(() => fromFile(save(`${CLEAN}hz often\n`)))).toContain("at line 5\n>>> 'hz often'");
  });

  test("is rewritten like the clean file", () => {
    const config = fromFile(save(CLEAN));
    accept(config, [["requirepass", "new"]]);
    const expected = 'requirepass "new"\n# the operator\'s note\n\nmaxmemory 1mb\n';
    expect(rewriteConfiguration(save(CLEAN), config)).toBe(expected);
  });

  test("is read by the proxy", () => {
    expect(readPools(save(POOL))).toMatchObject([
      { name: "pool", password: "voilà", shards: [{ name: "a" }] },
    ]);
  });

  test("is read by a sentinel", () => {
    const config = fromFile(save("# note\nsentinel monitor m 127.0.0.1 7001 2\n"), "--sentinel");
    expect([...readState(config).masters.keys()]).toEqual(["m"]);
  });
});

test.each([
  ["maxmemory\u00a01mb", "a no-break space (U+00A0) at column 10"],
  ["\u00a0\u00a0maxmemory 1mb", "a no-break space (U+00A0) at column 1"],
  ["maxmemory 1\u202f000", "a no-break space (U+202F) at column 12"],
  ["port\u30007000", "a Unicode space (U+3000) at column 5"],
  ["maxmemory\u2011policy noeviction", "a typographic dash (U+2011) at column 10"],
  ["save \u201c\u201d", "a typographic quote (U+201C) at column 6"],
])("%p: the error names the character", (line, description) => {
  const message = failure(() => fromFile(fromUnicode(line)));
  expect(message).toContain(description);
  expect(message).not.toContain("did you mean");
});

test.each([
  ["requirepass", "secret\u00a0", "a no-break space (U+00A0) at column 19"],
  ["dbfilename", "\u200bdump.rdb", "an invisible character (U+200B) at column 12"],
] as const)("%s %p keeps its bytes, and a warning names the character", (name, value, description) => {
  const config = fromFile(fromUnicode(`${name} ${value}`));
  expect(config.text(name)).toBe(fromUnicode(value));
  expect(config.lineWarnings).toEqual([
    expect.stringContaining(`c.conf:1: The line contains ${description}`),
  ]);
  expect(config.lineWarnings[0]).not.toContain("secret");
});

test("a shard's name keeps an invisible character, and a warning names the character", () => {
  const warnings: string[] = [];
  const pools = readPools(fromUnicode(POOL.replace(":1 a", ":1 a\u200b")), (text) => warnings.push(text));
  expect(pools).toMatchObject([{ shards: [{ name: "a\u200b" }] }]);
  expect(warnings).toEqual([expect.stringContaining("line 6: The line contains an invisible character")]);
});

test("the character is also named in Latin-1, in a flag and in a sentinel line", () => {
  expect(failure(() => fromFile("maxmemory\xa01mb"))).toContain("no-break space");
  expect(failure(() => start([fromUnicode("--port\u00a07000")]))).toContain("no-break space");
  const config = fromFile(fromUnicode("sentinel monitor m\u00a0127.0.0.1 7001 2"), "--sentinel");
  expect(failure(() => readState(config))).toContain("no-break space");
});

test.each([
  ["listen: ", "listen:\u00a0", "line 3: The line contains a no-break space"],
  ["  servers", "\u00a0\u00a0servers", "line 5: The line contains a no-break space"],
  ["- 127", "\u2013 127", "line 6: The line contains a typographic dash"],
])("the proxy's file with %p as %p: the error names the character", (clean, pasted, description) => {
  expect(failure(() => readPools(fromUnicode(POOL.replace(clean, pasted))))).toContain(description);
});

test("a comment in the proxy's file may contain any character", () => {
  expect(readPools(fromUnicode(POOL.replace("22121", "22121 # \u00a0note\u00a0")))).toHaveLength(1);
});

describe.each<[string, (text: string) => string, string]>([
  [
    "UTF-16LE with CRLF",
    (text) => utf16le(`\ufeff${text.replaceAll("\n", "\r\n")}`),
    "line 1 contains a NUL byte, as UTF-16",
  ],
  ["UTF-16BE without a byte order mark", utf16be, "line 1 contains a NUL byte, as UTF-16"],
  ["UTF-16 appended to UTF-8", (text) => `# a\n${utf16le(text)}`, "line 2 contains a NUL byte, as UTF-16"],
  [
    "CR line ends after a comment",
    (text) => `# a\n${text}`.replaceAll("\n", "\r"),
    "line 1 ends in a CR without an LF",
  ],
  [
    "concatenated files",
    (text) => fromUnicode(`\ufeff# a\n\ufeff${text}`),
    "line 2 starts with a byte order mark",
  ],
])("%s", (_, save, problem) => {
  test("is refused as the main file, as an included file, from standard input and by the proxy", () => {
    for (const read of [
      () => fromFile(save(CLEAN)),
      () => start(["a.conf"], { "a.conf": "include b.conf\n", "b.conf": save(CLEAN) }),
      () => start(["-"], {}, save(CLEAN)),
      () => readPools(save(POOL)),
    ])
      expect(read).toThrow(problem);
  });
});

test.each([
  [fromUnicode('"a\u00a0"'), fromUnicode("a\u00a0")],
  [fromUnicode("a\u00a0b"), fromUnicode("a\u00a0b")],
  [fromUnicode("voilà"), fromUnicode("voilà")],
  [fromUnicode('"\ufeffa"'), fromUnicode("\ufeffa")],
  ["\xff\xa0", "\xff\xa0"],
  ['"a\\rb"', "a\rb"],
])("the value %p keeps its bytes", (written, value) => {
  expect(fromFile(`requirepass ${written}\nhz 20\n`).text("requirepass")).toBe(value);
});
