// Tests XADD … IDMP against a model, with expiry, a replica, RDB payloads and failing allocations.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { RDB_VERSION, RDB_VERSION_VALKEY } from "../../../assembly/rdb/format.ts";
import type { Checks } from "../../../src/engine/checked.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, type Plain, plain } from "../../support/resp.ts";

const GRACE_MS = 1200;
const call = (engine: InProcess, ...args: Argument[]): Plain => plain(engine.run(...args).reply.value);
const ask = (engine: InProcess, line: string): Plain => call(engine, ...line.split(" "));
const dump = ({ rdb }: InProcess, version = 14): Buffer =>
  Buffer.from(rdb.dumpFor(version, 0, Buffer.from("s"))!);

function newEngine(isReplica = false): InProcess {
  const engine = new InProcess();
  if (isReplica) engine.memory.setU32(abi.STATE_KEEP_EXPIRED, abi.EXPIRED_ALIVE);
  return engine;
}

function infoOf(engine: InProcess): Record<string, Plain> {
  const info = ask(engine, "XINFO STREAM s") as Plain[];
  return Object.fromEntries(info.flatMap((name, i) => (i % 2 === 0 ? [[name, info[i + 1]]] : [])));
}

function usedAfterFlush({ keys, memory }: InProcess): number {
  keys.databases.flushAll();
  while (keys.reclaim.release(3));
  return memory.wasm.usedBytes();
}

test("a master and its replica remember the messages that a model does", () =>
  seeded((random) => {
    const [master, replica] = [newEngine(), newEngine(true)];
    const write = (...args: Argument[]): Plain => {
      const { reply, records } = master.must(...args);
      for (const record of records) replica.must(...record.map((word) => Buffer.from(word, "latin1")));
      return plain(reply.value);
    };
    write("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
    write("XCFGSET", "s", "IDMP-DURATION", 2, "IDMP-MAXSIZE", 4);
    const producers = new Map<string, Map<string, string>>();
    let [added, duplicates] = [0, 0];
    for (let step = 0; step < repetitions(1500, 50_000); step++) {
      const nowMs = (replica.memory.nowMs = master.memory.nowMs += random.pick([0, 0, 1, 100, 500]));
      for (const messages of producers.values())
        for (const [iid, id] of messages) if (parseInt(id) + 2000 + GRACE_MS <= nowMs) messages.delete(iid);
      const [pid, value, isAuto] = [`p${random.below(4)}`, `${random.below(4)}`, random.chance(0.3)];
      const iid = isAuto ? `content of ${value}` : value;
      const trim = random.pick([[], [], ["MAXLEN", "~", 3], ["MAXLEN", 2, "DELREF"]]);
      const id = write(
        "XADD",
        "s",
        ...(isAuto ? ["IDMPAUTO", pid] : ["IDMP", pid, iid]),
        ...trim,
        "*",
        "f",
        value,
      );
      const messages = producers.get(pid) ?? new Map<string, string>();
      producers.set(pid, messages);
      if (messages.has(iid)) {
        expect(id).toBe(messages.get(iid)!);
        duplicates++;
      } else {
        messages.set(iid, String(id));
        if (messages.size > 4) messages.delete(messages.keys().next().value!);
        added++;
      }
      if (random.chance(0.02)) master.must("RESTORE", "s", 0, dump(master), "REPLACE");
      if (random.chance(0.02)) for (const line of ["COPY s c", "RENAME c s"]) write(...line.split(" "));
      const sizes = [...producers.values()].map(({ size }) => size);
      for (const engine of [master, replica])
        expect(infoOf(engine)).toMatchObject({
          "entries-added": added,
          "pids-tracked": sizes.filter(Boolean).length,
          "iids-tracked": sizes.reduce((sum, size) => sum + size),
          "iids-added": added,
          "iids-duplicates": duplicates,
        });
    }
    expect(ask(replica, "XRANGE s - +")).toEqual(ask(master, "XRANGE s - +"));
  }));

test("a replica follows its master's decision, whatever it remembers", () => {
  const replica = newEngine(true);
  const at = replica.memory.nowMs;
  const add = (id: Argument): unknown => replica.must("XADD", "s", "IDMP", "p", "i", id, "f", "v");
  for (const id of [at, at, "*", at + 1]) add(id);
  expect(infoOf(replica)).toMatchObject({ length: 2, "iids-tracked": 1, "iids-duplicates": 2 });
  replica.memory.nowMs += 200_000;
  for (const id of [at + 1, "*"]) add(id);
  expect(infoOf(replica)).toMatchObject({ length: 2, "iids-tracked": 0 });
});

test("a late replay adds no entry for a retry that came after XSETID had lowered the last ID", () => {
  const [master, replica] = [newEngine(), newEngine(true)];
  replica.memory.nowMs = master.memory.nowMs + 200_000;
  for (const line of ["XADD s IDMP p i * f v", "XTRIM s MAXLEN 0", "XSETID s 1", "XADD s IDMP p i * f v"])
    for (const record of master.must(...line.split(" ")).records) replica.must(...record);
  expect([ask(master, "XLEN s"), ask(replica, "XLEN s")]).toEqual([0, 0]);
});

test("only a stream with producers needs a newer format, and an older reader gets the entries", () => {
  const [engine, ordinary] = [newEngine(), newEngine()];
  const format = (): number[] => [dump(engine)[0]!, engine.memory.wasm.rdbVersionForStreams()];
  for (const each of [engine, ordinary]) each.must("XADD", "s", "*", "f", "v");
  expect(format()).toEqual([19, 10]);
  engine.must("XADD", "s", "IDMP", "p", "i", "*", "f", "v");
  ordinary.must("XADD", "s", "*", "f", "v");
  expect(format()).toEqual([26, 13]);
  for (const version of [RDB_VERSION, 12, RDB_VERSION_VALKEY])
    expect(dump(engine, version)).toEqual(dump(ordinary));
  usedAfterFlush(engine);
  expect(engine.memory.wasm.rdbVersionForStreams()).toBe(10);
});

test("later writes free the producers that have left", () => {
  const engine = newEngine();
  const usage = (): number => engine.memory.wasm.usedBytes();
  for (let i = 0; i < 300; i++)
    engine.must("XADD", "s", "IDMP", `${i}`.padEnd(500), "i", "MAXLEN", 1, "*", "f", "v");
  const before = usage();
  engine.memory.nowMs += 100_000 + GRACE_MS;
  for (let i = 0; i < 150; i++) engine.must("XADD", "s", "MAXLEN", 1, "*", "f", "v");
  expect(before - usage()).toBeGreaterThan(300 * 500);
});

test("thousands of producers survive COPY and RESTORE, and are freed in steps", () =>
  seeded((random) => {
    const engine = newEngine();
    const pids = Array.from({ length: 4000 }, (_, i) =>
      `${random.below(1e9)}-${i}`.padEnd(random.below(300)),
    );
    const addAll = (key: string): Plain[] =>
      pids.map((pid) => call(engine, "XADD", key, "IDMP", pid, "i", "MAXLEN", 1, "*", "f", "v"));
    const fillAndFlush = (): number => {
      const ids = addAll("s");
      engine.must("COPY", "s", "{s}copy");
      engine.must("RESTORE", "s", 0, dump(engine), "REPLACE");
      expect(infoOf(engine)["pids-tracked"]).toBe(pids.length);
      expect([addAll("s"), addAll("{s}copy")]).toEqual([ids, ids]);
      return usedAfterFlush(engine);
    };
    // The first pass also grows buffers that the engine keeps.
    expect(fillAndFlush()).toBe(fillAndFlush());
  }));

function withProducers(): InProcess {
  const engine = newEngine();
  for (const [pid, iid] of ["pi", "pj", "qi", "7j"])
    engine.must("XADD", "s", "IDMP", pid!, iid!, "*", "f", "v");
  return engine;
}

test("a payload that is written in steps equals one that is written at once", () => {
  const engine = withProducers();
  engine.must("XCFGSET", "s", "IDMP-MAXSIZE", 400);
  for (let i = 0; i < 800; i++)
    engine.must("XADD", "s", "IDMP", i % 2, crypto.getRandomValues(new Uint8Array(400)), "*", "f", "v");
  const stepped = engine.rdb.beginDump(engine.rdb.copyIn(Buffer.from("s")))!;
  const chunks: Uint8Array[] = [];
  while (stepped.state === "open") chunks.push(stepped.step(4096));
  stepped.close();
  expect(chunks.length).toBeGreaterThan(50);
  expect(dump(engine)).toEqual(Buffer.concat(chunks));
});

test("RESTORE of a damaged payload is refused or gives a usable stream, and leaks nothing", () =>
  seeded((random) => {
    const engine = withProducers();
    const body = [...dump(engine).subarray(0, -10)];
    const damaged = Array.from({ length: repetitions(300, 20_000) }, () => {
      const at = body.length - 1 - random.below(70);
      const byte = random.chance(0.5) ? random.below(256) : random.pick([0, 1, 2, 0x69, 0x6a, 0x70, 0x71]);
      return payload(random.chance(0.1) ? body.slice(0, at) : body.with(at, byte), 13);
    });
    const restoreAll = (): number => {
      const replies = damaged.map((bytes) => {
        const reply = call(engine, "RESTORE", "s", 0, bytes, "REPLACE");
        engine.must("XADD", "s", "IDMP", "p", "j", "*", "f", "v");
        engine.must("RESTORE", "s", 0, dump(engine), "REPLACE");
        return reply;
      });
      expect(new Set(replies)).toEqual(new Set(["OK", "-ERR Bad data format"]));
      return usedAfterFlush(engine);
    };
    // The first pass also grows buffers that the engine keeps.
    expect(restoreAll()).toBe(restoreAll());
  }));

test.each([
  "XADD s IDMP p k * f v",
  `XADD s IDMPAUTO new * f ${"v".repeat(5000)}`,
  "XADD {s}new IDMP p i * f v",
  "COPY s {s}new",
])("%.30s fails whole when memory is full", (line) => {
  for (let allowed = 0, isDone = false; !isDone; allowed++) {
    const engine = withProducers();
    const { failAllocationsAfter } = engine.memory.wasm as Partial<Checks>;
    if (failAllocationsAfter === undefined) return; // only the debug engine has it
    const before = dump(engine);
    failAllocationsAfter(allowed);
    const reply = String(ask(engine, line));
    failAllocationsAfter(-1);
    isDone = !reply.startsWith("-OOM");
    if (isDone) expect(reply).toMatch(/^\d/);
    else expect([dump(engine), ask(engine, "EXISTS {s}new")]).toEqual([before, 0]);
  }
});
