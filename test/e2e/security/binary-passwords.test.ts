// A password that is not valid UTF-8 works wherever slotmesh presents one.
import { beforeAll, expect, test } from "bun:test";
import { createPrivateKey } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { startServer } from "../../../src/embed/index.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { SETTLE_MS } from "../../support/hosts/host-group.ts";
import { freePortRun } from "../../support/ports.ts";
import { run, spawn } from "../../support/process.ts";
import { MAIN } from "../../support/servers.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

const scope = fileScope();
const dir = tempDir(scope);
const tls = new TestCa(tempDir(scope)).issue();
let port: number;

/** Only a shell can put such bytes in the environment. */
const withPassword = (...command: (string | number)[]): string[] => [
  "sh",
  "-c",
  String.raw`REDISCLI_AUTH=$(printf 'p\377') exec "$@"`,
  "sh",
  ...command.map(String),
  ...tls.cliArgs,
];

beforeAll(async () => {
  port = await freePortRun(4);
  const passphrase = Buffer.from("k\xff", "latin1");
  const key = createPrivateKey(tls.pem.key).export({
    type: "pkcs8",
    format: "pem",
    cipher: "aes-128-cbc",
    passphrase,
  });
  writeFileSync(join(dir, "key.pem"), key);
  const directives = {
    ...tls.flags,
    "tls-key-file": join(dir, "key.pem"),
    "tls-key-file-pass": String.raw`"k\xff"`,
    "tls-cluster": "yes",
    "warm-up": "no",
    requirepass: String.raw`"p\xff"`,
  };
  const file = join(dir, "redis.conf");
  writeFileSync(
    file,
    Object.entries(directives)
      .map((words) => words.join(" "))
      .join("\n"),
  );
  const flags = `--dir ${dir}/data --port ${port} --nodes 2 --memory 1gb --proxy-port ${port + 2}`;
  await spawn(scope, [process.execPath, MAIN, "host", file, ...flags.split(" ")]).waitForOutput(
    "The host is ready",
    SETTLE_MS,
  );
}, SETTLE_MS);

test("the proxy of a host", async () => {
  const command = withPassword("redis-cli", "-p", port + 2);
  await eventually(async () => (await run([...command, "MSET", "a", "1", "b", "2"])).stdout === "OK\n");
  expect(readFileSync(`${dir}/data/proxy.yml`, "utf8")).toContain("redis_auth: !!binary");
});

test("slotmesh acl apply, which also checks masterauth", async () => {
  const file = join(dir, "users.acl");
  writeFileSync(file, "user default on >p\xff ~* &* +@all\nuser app on >q\xfe ~\xfd* +get\n", "latin1");
  const apply = withPassword(process.execPath, MAIN, "acl", "apply", file, "--port", port, "--yes");
  const { code, output } = await run(apply);
  expect(output).not.toContain("cannot read masteruser");
  expect(code).toBe(0);
  expect((await run(apply)).output).not.toContain("app");
});

test("slotmesh rest", async () => {
  const token = "t".repeat(32);
  const command = withPassword(process.execPath, MAIN, "rest", port, "--http-port", port + 3);
  spawn(scope, command, { env: { SLOTMESH_REST_TOKEN: token } });
  const headers = { authorization: `Bearer ${token}` };
  await eventually(async () => (await fetch(`http://127.0.0.1:${port + 3}/set/key/value`, { headers })).ok);
});

test("rest() of an embedded server", async () => {
  await using server = await startServer();
  await server.command("CONFIG", "SET", "requirepass", Buffer.from("p\xff", "latin1"));
  const { url, token } = await server.rest();
  const response = await fetch(`${url}/set/key/value`, { headers: { authorization: `Bearer ${token}` } });
  expect(await response.json()).toEqual({ result: "OK" });
});
