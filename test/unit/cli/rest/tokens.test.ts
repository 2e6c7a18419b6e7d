// Tests the token file of the HTTP API.
import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { readTokenFile, readTokens } from "../../../../src/cli/rest/tokens.ts";
import { fileScope } from "../../../support/cleanup.ts";
import { tempDir } from "../../../support/temp.ts";

const file = `${tempDir(fileScope())}/tokens`;
const [FIRST, SECOND] = ["s3cret-012345678", "s3cret+/._~abcd=="];
const TEXT = `# Ann's tokens\n${FIRST}  # it's the "admin\n\n\t${SECOND}\tRead-Only user=zoë password="a #b=à"\n`;

function read(content: string | Uint8Array): ReturnType<typeof readTokens> {
  writeFileSync(file, content);
  return readTokens(file);
}

test.each([
  ["LF", TEXT],
  ["a byte order mark and CRLF", `\ufeff${TEXT.replaceAll("\n", "\r\n")}`],
  ["no last line end", TEXT.trimEnd()],
])("reads a file with %s", (_, content) => {
  expect(read(content)).toEqual([
    { token: FIRST, isReadOnly: false, origin: `${file}, line 2` },
    { token: SECOND, username: "zoë", password: "a #b=à", isReadOnly: true, origin: `${file}, line 4` },
  ]);
});

test.each([
  ["UTF-16", Buffer.from(SECOND, "utf16le")],
  ["byte order mark", Buffer.from(`\ufeff${SECOND}`)],
  ["CR without an LF", Buffer.from(`# old\r${SECOND}`)],
])("a reload skips only the line with the problem '%s', so it still revokes tokens", (problem, line) => {
  writeFileSync(file, Buffer.concat([Buffer.from(`${FIRST}\n`), line]));
  const errors: string[] = [];
  const entries = readTokenFile(file, ({ message }) => errors.push(message));
  expect(entries.map(({ token }) => token)).toEqual([FIRST]);
  expect(errors).toEqual([expect.stringMatching(new RegExp(`line 2 .*${problem}`))]);
});

test("a file in UTF-16 is refused", () =>
  expect(() => read(Buffer.from(`\ufeff${TEXT}`, "utf16le"))).toThrow("UTF-16"));

test.each([
  [FIRST.slice(0, -1), "the token is too short"],
  ['"" read-only', "the token is empty"],
  [`UPSTASH_REDIS_REST_TOKEN=${FIRST}`, "a token may contain only"],
  [`${FIRST},app,s3cret`, "a token may contain only"],
  [`${FIRST} app s3cret`, "word 2 does not fit the format"],
  [`${FIRST} user=app readonly`, "word 3 does not fit the format"],
  [`${FIRST} read-only=no`, "word 2 does not fit the format"],
  [`${FIRST} user= password=s3cret`, "word 2 does not fit the format"],
  [`${FIRST} user=a user=b`, "user= is given twice"],
  [`${FIRST} password="s3cret`, "the quotes are unbalanced"],
  [`${FIRST} read\u2011only`, "The line contains a typographic dash"],
  [`${FIRST}\u00a0read-only`, "The line contains a no-break space"],
  [`${FIRST} password=s3cret\u00a0read-only`, "The line contains a no-break space"],
  [`${SECOND} read-only`, `the token is already defined in ${file}, line 1`],
])("rejects %j with its line number, and without a secret", (line, reason) => {
  const attempt = (): unknown => read(`${SECOND}\n${line}\n`);
  expect(attempt).toThrow(`${file}, line 2: ${reason}`);
  expect(attempt).not.toThrow("s3cret");
});

test("rejects a file without a token", () => {
  expect(() => read("# nothing\n")).toThrow(`${file} has no token`);
});
