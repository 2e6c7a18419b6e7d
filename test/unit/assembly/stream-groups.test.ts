// Tests the pending entries of a consumer group against a model, and their RDB forms.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { InProcess } from "../../support/engine/inprocess.ts";
import { type Random, seeded } from "../../support/random.ts";
import { payload } from "../../support/rdb/rdbforms.ts";
import { repetitions } from "../../support/repetitions.ts";
import { type Argument, type Plain, plain } from "../../support/resp.ts";

const ask = (engine: InProcess, line: string): Plain => plain(engine.run(...line.split(" ")).reply.value);
const must = (engine: InProcess, line: string) => engine.must(...line.split(" "));

function dump(engine: InProcess): Buffer {
  const { value } = engine.run("DUMP", "s").reply;
  if (value.kind !== "bulk") throw new Error("the stream is missing");
  return value.bytes;
}

function replayingEngine(): InProcess {
  const engine = new InProcess();
  engine.memory.setU32(abi.STATE_KEEP_EXPIRED, abi.EXPIRED_ALIVE);
  return engine;
}

interface Delivery {
  /** Empty for a NACKed entry. */
  readonly owner: string;
  readonly atMs: number;
  readonly count: number;
}

/** A stream with one group, its expected state, and a replica with another mode and listpack size. */
class Model {
  readonly master = new InProcess();
  readonly replica = replayingEngine();
  readonly #entries = new Set<number>();
  /** In the order of the last delivery or release. */
  readonly #pending = new Map<number, Delivery>();
  #added = 0;
  #read = 0;

  constructor(private readonly random: Random) {
    this.master.memory.setU32(abi.STATE_STREAM_MAX_ENTRIES, 7);
    this.replica.memory.setU32(abi.STATE_STREAM_MAX_ENTRIES, 20);
    this.#run("XGROUP", "CREATE", "s", "g", 0, "MKSTREAM");
  }

  step(): void {
    const { random, master, replica } = this;
    replica.memory.nowMs = master.memory.nowMs += random.below(3);
    const ids = Array.from({ length: random.between(1, 30) }, () => random.below(this.#added + 2));
    random.weighted<void>([
      [4, () => this.#add(random.below(30))],
      [5, () => this.#claim(random.pick(["a", "b"]), random.pick([0, 20, 1e9]), random.between(1, 60))],
      [3, () => this.#nack(ids, random.chance(0.5))],
      [1, () => this.#delete(ids, random.pick(["KEEPREF", "DELREF", "ACKED"]))],
      [1, () => this.#acknowledge(ids, random.chance(0.5))],
      [0.5, () => this.#trim(ids[0]!, "ACKED")],
      [0.2, () => this.#trim(ids[0]! >> 2, "DELREF")],
      [0.3, () => this.#rebuild(random.chance(0.5))],
    ]);
  }

  check(): void {
    const { nowMs } = this.master.memory;
    const pending = this.#byId().map(([id, { owner, atMs, count }]) => [
      `${id}-0`,
      owner,
      owner === "" ? -1 : nowMs - atMs,
      count,
    ]);
    for (const engine of [this.master, this.replica]) {
      expect(ask(engine, "XPENDING s g - + 1000000")).toEqual(pending);
      expect(ask(engine, "XRANGE s - +")).toEqual([...this.#entries].map((id) => [`${id}-0`, ["f", "v"]]));
    }
    const [ours, theirs] = [this.master, this.replica].map((engine) => [
      /max-deleted-entry-id,[^,]*/.exec(String(ask(engine, "XINFO STREAM s")))![0],
      String(ask(engine, "XINFO GROUPS s")).split("lag")[0],
    ]);
    expect(theirs).toEqual(ours);
  }

  #run(...args: Argument[]): Plain {
    const { reply, records } = this.master.run(...args);
    for (const record of records) {
      const parts = record.map((part) => Buffer.from(part, "latin1"));
      expect(this.replica.run(...parts).reply.value.kind).not.toBe("error");
    }
    return plain(reply.value);
  }

  #byId(): [number, Delivery][] {
    return [...this.#pending].toSorted(([a], [b]) => a - b);
  }

  #assign(id: number, delivery: Delivery): void {
    this.#pending.delete(id);
    this.#pending.set(id, delivery);
  }

  #add(count: number): void {
    for (let i = 0; i < count; i++) {
      this.#entries.add(++this.#added);
      this.#run("XADD", "s", this.#added, "f", "v");
    }
  }

  #claim(owner: string, minIdleMs: number, limit: number): void {
    const { nowMs } = this.master.memory;
    const idle = [...this.#pending]
      .filter(([id, { atMs }]) => this.#entries.has(id) && nowMs - atMs >= minIdleMs)
      .toSorted(([, a], [, b]) => a.atMs - b.atMs)
      .map(([id]) => id);
    const unread = [...this.#entries].filter((id) => id > this.#read);
    const entries = [...idle, ...unread].slice(0, limit).map((id) => {
      const { atMs, count } = this.#pending.get(id) ?? { atMs: nowMs, count: 0 };
      this.#assign(id, { owner, atMs: nowMs, count: count + 1 });
      this.#read = Math.max(this.#read, id);
      return [`${id}-0`, ["f", "v"], nowMs - atMs, count];
    });
    const reply = this.#run(
      ...`XREADGROUP GROUP g ${owner} CLAIM ${minIdleMs} COUNT ${limit} STREAMS s >`.split(" "),
    );
    expect(reply).toEqual(entries.length === 0 ? null : [["s", entries]]);
  }

  #nack(ids: number[], isSilent: boolean): void {
    const found = ids.filter((id) => this.#pending.has(id));
    for (const id of found)
      this.#assign(id, {
        owner: "",
        atMs: 0,
        count: Math.max(this.#pending.get(id)!.count - Number(isSilent), 0),
      });
    expect(this.#run("XNACK", "s", "g", isSilent ? "SILENT" : "FAIL", "IDS", ids.length, ...ids)).toBe(
      found.length,
    );
  }

  #acknowledge(ids: number[], deletes: boolean): void {
    for (const id of ids) if (this.#pending.delete(id) && deletes) this.#entries.delete(id);
    if (deletes) this.#run("XACKDEL", "s", "g", "IDS", ids.length, ...ids);
    else this.#run("XACK", "s", "g", ...ids);
  }

  /** Returns XDELEX's result for the ID. */
  #remove(id: number, policy: string): number {
    if (policy === "ACKED" && (id > this.#read || this.#pending.has(id))) return 2;
    if (policy === "DELREF") this.#pending.delete(id);
    return this.#entries.delete(id) ? 1 : -1;
  }

  #delete(ids: number[], policy: string): void {
    expect(this.#run("XDELEX", "s", policy, "IDS", ids.length, ...ids)).toEqual(
      ids.map((id) => this.#remove(id, policy)),
    );
  }

  #trim(minId: number, policy: string): void {
    const removed = [...this.#entries].filter((id) => id < minId && this.#remove(id, policy) === 1);
    expect(this.#run("XTRIM", "s", "MINID", minId, policy)).toBe(removed.length);
  }

  /** COPY keeps the claim order. RESTORE keeps that of the NACKed entries, and orders equal delivery times by ID. */
  #rebuild(byCopy: boolean): void {
    if (byCopy) expect([ask(this.master, "COPY s t"), ask(this.master, "RENAME t s")]).toEqual([1, "OK"]);
    else
      expect(plain(this.master.run("RESTORE", "s", 0, dump(this.master), "REPLACE").reply.value)).toBe("OK");
    for (const [id, delivery] of this.#byId())
      if (!byCopy && delivery.owner !== "") this.#assign(id, delivery);
  }
}

test(
  "CLAIM, XNACK and the deletion policies match the model, also on a replica",
  () =>
    seeded((random) => {
      const model = new Model(random);
      for (let round = 0; round < repetitions(10, 40); round++) {
        for (let i = 0; i < 30; i++) model.step();
        model.check();
      }
      const { keys, memory } = model.master;
      keys.databases.flushAll();
      while (keys.reclaim.release(1000)) continue;
      expect(memory.wasm.rdbVersionForStreams()).toBe(10);
    }),
  120_000,
);

/** Returns an engine in which the entries 1 to 3 are pending. */
function withPending(): InProcess {
  const engine = new InProcess();
  for (const id of [1, 2, 3]) must(engine, `XADD s ${id} f v`);
  must(engine, "XGROUP CREATE s g 0");
  must(engine, "XREADGROUP GROUP g a STREAMS s >");
  return engine;
}

test("a stream is saved as the oldest type that contains what clients can see", () => {
  const engine = withPending();
  const formatAfter = (line: string): unknown => {
    must(engine, line);
    return [dump(engine)[0], engine.memory.wasm.rdbVersionForStreams()];
  };
  expect(formatAfter("XGROUP CREATECONSUMER s g idle")).toEqual([21, 11]);
  expect(formatAfter("XNACK s g FAIL IDS 1 2")).toEqual([27, 14]);
  expect(formatAfter("XACK s g 2")).toEqual([21, 11]);
  expect(formatAfter("XGROUP DELCONSUMER s g idle")).toEqual([19, 11]);
  expect(formatAfter("XGROUP DESTROY s g")).toEqual([19, 10]);
});

test("the delivery count of XNACK FATAL does not overflow", () => {
  const engine = withPending();
  for (const line of ["XNACK s g FATAL IDS 1 1", "XCLAIM s g a 0 1", "XCLAIM s g b 0 1"]) must(engine, line);
  expect(engine.run("XPENDING", "s", "g", 1, 1, 1).reply.raw.toString()).toEndWith(
    ":9223372036854775807\r\n",
  );
});

test("CLAIM finds a pending entry that was deleted and added again", () => {
  const engine = withPending();
  const claim = "XREADGROUP GROUP g a CLAIM 0 STREAMS s >";
  for (const line of ["XDEL s 1 2 3", claim]) must(engine, line);
  engine.memory.withExpired(abi.EXPIRED_ALIVE, () => must(engine, "XSETID s 1")); // from a master of Redis 7.0
  must(engine, "XADD s 2 f w");
  expect(ask(engine, claim)).toEqual([["s", [["2-0", ["f", "w"], 0, 1]]]]);
});

test("XACK removes a deleted entry that CLAIM has skipped", () => {
  const engine = withPending();
  for (const line of ["XDEL s 1", "XREADGROUP GROUP g a CLAIM 0 STREAMS s >", "XACK s g 1"])
    must(engine, line);
  expect(ask(engine, "XPENDING s g")).toEqual([2, "2-0", "3-0", [["a", "2"]]]);
});

const nackedIds = (...ids: number[]): number[] => [
  ids.length,
  ...ids.flatMap((id) => Array.from({ length: 16 }, (_, i) => (i === 7 ? id : 0))),
];
const NO_PRODUCERS = [0x40, 100, 0x40, 100, 0, 0, 0];
/** Producer "p" has added 1-0 as "i", and producer "q" has added nothing. */
const PRODUCERS = [1, 1, 2, 1, 0x70, 1, 1, 0x69, 1, 0, 1, 0x71, 0, 1, 0];

test("RESTORE validates the NACKed IDs and the idempotence state", () => {
  const engine = withPending();
  must(engine, "XNACK s g FAIL IDS 2 2 1");
  const original = dump(engine);
  const head = original.subarray(0, -(nackedIds(2, 1).length + NO_PRODUCERS.length + 10));
  const restore = (...tail: number[]): Plain =>
    plain(engine.run("RESTORE", "s", 0, payload([...head, ...tail], 14), "REPLACE").reply.value);
  const valid = [...nackedIds(2, 1), ...PRODUCERS];
  expect(restore(...valid)).toBe("OK");
  const restored = dump(engine);
  const damaged = [
    ...[[], [2], [2, 2], [2, 3], [2, 4], [2, 1, 3]].map((ids) => nackedIds(...ids).concat(NO_PRODUCERS)),
    ...[0, 1].map((setting) => nackedIds(2, 1).concat(PRODUCERS.with(setting, 0))),
    ...valid.map((_, length) => valid.slice(0, length)),
  ];
  for (const tail of damaged) expect(restore(...tail)).toBe("-ERR Bad data format");
  expect(dump(engine)).toEqual(restored);
});
