// Tests the `sentinel` directives of a configuration file: parsing in any order, rewriting, and error
// messages.
import { expect, test } from "bun:test";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { savedId, type SentinelLine, writeLines } from "../../../src/sentinel/configuration.ts";
import { ScriptQueue } from "../../../src/sentinel/scripts.ts";
import { SentinelState } from "../../../src/sentinel/state.ts";
import { readLine, readingOrder } from "../../../src/sentinel/configuration.ts";
import { freePort } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { MAIN } from "../../support/servers.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const ID = "0123456789abcdef0123456789abcdef01234567";
const OTHER = "f".repeat(40);

function stateOf(): SentinelState {
  const environment = { port: 26_379, password: "", isExecutable: (path: string) => path === "/bin/true" };
  return new SentinelState(ID, environment, new ScriptQueue());
}

function read(lines: readonly string[]): { state: SentinelState; errors: (string | undefined)[] } {
  const state = stateOf();
  const words = lines.map((line): SentinelLine => line.split(" "));
  const inOrder = words.toSorted((a, b) => readingOrder(a) - readingOrder(b));
  return {
    state,
    errors: inOrder.map((line) => readLine(state, line, 0)).filter((error) => error !== undefined),
  };
}

test("directives are written back as they were read, in any input order", () => {
  const lines = [
    `myid ${ID}`,
    "resolve-hostnames yes",
    "announce-port 1234",
    "monitor m 10.0.0.1 6379 2",
    "down-after-milliseconds m 1000",
    "notification-script m /bin/true",
    "auth-pass m secret",
    "config-epoch m 3",
    "leader-epoch m 4",
    "known-replica m 10.0.0.2 6379",
    `known-sentinel m 10.0.0.2 26379 ${OTHER}`,
    "rename-command m config nobody",
    "monitor other db.example 6380 1",
    "config-epoch other 0",
    "leader-epoch other 0",
    "current-epoch 7",
  ];
  for (const order of [lines, lines.toReversed()]) {
    const { state, errors } = read(order);
    expect(errors).toEqual([]);
    expect(state.currentEpoch).toBe(7);
    const written = writeLines(state).map((line) => line.join(" "));
    expect(written.toSorted()).toEqual(lines.toSorted());
    expect(savedId(writeLines(state))).toBe(ID);
  }
});

test.each([
  ["monitor m 10.0.0.1 6379", "wrong number of arguments for 'sentinel monitor'"],
  ["monitor m 10.0.0.1 6379 0", "Quorum must be 1 or greater."],
  ["monitor m 10.0.0.1 70000 1", "Invalid port number."],
  [
    "monitor m db.example 6379 1",
    "Can't resolve instance hostname: names need 'sentinel resolve-hostnames yes'.",
  ],
  ["down-after-milliseconds m 1000", "No such master with specified name."],
  ["nosuch m", "Unrecognized sentinel configuration statement."],
  ["announce-port x", "Invalid value 'x' for 'sentinel announce-port'"],
  ["current-epoch x", "Invalid epoch 'x'"],
  ["quorum m 1", "Unrecognized sentinel configuration statement."],
] as const)("%s: %s", (line, error) => {
  expect(read([line]).errors).toEqual([error]);
});

test("an invalid option of a master is named in the error", () => {
  const monitor = "monitor m 10.0.0.1 6379 1";
  const errors = (line: string): unknown => read([monitor, line]).errors;
  expect(errors("down-after-milliseconds m 0")).toEqual([
    "Invalid value '0' for 'sentinel down-after-milliseconds'",
  ]);
  expect(errors("client-reconfig-script m /nosuch")).toEqual([
    "The script '/nosuch' does not exist or cannot be executed.",
  ]);
  expect(errors(monitor)).toEqual(["Duplicate master name."]);
  expect(errors("known-replica m 10.0.0.1 x")).toEqual(["Invalid port number."]);
});

test("a startup error names the line and suggests the closest directive", async () => {
  const file = join(tempDir(scope), "sentinel.conf");
  const start = async (text: string, ...more: readonly string[]): Promise<string> => {
    writeFileSync(file, text);
    const { code, output } = await run([process.execPath, MAIN, "sentinel", ...more]);
    expect(code).toBe(1);
    return output;
  };
  const mistyped = await start("port 1\nsentinel monitr m 10.0.0.1 6379 1\n", file);
  expect(mistyped).toContain(`${file}, at line 2`);
  expect(mistyped).toContain("Did you mean 'sentinel monitor'?");
  expect(await start("", "--port", "1")).toContain("Sentinel needs config file on disk to save state");
  const device = join(tempDir(scope), "device");
  symlinkSync("/dev/null", device);
  const port = String(await freePort());
  expect(await start("", device, "--port", port)).toContain(`${device} is not writable: Not a regular file`);
  writeFileSync(file, "sentinel monitor m 10.0.0.1 6379 1\n");
  const server = await run([process.execPath, MAIN, "server", file]);
  expect(server.output).toContain("sentinel directive while not in sentinel mode");
  expect(readFileSync(file, "utf8")).toBe("sentinel monitor m 10.0.0.1 6379 1\n");
});
