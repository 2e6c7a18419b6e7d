// Tests streams against an array model. The listpacks are kept small so that their index tree has several
// levels.
import { expect, test } from "bun:test";
import * as abi from "../../../assembly/abi.ts";
import { Keyspace } from "../../support/engine/keyspace.ts";
import { type Random, seeded } from "../../support/random.ts";
import { variants } from "../../support/repetitions.ts";

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const idOf = (entry: number): string => `${entry >> 2}-${entry & 3}`;
const entries = (some: readonly number[]): string =>
  `*${some.length}\r\n${some.map((entry) => `*2\r\n${bulk(idOf(entry))}*2\r\n${bulk("f")}${bulk(String(entry))}`).join("")}`;

/**
 * A Redis stream and the array of numbers that it must match. Each number determines an entry's ID and value.
 */
class Model {
  readonly #keyspace: Keyspace;
  #entries: number[] = [];
  #next = 1;

  constructor(
    readonly random: Random,
    perListpack: number,
  ) {
    this.#keyspace = new Keyspace(random.seed);
    this.#keyspace.memory.setU32(abi.STATE_STREAM_MAX_ENTRIES, perListpack);
    this.#keyspace.memory.setU32(abi.STATE_STREAM_MAX_BYTES, 4096);
  }

  get length(): number {
    return this.#entries.length;
  }

  add(): void {
    const entry = this.#next;
    this.#next += this.random.pick([1, 1, 2, 9]);
    this.#entries.push(entry);
    this.#expect(bulk(idOf(entry)), "xadd", idOf(entry), "f", String(entry));
  }

  /** Deletes up to `most` consecutive IDs, some of which may not exist. */
  delete(most: number): void {
    const first = this.random.below(this.#next);
    const some = Array.from({ length: this.random.between(1, most) }, (_, i) => first + i);
    const gone = new Set(some);
    const left = this.#entries.filter((entry) => !gone.has(entry));
    const count = this.#entries.length - left.length;
    this.#entries = left;
    this.#expect(`:${count}\r\n`, "xdel", ...some.map(idOf));
  }

  trim(most: number): void {
    const count = this.random.below(most);
    const gone = Math.min(count, this.length);
    const first = this.#entries[gone];
    const option =
      first === undefined || this.random.chance(0.5)
        ? ["MAXLEN", String(this.length - gone)]
        : ["MINID", idOf(first)];
    this.#entries.splice(0, gone);
    this.#expect(`:${gone}\r\n`, "xtrim", ...option);
  }

  checkRange(): void {
    const { random } = this;
    const [from, to, count] = [random.below(this.#next), random.below(this.#next), random.between(1, 50)];
    const inside = this.#entries.filter((entry) => entry >= from && entry <= to);
    this.#expect(entries(inside.slice(0, count)), "xrange", idOf(from), idOf(to), "COUNT", String(count));
    const last = inside.toReversed().slice(0, count);
    this.#expect(entries(last), "xrevrange", idOf(to), idOf(from), "COUNT", String(count));
  }

  checkAll(): void {
    this.#expect(entries(this.#entries), "xrange", "-", "+");
    this.#expect(entries(this.#entries.toReversed()), "xrevrange", "+", "-");
  }

  /** Deletes the stream and returns the bytes in use. */
  deleteAndMeasure(): number {
    const { memory } = this.#keyspace;
    this.#entries = [];
    this.#keyspace.must("del", "k");
    while (memory.wasm.releaseWaiting(1000)) continue;
    // Exclude the engine's reply buffer, which keeps its size after it has grown.
    return memory.usedBytes - memory.getU32(abi.STATE_REPLY_LIMIT) + memory.getU32(abi.STATE_REPLY);
  }

  #expect(reply: string, name: "xadd" | "xdel" | "xtrim" | "xrange" | "xrevrange", ...args: string[]): void {
    expect(this.#keyspace.run(name, "k", ...args)).toBe(reply);
  }
}

for (const perListpack of variants([1, 2, 7, 100], 1, 3))
  test(`XADD, XDEL, XTRIM and XRANGE match the model with stream-node-max-entries ${perListpack}`, async () => {
    await seeded((random) => {
      const model = new Model(random, perListpack);
      model.add();
      const before = model.deleteAndMeasure();
      for (const most of [200, 5000, 50, 3000, 0]) {
        while (model.length < most) {
          for (let i = random.below(100); i > 0; i--) model.add();
          model.delete(30);
          model.checkRange();
          if (random.chance(0.02)) model.trim(500);
        }
        model.checkAll();
        while (model.length > most / 2) {
          for (let i = random.below(10); i > 0; i--) model.add();
          model.delete(300);
          model.checkRange();
          if (random.chance(0.2)) model.trim(1000);
        }
        model.checkAll();
      }
      expect(model.deleteAndMeasure() - before).toBeLessThan(100_000);
    });
  });
