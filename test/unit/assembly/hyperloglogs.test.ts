// Tests the engine's HyperLogLog commands. The conformance tests compare the stored bytes with
// redis-server's.
import { expect, test } from "bun:test";
import { EXPIRED_ALIVE, STATE_HLL_SPARSE_MAX_BYTES } from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { plain } from "../../support/resp.ts";

function engineWith(): InProcess {
  const engine = new InProcess({ shortcuts: true }); // valid PFDEBUG subcommands run only through the engine's fast path
  engine.memory.setU32(STATE_HLL_SPARSE_MAX_BYTES, 3000);
  return engine;
}

const ask = (engine: InProcess, ...args: string[]): unknown => plain(engine.run(...args).reply.value);

test("PFSELFTEST passes", () => {
  expect(ask(engineWith(), "PFSELFTEST")).toBe("OK");
});

test("estimates are within 3%, and sparse and dense values merge consistently", () => {
  const engine = engineWith();
  const added: string[] = [];
  for (const count of [1, 10, 100, 1000, 10_000, 100_000]) {
    while (added.length !== count) {
      const more = Array.from(
        { length: Math.min(500, count - added.length) },
        (_, i) => `e${added.length + i}`,
      );
      engine.must("PFADD", "k", ...more);
      added.push(...more);
    }
    const estimate = Number(ask(engine, "PFCOUNT", "k"));
    expect(Math.abs(estimate - count)).toBeLessThanOrEqual(count * 0.03);
    engine.must("COPY", "k", "dense", "REPLACE");
    engine.must("PFDEBUG", "TODENSE", "dense");
    engine.must("PFADD", "dense", "one more");
    engine.must("PFMERGE", "other", "k", "dense");
    expect(ask(engine, "PFCOUNT", "k", "dense")).toBe(Number(ask(engine, "PFCOUNT", "other")));
  }
  expect(ask(engine, "PFDEBUG", "ENCODING", "k")).toBe("dense");
  expect(ask(engine, "STRLEN", "k")).toBe(12_304);
});

test("PFADD on a corrupt value fails without changing it", () => {
  const engine = engineWith();
  engine.must("PFADD", "k", "a");
  // This sparse HyperLogLog is corrupt: its run-length encoding covers only some of the registers. PFADD
  // detects the corruption when an element maps to a missing register.
  const damaged = Buffer.from("HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80\x5f\xff", "latin1");
  engine.must("SET", "k", damaged);
  const { reply, records } = engine.run("PFADD", "k", ...Array.from({ length: 50 }, (_, i) => `e${i}`));
  expect(reply.raw.toString()).toBe("-INVALIDOBJ Corrupted HLL object detected\r\n");
  expect(records).toEqual([]);
  const { value } = engine.run("GET", "k").reply;
  expect(value.kind === "bulk" && value.bytes.equals(damaged)).toBe(true);
});

test("only a replayed PFCOUNT stores its result in the value", () => {
  const engine = engineWith();
  engine.must("PFADD", "k", "a", "b");
  const stale = ask(engine, "GET", "k");
  expect(engine.run("PFCOUNT", "k").records).toEqual([]);
  expect([ask(engine, "PFCOUNT", "k"), ask(engine, "GET", "k")]).toEqual([2, stale]);
  engine.memory.withExpired(EXPIRED_ALIVE, () => engine.must("PFCOUNT", "k"));
  expect(ask(engine, "GETRANGE", "k", "8", "15")).toBe("\x02\0\0\0\0\0\0\0");
  engine.must("PFADD", "k", "c");
  expect(ask(engine, "PFCOUNT", "k")).toBe(3);
});
