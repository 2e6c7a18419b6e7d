// Tests the conditional string commands and DIGEST: their replies and the commands that they propagate.
import { expect, test } from "bun:test";
import { InProcess } from "../../../support/engine/inprocess.ts";
import { seeded } from "../../../support/random.ts";
import { type Argument, plain } from "../../../support/resp.ts";

const ask = (engine: InProcess, ...args: Argument[]): unknown => plain(engine.run(...args).reply.value);
const digestOf = (value: string | Buffer): string => Bun.hash.xxHash3(value).toString(16).padStart(16, "0");

test("DIGEST equals the runtime's XXH3 for every length up to two blocks, and for long values", async () => {
  await seeded((random) => {
    const engine = new InProcess();
    const bytes = random.bytes(100_000);
    for (const length of [...Array(2200).keys(), 65_536, 100_000]) {
      const value = bytes.subarray(bytes.length - length);
      engine.must("SET", "k", value);
      expect(ask(engine, "DIGEST", "k"), `${length} bytes`).toBe(digestOf(value));
    }
  });
});

test.each<[request: string, reply: unknown, records: string]>([
  ["SET k v IFEQ 10 GET", "10", "SET k v"],
  ["SET k v IFEQ 1", null, ""],
  ["SET k v IFNE GET KEEPTTL", "OK", "SET k v KEEPTTL"],
  ["SET n v IFNE 10", "OK", "SET n v"],
  [`SET k v IFDEQ ${digestOf("10")} EX 1`, "OK", "SET k v PXAT 2000"],
  [`SET k v IFDNE ${digestOf("10")}`, null, ""],
  ["SET k v GET IFDEQ 1", "-ERR must be exactly 16 hexadecimal characters", ""],
  ["DELEX k", 1, "DEL k"],
  ["DELEX k IFEQ 10", 1, "DEL k"],
  ["DELEX k IFNE 10", 0, ""],
  ["DELIFEQ k 10", 1, "DEL k"],
  ["DELIFEQ k 11", 0, ""],
  ["MSETEX 2 k 1 n 2 PX 5", 1, "SET k 1 PXAT 1005; SET n 2 PXAT 1005"],
  ["MSETEX 2 n 1 k 2 NX", 0, ""],
  ["MSETEX 2 k 1 n 2 XX", 0, ""],
  ["INCREX k EX 1 ENX", [11, 1], "SET k 11 KEEPTTL"],
  ["INCREX n EX 1 ENX", [1, 1], "SET n 1 PXAT 2000"],
  ["INCREX k BYINT 5 UBOUND 12", [10, 0], ""],
  ["INCREX k BYINT 5 UBOUND 12 SATURATE PERSIST", [12, 2], "SET k 12"],
  ["INCREX k BYFLOAT -20 LBOUND 0.5 SATURATE", ["0.5", "-9.5"], "SET k 0.5 KEEPTTL"],
  ["INCREX k PXAT 1", [11, 1], "DEL k"],
])("%s, where k is 10 and expires", (request, expected, propagated) => {
  const engine = new InProcess({ nowMs: 1000 });
  engine.must("SET", "k", 10, "EX", 100);
  const { reply, records } = engine.run(...request.split(" "));
  expect<unknown>(plain(reply.value)).toEqual(expected);
  expect(records.map((record) => record.join(" ")).join("; ")).toBe(propagated);
});

test("MSETEX stores no key if memory does not suffice for all keys", () => {
  const engine = new InProcess({ limitBytes: 16 << 20 });
  const value = "v".repeat(20_000);
  for (let stored = 0; ; stored += 10) {
    const pairs = Array.from({ length: 10 }, (_, i) => [`k${stored + i}`, value]);
    const reply = ask(engine, "MSETEX", 10, ...pairs.flat(), "EX", 100);
    if (reply === 1) continue;
    expect(reply).toStartWith("-OOM");
    return expect(engine.keys.databases.size()).toBe(stored);
  }
});
