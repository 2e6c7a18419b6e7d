// Compares file pattern expansion with bash's globbing.
import { expect, test } from "bun:test";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { escapePattern, expand } from "../../../src/io/glob.ts";
import { fileScope } from "../../support/cleanup.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const FILES = ["a.conf", "b.conf", "ab.conf", ".hidden.conf", "a+b.conf", "[x].conf", "ü.conf", "sub/a.conf"];
const PATTERNS = [
  "*.conf",
  "?.conf",
  "[ab].conf",
  "[!a].conf",
  "[a-b]*.conf",
  "[z-a].conf",
  ".*.conf",
  "a+*.conf",
  "[[]x].conf",
  "*/a.conf",
  "s?b/*",
  "*/../a.conf",
  "none*",
  "a.conf/*",
];

test("a pattern expands to the same paths as in bash", async () => {
  const dir = tempDir(scope);
  mkdirSync(`${dir}/sub`);
  for (const file of FILES) writeFileSync(`${dir}/${file}`, "");
  symlinkSync("nowhere", `${dir}/link.conf`);
  symlinkSync("sub", `${dir}/linked`);
  for (const pattern of PATTERNS) {
    const script = `shopt -s nullglob; LC_ALL=C.UTF-8; printf '%s\\n' ${dir}/${pattern}`;
    const { stdout } = await run(["bash", "-c", script]);
    const named = stdout.split("\n").filter((line) => line !== "");
    expect([pattern, ...expand(`${dir}/${pattern}`)]).toEqual([pattern, ...named.toSorted()]);
  }
});

test("a parenthesis after a wildcard is a plain character", () => {
  const dir = tempDir(scope);
  for (const file of ["users(1).conf", "1.conf"]) writeFileSync(`${dir}/${file}`, "");
  for (const pattern of ["*(1).conf", "*[(]1).conf", "user?(*"])
    expect(expand(`${dir}/${pattern}`)).toEqual([`${dir}/users(1).conf`]);
});

test("a plain name after a wildcard may have braces", () => {
  const dir = tempDir(scope);
  mkdirSync(`${dir}/sub`);
  for (const file of ["{a,b}.conf", "a.conf"]) writeFileSync(`${dir}/sub/${file}`, "");
  expect(expand(`${dir}/*/{a,b}.conf`)).toEqual([`${dir}/sub/{a,b}.conf`]);
});

const FOLDERS = ["{a,b}/[x]*/+(c)", "[1]{a,b}", "[1]+(c)", "[1]\\d", "?(x)"];

test.each(FOLDERS)("an escaped folder may be named %s", (name) => {
  const dir = `${tempDir(scope)}/${name}`;
  mkdirSync(dir, { recursive: true });
  writeFileSync(`${dir}/a.conf`, "");
  for (const pattern of [`${escapePattern(dir)}/*.conf`, escapePattern(`${dir}/a.conf`)])
    expect(expand(pattern)).toEqual([`${dir}/a.conf`]);
});
