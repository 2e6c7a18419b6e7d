// Compares slotmesh with redis-server on random stream commands. See streams.stream.ts.
import { expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Random } from "../../support/random.ts";
import { startSlotmesh } from "../../support/servers.ts";
import { conformance, examples } from "../harness/conformance.ts";
import { isProbe, type Step } from "../harness/step.ts";
import { fullStreamStep } from "./pending-entries.stream.ts";

conformance("streams", fullStreamStep, { steps: 9000 });

/** Leaves out MINID, after which Redis 8.8 may fail to load its own file because a listpack has no live entry. */
const withReloads = (random: Random): Step => {
  const step = random.chance(0.005) ? { args: ["DEBUG", "RELOAD"] } : fullStreamStep(random);
  return !isProbe(step) && step.args.some((arg) => /^minid$/i.test(String(arg))) ? withReloads(random) : step;
};

conformance("streams with reloads", withReloads, { modes: ["alone"] });

examples({
  "a blocking read in a transaction creates its consumer": [
    "XGROUP CREATE s g 0 MKSTREAM",
    "MULTI",
    "XREADGROUP GROUP g ann BLOCK 0 CLAIM 0 STREAMS s s > >",
    "XREAD BLOCK 0 STREAMS s +",
    "EXEC",
  ].map((line) => line.split(" ")),
  "XREADGROUP with the maximum ID": [
    "XADD s 1-1 a b",
    "XGROUP CREATE s g 0",
    "XREADGROUP GROUP g ann STREAMS s 18446744073709551615-18446744073709551615",
    "XREADGROUP GROUP g ann STREAMS s 18446744073709551615-18446744073709551615",
    "XREADGROUP GROUP g ann STREAMS s 18446744073709551615-18446744073709551614",
    "XREADGROUP GROUP g ann STREAMS s 18446744073709551615",
  ].map((line) => line.split(" ")),
});

const scope = fileScope();

test("lowering stream-node-max-bytes on an existing stream is safe, although it can crash redis-server", async () => {
  const client = await (await startSlotmesh(scope)).connect();
  const value = "1234567890123456789012345678";
  await client.ok("CONFIG", "SET", "stream-node-max-bytes", 60);
  await client.must("XADD", "s", "1-1", "a", "b");
  await client.ok("CONFIG", "SET", "stream-node-max-bytes", 1);
  await client.must("XADD", "s", "2-1", "a", value);
  await client.must("XADD", "s", "3-1", "a", "c");
  expect(await client.ask("XRANGE", "s", "-", "+")).toEqual([
    ["1-1", ["a", "b"]],
    ["2-1", ["a", value]],
    ["3-1", ["a", "c"]],
  ]);
  expect(await client.ask("XLEN", "s")).toBe(3);
});
