// Tests the command line of `slotmesh rest`.
import { expect, test } from "bun:test";
import { COMMANDS } from "../../../../src/cli/command-line/commands.ts";
import { Flags } from "../../../../src/cli/command-line/flags.ts";
import { readBackend, readServerOptions } from "../../../../src/cli/rest/options.ts";
import { DEFAULT_LIMITS } from "../../../../src/http/rest/options.ts";

function read(line: string) {
  const flags = new Flags("rest", line.split(" "));
  return { backend: readBackend(flags), options: readServerOptions(flags) };
}

test("reads addresses, a login and origins", () => {
  expect(read("rediss://app:p%40ss@db:7000/3 7001 other:7002").backend).toMatchObject({
    addresses: [
      { host: "db", port: 7000 },
      { host: "db", port: 7001 },
      { host: "other", port: 7002 },
    ],
    username: "app",
    password: "p@ss",
    database: 3,
    tls: expect.anything(),
  });
  expect(read("26379 --master main --sentinel-user watcher --db 1").backend).toMatchObject({
    sentinel: { masterName: "main", username: "watcher" },
    database: 1,
  });
  const { origins } = read("--allow-origin https://Example.com:443/ --allow-origin *").options;
  expect(origins).toEqual(["https://example.com", "*"]);
});

test("the defaults in the help text are the server's", () => {
  const limitFlags = Object.entries(COMMANDS.rest.flags).filter(([name]) => name.startsWith("max-"));
  const line = limitFlags.map(([name, { about }]) => `--${name}=${/default: (\w+)/.exec(about)![1]}`);
  expect(DEFAULT_LIMITS).toMatchObject(read(line.join(" ")).options.limits!);
});

test.each([
  ["--http-port 65536", "--http-port must be a number from 0 to 65535"],
  ["--max-pipeline 0", "--max-pipeline must be a number from 1"],
  ["--max-body 257mb", "--max-body must be a size"],
  ["--max-reply lots", "--max-reply must be a size"],
  ["--allow-origin example.com", "--allow-origin must be * or an origin"],
  ["--allow-origin https://*.example.com", "--allow-origin must be * or an origin"],
  ["--http-cert file", "must be used together"],
  ["--http-cert /missing --http-key /missing", "--http-cert: "],
  ["--sentinel-user name", "--sentinel-user needs --master"],
  ["6379 redis://:password@host", "only the first address may be a URL"],
])("rejects %s", (line, message) => {
  expect(() => read(line)).toThrow(message);
});
