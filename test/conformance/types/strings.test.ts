// Compares slotmesh with redis-server on random string commands (see strings.stream.ts) and on string size
// limits.
import { describe, expect, test } from "bun:test";
import { variants } from "../../support/repetitions.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { fullStringStep, valkeyStringStep } from "./conditional-strings.stream.ts";

conformance("strings", fullStringStep, { steps: 12_000 });
conformance("Valkey strings", valkeyStringStep, { judge: "valkey", modes: ["alone"] });

const LONG_KEY = "k".repeat(40);
const EXTREMES = [-(2n ** 63n), 1n - 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n].map(String);

examples({
  "the embstr limit includes the key, and a shorter key does not embed a string again": ["v", "vv"].flatMap(
    (value) => [
      ["SET", LONG_KEY, value],
      ["OBJECT", "ENCODING", LONG_KEY],
      ["COPY", LONG_KEY, `copied:${value}`],
      ["RENAME", LONG_KEY, `renamed:${value}`],
    ],
  ),
  "INCREX at the limits of doubles and 64-bit integers": EXTREMES.flatMap((value) =>
    EXTREMES.flatMap((increment) => [
      ["SET", "k", value],
      ["INCREX", "k", "BYINT", increment, "SATURATE"],
    ]),
  ),
});

describe("LCS at the memory limit for its table", () => {
  const pair = useServerPair("alone");
  test.each(variants([11_584, 11_585], 1))("%d bytes", async (length) => {
    const [theirs, ours] = await Promise.all(
      [pair.servers.theirs, pair.servers.ours].map(async (server) => {
        const client = await server.connect();
        await client.ok("MSET", "a", "x".repeat(length), "b", "y".repeat(length));
        return (await client.reply("LCS", "a", "b", "LEN")).raw.toString();
      }),
    );
    expect(ours).toBe(theirs!);
  });
});

describe("the maximum string length", () => {
  const pair = useServerPair("alone");
  test("follows proto-max-bulk-len", async () => {
    const script = [
      "CONFIG SET proto-max-bulk-len 1mb",
      "SETBIT a 8388607 1",
      "SETBIT a 8388608 1",
      "GETBIT a 8388608",
      "SETRANGE a 1048575 x",
      "SETRANGE a 1048576 x",
      "APPEND a y",
      "STRLEN a",
      "BITFIELD a GET u8 8388608",
      "BITFIELD a SET u8 8388601 255 GET u8 8388601",
      "STRLEN a",
      "DEBUG RELOAD",
      "CONFIG SET proto-max-bulk-len 600mb",
      "SETBIT a 8388609 1",
      "GETBIT a 4294967296",
      "BITFIELD a GET u8 4294967296",
      "SETRANGE b 629145600 x",
      "CONFIG SET proto-max-bulk-len 512mb",
      "DEL a",
    ];
    const [theirs, ours] = await Promise.all(
      [pair.servers.theirs, pair.servers.ours].map(async (server) => {
        const client = await server.connect();
        const replies: string[] = [];
        for (const line of script)
          replies.push(`${line}: ${(await client.reply(...line.split(" "))).raw.toString()}`);
        return replies;
      }),
    );
    expect(ours).toEqual(theirs!);
  });
});
