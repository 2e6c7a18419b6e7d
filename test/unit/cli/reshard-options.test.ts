// Tests the command-line parsing of `add-node`, `drain` and `rebalance`.
import { expect, test } from "bun:test";
import type { Operation } from "../../../src/cli/command-line/commands.ts";
import { readOptions } from "../../../src/cli/reshard/options.ts";
import { OperatorError } from "../../../src/client/errors.ts";

const read = (operation: Operation, line: string) => readOptions(operation, line.split(" ").filter(Boolean));

test("the defaults are 127.0.0.1:8001 and balancing by slot count, and flags override them", () => {
  expect(read("rebalance", "")).toMatchObject({
    entry: { host: "127.0.0.1", port: 8001, username: undefined },
    by: "slots",
    weights: new Map(),
    skipsConfirmation: false,
    isDryRun: false,
  });
  const parsed = read(
    "add-node",
    "db7:8007 --host db1 --port=7000 --by keys --weight 8007=2 --weight a:1=0.5 --yes",
  );
  expect(parsed).toMatchObject({
    entry: { host: "db1", port: 7000 },
    node: "db7:8007",
    by: "keys",
    weights: new Map([
      ["8007", 2],
      ["a:1", 0.5],
    ]),
    skipsConfirmation: true,
  });
  expect(read("drain", "--dry-run 8003").isDryRun).toBe(true);
  expect(read("add-node", "8007 --replica-of fewest").replicaOf).toBe("fewest");
});

test.each([
  ["rebalance", "db1:7000", ""],
  ["rebalance", "7000 --host db1", ""],
  ["add-node", "db7:8007 db1:7000", "db7:8007"],
  ["drain", "8003 db1:7000 --port 9000", "8003"],
  ["failover", "db2:7001 db1:7000", "db2:7001"],
] as const)("%s %s connects to the address among its arguments", (operation, line, node) => {
  expect(read(operation, line)).toMatchObject({ entry: { host: "db1", port: 7000 }, node });
});

test("without a cluster's address, a member's address replaces the default if that is unreachable", () => {
  expect(read("failover", "db2:7001")).toMatchObject({
    entry: { port: 8001 },
    fallback: { host: "db2", port: 7001 },
  });
  expect(read("drain", "[::1]:7001").fallback).toMatchObject({ host: "::1", port: 7001 });
  for (const line of ["db2", "fd00::4", "db2:7001 --port 9000", "db2:7001 db1:7000"])
    expect(read("drain", line).fallback).toBeUndefined();
  expect(read("add-node", "db7:8007").fallback).toBeUndefined();
});

test("a password is read as raw bytes", () => {
  const { entry } = readOptions("rebalance", ["--user", "ops", "--pass", "\xff b"]);
  expect(entry).toMatchObject({ username: "ops", password: Uint8Array.of(0xff, 0x20, 0x62) });
});

test.each([
  ["add-node", "", /expected exactly one node/],
  ["drain", "8001 8002", /expected exactly one node/],
  ["drain", "8001 db1:7000 db2:7000", /expected exactly one node/],
  ["rebalance", "8001 8002", /at most one address/],
  ["rebalance", "keys", /keys is not a valid address/],
  ["rebalance", "--port", /--port needs a value/],
  ["rebalance", "--port 70000", /70000 is not a valid address/],
  ["rebalance", "--by size", /slots, keys, memory, load, not size/],
  ["rebalance", "--watch --by keys", /only by load, not by keys/],
  ["rebalance", "--watch --weight 8001=0", /weights above 0/],
  ["rebalance", "--window 5", /--window needs --by load/],
  ["rebalance", "--by load --window 0", /from 0.1 to 3600 seconds, not 0/],
  ["rebalance", "--watch --window soon", /seconds, not soon/],
  ["drain", "8001 --watch", /unknown flag --watch/],
  ["rebalance", "--weight 8001", /node=number, not 8001/],
  ["rebalance", "--weight 8001=-1", /node=number/],
  ["rebalance", "--replicas 1", /unknown flag --replicas/],
  ["drain", "8001 --replica-of 8002", /it belongs to add-node/],
  ["rebalance", "--cacert ca.crt", /--cacert needs --tls/],
  ["rebalance", "--tls --cert a.crt", /--cert and --key must be used together/],
  ["rebalance", "--tls --cacert missing.crt", /--cacert: .*missing.crt/],
] as const)("%s %s is rejected with a clear message", (operation, line, message) => {
  expect(() => read(operation, line)).toThrow(message);
  expect(() => read(operation, line)).toThrow(OperatorError);
});

test("--database takes a pinned database and its new master, and excludes the balancing flags", () => {
  const { databases } = read("rebalance", "--database 1=8002 --database 15=a:1");
  expect(Object.fromEntries(databases!)).toEqual({ 1: "8002", 15: "a:1" });
  for (const value of ["0=8002", "16=8002", "1", "x=8002"])
    expect(() => read("rebalance", `--database ${value}`)).toThrow("a number from 1 to 15");
  expect(() => read("rebalance", "--database 1=8002 --database 1=8003")).toThrow("database 1 twice");
  for (const flag of ["--watch", "--placement", "--by keys"])
    expect(() => read("rebalance", `--database 1=8002 ${flag}`)).toThrow("cannot be combined");
});
