// Tests hash field expiry against a Map model while time passes. A second engine applies the propagated
// commands, and must have the same data as the first.
import { expect, test } from "bun:test";
import * as abi from "../../../../assembly/abi.ts";
import { RDB_VERSION_NEWEST, RDB_VERSION_VALKEY } from "../../../../assembly/rdb/format.ts";
import type { Record } from "../../../support/engine/inprocess.ts";
import { type Random, seeded } from "../../../support/random.ts";
import { repetitions } from "../../../support/repetitions.ts";
import { type Argument, type Plain, plain } from "../../../support/resp.ts";
import { Engine } from "./engine.ts";

/** Includes the expired fields that are not deleted yet. A field without an expiry has the time Infinity. */
type Hash = Map<string, { value: string; atMs: number }>;

/** Several keys share a slot, and therefore a queue of the schedule. */
const KEYS = Array.from({ length: 16 }, (_, i) => `{${i % 2}}${"k".repeat(i)}`);

class Run {
  readonly master = new Engine();
  readonly replica = new Engine();
  readonly #model = new Map<string, Hash>(KEYS.map((key) => [key, new Map()]));

  constructor(private readonly random: Random) {
    this.replica.memory.setU32(abi.STATE_KEEP_EXPIRED, abi.EXPIRED_HIDDEN);
  }

  get #nowMs(): number {
    return this.master.memory.nowMs;
  }

  step(): void {
    const { random } = this;
    const key = random.pick(KEYS);
    const hash = this.#model.get(key)!;
    const names = Array.from(
      { length: random.pick([1, 2, 8]) },
      () => random.pick(["f", ""]) + random.below(20),
    );
    const atMs = this.#nowMs + random.below(random.pick([5, 100, 5000]));
    random.weighted<unknown>([
      [8, () => this.#set(key, hash, names, random.pick([atMs, atMs, Infinity, "keep"] as const))],
      [4, () => this.#expire(key, hash, names, atMs)],
      [4, () => this.#get(key, hash, names)],
      [2, () => this.#increment(key, hash, atMs)],
      [1, () => hash.size > 0 && this.#transfer(key, hash)],
      [
        1,
        () =>
          this.#ask(
            ...random.pick<Argument[]>([
              ["EXPIRE", key, 1e6],
              ["PERSIST", key],
            ]),
          ),
      ],
      [3, () => (this.replica.memory.nowMs = this.master.memory.nowMs += random.below(20))],
      [0.2, () => this.#expireActively()],
      [0.05, () => this.master.defragment()],
    ]);
    this.#verify(key);
  }

  #ask(...args: readonly Argument[]): Plain {
    const { reply, records } = this.master.run(...args);
    this.#replicate(records);
    return plain(reply.value);
  }

  #replicate(records: readonly Record[]): void {
    for (const record of records) {
      const reply = this.replica.replay(...record.map((part) => Buffer.from(part, "latin1")));
      expect(String(reply)).not.toStartWith("-ERR");
    }
  }

  #dropExpired(hash: Hash, names: Iterable<string>): void {
    for (const name of names) if ((hash.get(name)?.atMs ?? Infinity) < this.#nowMs) hash.delete(name);
  }

  #set(key: string, hash: Hash, names: readonly string[], atMs: number | "keep"): void {
    const pairs = names.map(
      (name) => [name, "v".repeat(this.random.below(this.random.pick([9, 60, 900])))] as const,
    );
    const option = atMs === "keep" ? ["KEEPTTL"] : ["PXAT", atMs];
    if (atMs === Infinity) this.#ask("HSET", key, ...pairs.flat());
    else this.#ask("HSETEX", key, ...option, "FIELDS", pairs.length, ...pairs.flat());
    for (const [name, value] of pairs) {
      if (atMs === this.#nowMs) hash.delete(name);
      else hash.set(name, { value, atMs: atMs === "keep" ? (hash.get(name)?.atMs ?? Infinity) : atMs });
    }
  }

  #expire(key: string, hash: Hash, names: readonly string[], atMs: number): void {
    const condition = this.random.pick(["NX", "XX", "GT", "LT"] as const);
    const expected = names.map((name) => {
      const field = hash.get(name);
      if (field === undefined) return -2;
      const oldMs = field.atMs;
      if (!{ NX: oldMs === Infinity, XX: oldMs < Infinity, GT: atMs > oldMs, LT: atMs < oldMs }[condition])
        return 0;
      field.atMs = atMs;
      return atMs === this.#nowMs && hash.delete(name) ? 2 : 1;
    });
    expect(
      this.#ask("HPEXPIRE", key, atMs - this.#nowMs, condition, "FIELDS", names.length, ...names),
    ).toEqual(expected);
  }

  #get(key: string, hash: Hash, names: readonly string[]): void {
    const [command, ...options] = this.random.pick<Argument[]>([
      ["HMGET"],
      ["HGETDEL", "FIELDS", names.length],
      ["HGETEX", "PERSIST", "FIELDS", names.length],
    ]);
    this.#dropExpired(hash, names);
    const expected = names.map((name) => {
      const field = hash.get(name);
      if (command === "HGETDEL") hash.delete(name);
      if (command === "HGETEX" && field !== undefined) field.atMs = Infinity;
      return field?.value ?? null;
    });
    expect(this.#ask(command!, key, ...options, ...names)).toEqual(expected);
  }

  #increment(key: string, hash: Hash, atMs: number): void {
    this.#expire(key, hash, ["counter"], atMs);
    this.#dropExpired(hash, ["counter"]);
    const old = hash.get("counter") ?? { value: "0", atMs: Infinity };
    hash.set("counter", { ...old, value: String(Number(old.value) + 4000) });
    this.#ask(this.random.pick(["HINCRBY", "HINCRBYFLOAT"]), key, "counter", 4000);
  }

  #transfer(key: string, hash: Hash): void {
    const to = this.random.pick(KEYS.filter((other) => other !== key));
    const payload = this.master.dump(key, this.random.pick([RDB_VERSION_NEWEST, RDB_VERSION_VALKEY]));
    const request = this.random.pick<Argument[]>([
      ["RENAME", key, to],
      ["COPY", key, to, "REPLACE"],
      ["RESTORE", to, 0, payload, "REPLACE"],
    ]);
    expect(this.#ask(...request)).toBeOneOf(["OK", 1]);
    this.#model.set(to, structuredClone(hash));
    if (request[0] === "RENAME") hash.clear();
    this.#verify(to);
  }

  #expireActively(): void {
    this.#replicate(this.master.expireAll(this.random.between(1, 20)));
    for (const [key, hash] of this.#model) {
      this.#dropExpired(hash, hash.keys());
      expect(this.master.ask("HLEN", key)).toBe(hash.size);
    }
    const expiring = [...this.#model.values()].filter((hash) =>
      [...hash.values()].some(({ atMs }) => atMs < Infinity),
    );
    expect(this.master.keys.expiry.expiringHashes(0)).toBe(expiring.length);
    expect(this.replica.rdb.digest()).toEqual(this.master.rdb.digest());
    this.master.check();
  }

  #verify(key: string): void {
    const hash = this.#model.get(key)!;
    const live = [...hash].filter(([, { atMs }]) => atMs >= this.#nowMs);
    const names = live.map(([name]) => name);
    const engine = this.random.pick([this.master, this.replica]);
    expect(new Set(this.replica.ask("HRANDFIELD", key, 99) as string[])).toEqual(new Set(names));
    expect(names).toEqual(expect.arrayContaining(this.replica.ask("HRANDFIELD", key, -3) as string[]));
    expect((engine.ask("HKEYS", key) as string[]).toSorted()).toEqual(names.toSorted());
    expect(new Set((engine.ask("HSCAN", key, 0, "COUNT", 999, "NOVALUES") as string[][])[1])).toEqual(
      new Set(names),
    );
    expect(engine.ask("HLEN", key)).toBe(hash.size);
    if (live.length === 0) return;
    expect(engine.ask("HMGET", key, ...names)).toEqual(live.map(([, { value }]) => value));
    expect(engine.ask("HPEXPIRETIME", key, "FIELDS", names.length, ...names)).toEqual(
      live.map(([, { atMs }]) => (atMs === Infinity ? -1 : atMs)),
    );
  }
}

test.each([0, 12, 128])(
  "a master and its replica follow the model with up to %d listpack entries",
  async (entries) => {
    await seeded((random) => {
      const run = new Run(random);
      for (const { memory } of [run.master, run.replica]) {
        memory.setU32(abi.STATE_HASH_MAX_ENTRIES, entries);
        memory.setU32(abi.STATE_HASH_MAX_VALUE, 1000);
      }
      for (let i = 0; i < repetitions(1200, 20_000); i++) run.step();
    });
  },
  300_000,
);
