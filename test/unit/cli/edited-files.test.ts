// Files that the commands rewrite or read a password from, as editors save them.
import { describe, expect, test } from "bun:test";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { connectionHint } from "../../../src/admin/text/connection-hints.ts";
import { readEntries } from "../../../src/cli/command-line/connection.ts";
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { makeNodeConfiguration } from "../../../src/local-cluster/node-directories.ts";
import { savedMasters, setMaster } from "../../../src/local-cluster/sentinel-files.ts";
import { fileScope } from "../../support/cleanup.ts";
import { filesIn, mustInit, runInit, secretIn } from "../../support/deploy/init.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const entriesOf = (profile: string) => readEntries(new Flags("status", ["--profile", profile]));

describe.each<[string, (text: string) => Buffer]>([
  ["CRLF", (text) => Buffer.from(text.replaceAll("\n", "\r\n"))],
  [
    "UTF-8 with a byte order mark, without the last line end",
    (text) => Buffer.from(`\ufeff${text.trimEnd()}`),
  ],
])("%s", (_, encode) => {
  test("init adds hosts and a Secret", async () => {
    const directory = tempDir(scope);
    const profile = join(directory, "admin.profile");
    await mustInit(directory, "--hosts", "a=127.0.0.11");
    appendFileSync(profile, "# address b:7000\naddress  c:7000\n");
    const [{ password }] = entriesOf(profile);
    for (const [name, text] of Object.entries(filesIn(directory)))
      writeFileSync(join(directory, name), encode(text));
    await mustInit(directory, "--hosts", "b=127.0.0.12,c=127.0.0.13", "--kubernetes", "cache");
    expect(entriesOf(profile)).toMatchObject(["a", "c", "b"].map((host) => ({ host, password })));
    expect(secretIn(directory)["secrets.conf"]).toMatch(/^tls-cluster yes$/m);
  });

  test("a local cluster updates a node's own file", () => {
    const directory = tempDir(scope);
    const path = join(directory, "redis.conf");
    writeFileSync(path, encode("include /old.conf\nhz 20\n"));
    makeNodeConfiguration(directory, "/new.conf");
    expect(readFileSync(path, "utf8")).toBe('include "/new.conf"\nhz 20\n');
    writeFileSync(path, encode("replicaof a 1\nhz 20\n"));
    setMaster(path, "b 2");
    expect(readFileSync(path, "utf8")).toBe("hz 20\nreplicaof b 2\n");
    expect(savedMasters([encode("sentinel monitor m a 7 1\n").toString("latin1")]).get("m")).toBe(7);
  });
});

test("a local cluster leaves a file in UTF-16 unchanged", () => {
  const directory = tempDir(scope);
  const [path, bytes] = [join(directory, "redis.conf"), Buffer.from("\ufeffhz 20\r\n", "utf16le")];
  writeFileSync(path, bytes);
  expect(() => makeNodeConfiguration(directory, "/new.conf")).toThrow("UTF-16");
  expect(() => setMaster(path, "b 2")).toThrow("UTF-16");
  expect(readFileSync(path)).toEqual(bytes);
});

test("init does not append to a profile with mixed encodings", async () => {
  const directory = tempDir(scope);
  await mustInit(directory, "--hosts", "a=127.0.0.11");
  appendFileSync(join(directory, "admin.profile"), "sni a\r\n", "utf16le");
  const before = filesIn(directory)["admin.profile"];
  expect(await runInit(directory, "--hosts", "b=127.0.0.12")).toMatchObject({
    code: 1,
    output: expect.stringContaining("save the whole file as UTF-8"),
  });
  expect(filesIn(directory)["admin.profile"]).toBe(before);
});

test.each([
  ["secret \n", "ends in a space"],
  [" secret", "starts with a space"],
  ["secret\t\r\n", "ends in a tab"],
  ["secret\u00a0", "ends in a no-break"],
  ["secret\u200b", "ends in an invisible character"],
  ['"secret"\n', "quotes"],
  ["\nsecret\n", "is empty"],
  ["secret voilà\n", "check the user and the password"],
])("the hint for a rejected pass-file %j names the cause", (text, cause) => {
  const directory = tempDir(scope);
  writeFileSync(join(directory, "profile"), "pass-file password\n");
  writeFileSync(join(directory, "password"), text);
  const hint = connectionHint("WRONGPASS", entriesOf(join(directory, "profile"))[0]);
  expect(hint).toContain(cause);
  expect(hint).not.toContain("secret");
});
