// Tests the report of `slotmesh check-config`.
import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { checkConfig } from "../../../src/cli/check-config.ts";
import { Scope } from "../../support/cleanup.ts";
import { filesIn, mustInit } from "../../support/deploy/init.ts";
import { tempDir } from "../../support/temp.ts";
import { ConfiguredNode } from "../config/configured-node.ts";

const scope = new Scope();
afterAll(() => scope.close());

/**
 * Writes the files to a new directory and checks `a.conf`. Returns the report, and true if the configuration
 * is valid. In the files and in the report, DIR stands for the directory.
 */
async function check(files: Readonly<Record<string, string>>, ...args: string[]): Promise<[string, boolean]> {
  const dir = tempDir(scope);
  for (const [name, text] of Object.entries(files))
    writeFileSync(join(dir, name), text.replaceAll(/\bDIR\b/g, dir));
  const { report, isValid } = await checkConfig([join(dir, "a.conf"), ...args]);
  const plain = report.replaceAll(`${dir}/`, "").replaceAll(dir, "DIR");
  return [plain.replaceAll(/(?<=\S) {2,}/g, "  "), isValid]; // Column widths depend on the path length.
}

test("the report of a valid configuration lists the directives that are set and those that are ignored", async () => {
  const files = {
    "a.conf":
      "port 7000\nhz 10\nrequirepass 'my secret'\n\nio-threads 4\ninclude DIR/b.conf\nport 7001\ndir DIR\n",
    "b.conf": "maxmemory 1gb\nlua-replicate-commands yes\n",
  };
  expect(await check(files, "--rename-command GET fetch")).toEqual([
    `Set:
  requirepass (secret)  a.conf:3
  include b.conf  a.conf:6
  port 7001  a.conf:7
  dir DIR  a.conf:8
  maxmemory 1073741824  b.conf:1
  rename-command GET fetch  the command line

Ignored:
  io-threads 4  a.conf:5  (a single thread serves all clients)
  lua-replicate-commands yes  b.conf:2  (obsolete directive)

Directives set to their default value (not listed): 1
The node configuration is valid.
`,
    true,
  ]);
});

test("the report lists all errors, including those in included files", async () => {
  const files = {
    "a.conf":
      "dir DIR/none\nprot 7000\nunixsocket 'a\ninclude DIR/b.conf\nrename-command GTE get\nport 60000\n",
    "b.conf": "\nhz often\ninclude DIR/a.conf\ninclude DIR/none.conf\n",
  };
  const [report, isValid] = await check(files);
  expect(isValid).toBe(false);
  expect(report.slice(report.indexOf("Errors:"))).toBe(`Errors:
  a.conf:2: prot 7000
      Bad directive or wrong number of arguments: did you mean 'port'?
  a.conf:3: unixsocket 'a
      Unbalanced quotes in configuration line
  a.conf:4: include b.conf
      include cycle, or more than 16 levels of includes
  a.conf:5: rename-command GTE get
      No such command in rename-command: did you mean 'get'?
  b.conf:2: hz often
      argument couldn't be parsed into an integer
  b.conf:4: include none.conf
      Fatal error, can't open config file 'none.conf': No such file or directory
  port number too high: the cluster bus port (60000 + 10000) would exceed 65535; choose a lower port or set cluster-port
  cannot use dir none: No such file or directory

The node configuration is invalid: 8 errors.
`);
});

test("the state saved by a sentinel overrides the sentinel lines of an included file", async () => {
  const monitor = "sentinel monitor m 127.0.0.1 6379 2\n";
  const files = { "a.conf": `${monitor}include DIR/b.conf\n`, "b.conf": monitor };
  expect((await check(files, "--sentinel"))[0]).toContain("Duplicate master name.");
  const saved = { ...files, "a.conf": `${files["a.conf"]}sentinel myid ${"a".repeat(40)}\n` };
  expect((await check(saved, "--sentinel"))[1]).toBe(true);
});

test("--sentinel checks the file as a sentinel configuration", async () => {
  const text = "sentinel monitor m 127.0.0.1 6379 2\nsentinel down-after-millisecond m 5\n";
  const [report, isValid] = await check({ "a.conf": text }, "--sentinel");
  expect(isValid).toBe(false);
  expect(report).toEndWith(`Errors:
  a.conf:2: sentinel down-after-millisecond m 5
      Unrecognized sentinel configuration statement. Did you mean 'sentinel down-after-milliseconds'?

The sentinel configuration is invalid: 1 error.
`);
});

test("a file with sentinel lines is checked as a sentinel configuration", async () => {
  const text = "port 26379\nsentinel monitor m 127.0.0.1 6379 2\n";
  expect(await check({ "a.conf": text })).toEqual([
    expect.stringContaining("The sentinel configuration is valid."),
    true,
  ]);
  const [report, isValid] = await check({ "a.conf": `${text}sentinel parallel-syncs other 1\n` });
  expect([report, isValid]).toEqual([
    expect.stringContaining("The sentinel configuration is invalid: 1 error."),
    false,
  ]);
  expect(report).toContain("No such master");
});

test("a YAML file is checked as a proxy configuration", async () => {
  const file = join(tempDir(scope), "proxy.yml");
  const text = "pool:\n  listen: 127.0.0.1:22121\n  servers:\n    - 127.0.0.1:6379:1\n";
  writeFileSync(file, text);
  expect(await checkConfig([file])).toEqual({
    report: "Pools: pool\nThe proxy configuration is valid.\n",
    isValid: true,
  });
  writeFileSync(file, `${text}  timout: 5\n`);
  expect(await checkConfig([file])).toEqual({
    report: expect.stringContaining("line 5: unknown setting"),
    isValid: false,
  });
});

test("the report does not show the password of a user line", async () => {
  const [report, isValid] = await check({
    "a.conf": "requirepass s3cret\nuser default on >s3cret ~* &* +@all\n",
  });
  expect([report.includes("s3cret"), isValid]).toEqual([false, true]);
});

test("a host's files from slotmesh init, which leave tls-port to the host, are valid", async () => {
  const directory = tempDir(scope);
  await mustInit(directory, "--hosts", "127.0.0.11");
  const { "slotmesh.conf": conf, "node.key": key, ...others } = filesIn(join(directory, "hosts/127.0.0.11"));
  const files = { "a.conf": conf!, ...others };
  const [report, isValid] = await check({ ...files, "node.key": key! });
  expect(report).toContain("tls-port is not set: slotmesh host and slotmesh cluster set it");
  expect(report).not.toContain("7000");
  expect(isValid).toBe(true);
  expect(await check(files)).toEqual([expect.stringContaining("node.key"), false]);
});

test("the cluster's certificate is checked in place of the one in the file", async () => {
  const dir = tempDir(scope);
  const file = join(dir, "a.conf");
  writeFileSync(
    file,
    `dir ${dir}\ntls-port 7000\ntls-auth-clients no\ntls-cert-file old.crt\ntls-key-file old.key\n`,
  );
  const node = new ConfiguredNode(file);
  node.adopt("tls-cert-file", `${dir}/new.crt`);
  node.adopt("tls-key-file", `${dir}/new.key`);
  expect((await checkConfig([file])).report).toMatch(/cannot read \S*new\.(crt|key)/);
});
