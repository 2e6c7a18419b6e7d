// The URLs, login flags and selection flags of the commands that copy data.
import { describe, expect, test } from "bun:test";
import { connectionHint } from "../../../src/admin/text/connection-hints.ts";
import { bytesOf } from "../../../src/base/byte-text.ts";
import { readServer } from "../../../src/cli/command-line/connection.ts";
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { parseServerUrl } from "../../../src/cli/command-line/server-url.ts";
import { mixUpOf } from "../../../src/cli/copy/arguments.ts";
import { readSelection } from "../../../src/cli/copy/command.ts";
import { readPlaces } from "../../../src/cli/copy/verify.ts";

const flagsOf = (text: string): Flags => new Flags("import", text.split(" ").filter(Boolean));

describe("parseServerUrl", () => {
  test.each([
    [
      "redis://example.org",
      { host: "example.org", port: 6379, isTls: false, username: undefined, password: undefined },
    ],
    ["rediss://[::1]:7000/0", { host: "::1", port: 7000, isTls: true }],
    ["valkeys://h:1/", { host: "h", port: 1, isTls: true }],
    ["redis://secret@h", { username: undefined, password: "secret" }],
    ["redis://:secret@h", { username: undefined, password: "secret" }],
    ["redis://user:@h", { username: "user", password: undefined }],
    ["redis://us%40er:p@s/s:%25%ff@h:65535", { username: "us@er", password: "p@s/s:%\xff", port: 65_535 }],
  ])("parses %s", (url, expected) => expect(parseServerUrl(url)).toMatchObject(expected));

  test.each([
    "http://:secret@h",
    "redis://:secret@",
    "redis://:secret@h:0",
    "redis://:secret@h:65536",
    "redis://:secret@h?db=1",
  ])("rejects %s without quoting it", (url) =>
    expect(() => parseServerUrl(url)).toThrow(/^the URL is not valid(?!.*secret)/),
  );

  test("rejects a database", () =>
    expect(() => parseServerUrl("redis://h/3")).toThrow("cannot select database 3"));
});

describe("readServer", () => {
  test("keeps the credentials of the two sides apart", () => {
    const flags = flagsOf("--user writer --pass one --source-user reader --source-pass two --tls");
    expect(readServer(flags, "h:1")).toMatchObject({
      host: "h",
      port: 1,
      username: "writer",
      password: bytesOf("one"),
    });
    expect(readServer(flags, "2", "source-")).toMatchObject({
      host: "127.0.0.1",
      username: "reader",
      password: bytesOf("two"),
      tls: undefined,
    });
    expect(readServer(flagsOf("--user writer --pass one"), "redis://h", "source-")).toMatchObject({
      username: undefined,
      password: undefined,
    });
  });

  test("prefers the credentials of a URL, and enables TLS for rediss://", () => {
    const server = readServer(flagsOf("--source-user a --source-pass b"), "rediss://c:d@h", "source-");
    expect(server).toMatchObject({ username: "c", password: bytesOf("d") });
    expect(server.tls).toBeDefined();
  });

  test.each([
    ["", undefined, "word"],
    ["--source-user u", "u", "word"],
    ["--source-pass p", "word", "p"],
    ["--source-user u --source-pass p", "u", "word"],
  ])("completes redis://word@h with the flags '%s'", (flags, username, password) =>
    expect(readServer(flagsOf(flags), "redis://word@h", "source-")).toMatchObject({
      username,
      password: bytesOf(password),
    }),
  );

  test("names the source's flags in an error", () =>
    expect(() => readServer(flagsOf("--source-sni h"), "h:1", "source-")).toThrow(
      "--source-sni needs --source-tls",
    ));
});

describe("readSelection", () => {
  test("maps, skips and matches", () => {
    const selection = readSelection(flagsOf("--map-db 1=0 --skip-db 2,3 --skip-db 4 --match \xff*"));
    expect([0, 1, 2, 3, 4, 5].map((database) => selection.targetDatabase(database))).toEqual([
      0,
      0,
      undefined,
      undefined,
      undefined,
      5,
    ]);
    expect(["\xffa", "a"].map((key) => selection.includes(1, bytesOf(key)))).toEqual([true, false]);
    expect(selection.includesLibraries).toBe(false);
  });

  test("selects everything by default", () =>
    expect(readSelection(flagsOf(""))).toMatchObject({ includesAllKeys: true, includesLibraries: true }));

  test.each([
    ["--map-db 1", "needs two database numbers"],
    ["--map-db 1=0 --map-db 1=2", "maps database 1 twice"],
    ["--skip-db -1", "needs a database number"],
    ["--map-db 1=0 --skip-db 1", "both mapped and skipped"],
    ["--match a --match b", "only one pattern"],
  ])("rejects %s", (text, message) => expect(() => readSelection(flagsOf(text))).toThrow(message));
});

test.each([
  ["rediss://h", "1", "", "use redis:// instead of rediss://"],
  ["redis://h", "1", "", "use rediss:// instead of redis://"],
  ["2", "1", "--source-tls", "omit --source-tls"],
  ["2", "1", "--tls", "write A as a redis:// URL"],
])("the TLS hint for %s %s %s changes only the first side", (first, second, flags, advice) => {
  const [a] = readPlaces(flagsOf(flags), first, second);
  expect("server" in a && connectionHint("does not speak TLS", a.server)).toContain(advice);
});

describe("mixUpOf", () => {
  test.each([
    ["restore", "redis://:secret@h", "8001", "use slotmesh import"],
    ["restore", "8001", "some/dir", "the backup comes first"],
    ["import", "some/dir", "redis://:secret@h", "use slotmesh restore"],
    ["import", "redis://:secret@h", "some/dir", "use slotmesh backup"],
    ["backup", "some/dir", "8001", "the server comes first"],
    ["backup", "8001", "redis://:secret@h", "use slotmesh import"],
  ] as const)("explains %s %s %s", (command, first, second, advice) => {
    expect(mixUpOf(command, first, second)).toContain(advice);
    expect(mixUpOf(command, first, second)).not.toContain("secret");
  });

  test("accepts a new directory whose name is a number", () =>
    expect(mixUpOf("backup", "8001", "2027")).toBeUndefined());
});
