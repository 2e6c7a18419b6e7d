// Compares slotmesh with redis-server on random string commands (see strings.stream.ts) and on string size
// limits.
import { describe, expect, test } from "bun:test";
import { variants } from "../../support/repetitions.ts";
import { conformance } from "../harness/conformance.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { stringStep } from "./strings.stream.ts";

conformance("strings", stringStep, { steps: 5000 });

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
