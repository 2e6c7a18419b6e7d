// Runs random commands on the debug engine and on the model, and compares the replies and the documents.
import { expect } from "bun:test";
import type { Checks } from "../../../../src/engine/checked.ts";
import type { InProcess } from "../../engine/inprocess.ts";
import { MemoryPressure } from "../../engine/memory-pressure.ts";
import type { Random } from "../../random.ts";
import { type Argument, type Plain, plain } from "../../resp.ts";
import type { Coverage } from "./coverage.ts";
import { Documents } from "./documents.ts";
import { printPath } from "./paths.ts";
import { type Command, KEYS, RandomCommands } from "./random-commands.ts";
import { isObject } from "./values.ts";

/** A longer document is replaced, because writes with many matches would let it grow exponentially. */
const MAX_TEXT_LENGTH = 8000;

export class Comparison {
  #documents = new Documents();
  readonly #commands: RandomCommands;
  readonly #checks: Checks;

  /** @param engine an empty engine with a memory limit */
  constructor(
    private readonly engine: InProcess,
    private readonly random: Random,
    private readonly coverage: Coverage,
  ) {
    this.#commands = new RandomCommands(random, () => this.#documents);
    this.#checks = engine.memory.wasm as typeof engine.memory.wasm & Checks;
  }

  run(steps: number): void {
    const { random } = this;
    for (let step = 0; step < steps; step++) {
      const key = random.pick(KEYS);
      const length = this.#documents.text(key)?.length ?? 0;
      const isWornOut = length > MAX_TEXT_LENGTH || random.chance(length < 50 ? 0.3 : 0.06);
      if (isWornOut) this.#compare(this.#commands.newDocument(key));
      random.weighted([
        [30, () => this.#compare(this.#commands.write())],
        [6, () => this.#compare(this.#commands.read())],
        [4, () => this.#compare(this.#commands.write(), true)],
        [1, () => this.#move(key)],
      ]);
    }
    this.#checks.checkAll();
  }

  #compare(command: Command, lacksMemory = false): void {
    const { request, key } = command;
    const before = this.#documents;
    const bytesBefore = this.#bytes(key);
    try {
      const pressure = new MemoryPressure(this.engine.memory, this.random);
      if (lacksMemory) pressure.tighten();
      const { reply, records } = this.engine.run(...request);
      pressure.release();
      const actual = plain(reply.value);
      if (lacksMemory && String(actual).startsWith("-OOM")) {
        const isOne = !before.roots.has(key) || before.matches(key, command.path).length <= 1;
        this.coverage.add(isOne ? "no memory" : "no memory for several matches");
      } else {
        const expected = before.after(command.run);
        expect(actual).toEqual(expected.reply);
        this.#documents = expected.documents;
      }
      this.#compareDocuments();
      const hasChanged = KEYS.some((each) => this.#documents.text(each) !== before.text(each));
      if (hasChanged) expect(records).toHaveLength(1);
      if (reply.value.kind === "error") {
        expect(records).toEqual([]);
        this.coverage.add(reply.value.text);
      }
      if (hasChanged) this.#noteChange(command, before, bytesBefore);
    } catch (error) {
      const documents = KEYS.map((each) => `${each} was ${before.text(each)}`);
      throw new Error([request.join(" "), ...documents, String(error)].join("\n"), { cause: error });
    }
  }

  #compareDocuments(): void {
    for (const key of KEYS) expect(this.#must("JSON.GET", key)).toBe(this.#documents.text(key));
  }

  #noteChange({ request: [name], key, path }: Command, before: Documents, bytesBefore: number): void {
    const { coverage } = this;
    const [old, now] = [before.roots.get(key), this.#documents.roots.get(key)];
    coverage.add(name);
    if (old === undefined || now === undefined || (path.selectors.length === 0 && name.endsWith("SET")))
      return;
    coverage.addMatches(before.matches(key, path));
    coverage.addEdit(old, now);
    const growth = this.#bytes(key) - bytesBefore;
    if (growth !== 0) coverage.add(growth > 0 ? "growth" : "compaction");
    this.#findAllMembers(key, path);
  }

  /** A document's text does not show a damaged index, so look up each member of the edited objects. */
  #findAllMembers(key: string, { selectors }: Command["path"]): void {
    for (const length of new Set([selectors.length, Math.max(0, selectors.length - 1)])) {
      if (selectors[length - 1]?.kind === "descendants") continue;
      const path = { isLegacy: false, selectors: selectors.slice(0, length) };
      const object = this.#documents.matches(key, path)[0]?.value;
      if (!isObject(object) || object.size === 0) continue;
      const all = {
        ...path,
        selectors: [...path.selectors, { kind: "names", names: [...object.keys()] } as const],
      };
      expect(this.#must("JSON.TYPE", key, printPath(all))).toHaveLength(
        this.#documents.matches(key, all).length,
      );
    }
  }

  /** Moves a document in memory, or replaces it with a copy. */
  #move(key: string): void {
    const { engine } = this;
    if (!this.#documents.roots.has(key)) return;
    const way = this.random.pick(["RESTORE", "COPY", "defragmentation"]);
    if (way === "RESTORE") {
      const { bytes } = engine.must("DUMP", key).reply.value as { bytes: Buffer };
      engine.must("RESTORE", key, 0, bytes, "REPLACE");
    } else if (way === "COPY") {
      engine.must("COPY", key, `${key}:copy`);
      engine.must("RENAME", `${key}:copy`, key);
    } else {
      this.#checks.moveLargeBlocks();
      this.#checks.beginFullDefrag();
      while (engine.memory.defrag(100));
    }
    this.coverage.add(way);
    this.#compareDocuments();
  }

  #bytes(key: string): number {
    return Number(this.#must("MEMORY", "USAGE", key));
  }

  #must(...request: Argument[]): Plain {
    return plain(this.engine.must(...request).reply.value);
  }
}
