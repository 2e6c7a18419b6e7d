// Random commands, each as a request for the engine and as a function for the model.
import type { Random } from "../../random.ts";
import type { Argument, Plain } from "../../resp.ts";
import type { Documents } from "./documents.ts";
import { type Match, type Path, printPath, type Trail } from "./paths.ts";
import { RandomPaths } from "./random-paths.ts";
import { RandomValues } from "./random-values.ts";
import * as reads from "./reads.ts";
import * as updates from "./updates.ts";
import { countOf, isArray, isBoolean, isNumber, isObject, isString, type Json, print } from "./values.ts";
import * as writes from "./writes.ts";

export interface Command {
  readonly request: readonly [name: string, ...Argument[]];
  /** The first key and path. */
  readonly key: string;
  readonly path: Path;
  readonly run: (documents: Documents) => Plain;
}

/** A path to a document, and the value that it was made for. */
interface Target extends Match {
  readonly key: string;
  readonly path: Path;
}

export const KEYS = ["{j}1", "{j}2"];
const ROOT: Path = { isLegacy: false, selectors: [] };
/** Other powers of floats may differ in their last bit between implementations. */
const EXPONENTS = [0n, 1n, 2n, 2n, 2, -1n];

const isAny = (): boolean => true;
const entriesOf = <T>(table: Record<string, T>): [string, T][] => Object.entries(table);

function command(
  name: string,
  { key, path }: Pick<Target, "key" | "path">,
  args: readonly Argument[],
  run: (documents: Documents, key: string, path: Path) => Plain,
): Command {
  const request = [name, key, printPath(path), ...args] as const;
  return { request, key, path, run: (documents) => run(documents, key, path) };
}

export class RandomCommands {
  readonly #values: RandomValues;
  readonly #paths: RandomPaths;

  /** @param current returns the documents that the next command will find */
  constructor(
    private readonly random: Random,
    private readonly current: () => Documents,
  ) {
    this.#values = new RandomValues(random);
    this.#paths = new RandomPaths(random);
  }

  newDocument(key: string): Command {
    const value = this.#values.document();
    return command("JSON.SET", { key, path: ROOT }, [print(value)], (documents) =>
      writes.set(documents, [key, ROOT, value]),
    );
  }

  write(): Command {
    return this.random.weighted([
      [5, () => this.#set()],
      [2, () => this.#mset()],
      [3, () => this.#merge()],
      [
        4,
        () =>
          command(this.random.pick(["JSON.DEL", "JSON.FORGET"]), this.#target(isAny, true), [], writes.del),
      ],
      [0.5, () => command("JSON.CLEAR", this.#target(isAny, true), [], writes.clear)],
      [1, () => command("JSON.TOGGLE", this.#target(isBoolean), [], updates.toggle)],
      [4, () => this.#calculate()],
      [2, () => this.#strAppend()],
      [7, () => this.#updateArray()],
    ]);
  }

  read(): Command {
    const { random } = this;
    const [target, array] = [this.#target(isAny), this.#target(isArray)];
    const [name, inspection] = random.pick(entriesOf(reads.INSPECTIONS));
    const other = this.#target(isAny, false, target.key).path;
    const others = random.chance(0.5) || printPath(other) === printPath(target.path) ? [] : [other];
    const wanted =
      (isArray(array.value) ? array.value.at(random.between(-2, 2)) : null) ?? this.#values.scalar();
    return random.pick<Command>([
      command("JSON.GET", target, others.map(printPath), (d, key, path) =>
        reads.get(d, key, [path, ...others]),
      ),
      command(name, target, [], (...args) => reads.inspect(...args, inspection)),
      command("JSON.ARRINDEX", array, [print(wanted)], (...args) => reads.arrIndex(...args, wanted)),
      {
        ...target,
        request: ["JSON.MGET", ...KEYS, printPath(target.path)],
        run: (documents) => reads.mget(documents, KEYS, target.path),
      },
    ]);
  }

  /** @param isInside if true, the target is usually a child of a container, which keeps large containers alive */
  #target(accepts: (value: Json) => boolean, isInside = false, key = this.random.pick(KEYS)): Target {
    const root = this.current().roots.get(key) ?? null;
    const match = this.#paths.target(root, accepts);
    const trail = isInside && this.random.chance(0.9) ? this.#inside(match) : match.trail;
    return { ...match, key, path: this.#paths.path(root, trail) };
  }

  /** Returns the trail of a child, which may be missing. */
  #inside({ trail, value }: Match): Trail {
    if (isArray(value)) return [...trail, this.random.below(value.length + 1)];
    if (!isObject(value)) return trail;
    const isNew = value.size === 0 || this.random.chance(0.5);
    return [...trail, isNew ? this.#values.name() : this.random.pick([...value.keys()])];
  }

  #triple(): writes.Triple {
    const { key, path, value } = this.#target(isAny, true);
    // A string that replaces a string may be written in place.
    return [
      key,
      path,
      isString(value) && this.random.chance(0.7) ? this.#values.string() : this.#values.value(),
    ];
  }

  #set(): Command {
    const triple = this.#triple();
    const [key, path, value] = triple;
    const option = this.random.chance(0.8) ? [] : [this.random.pick(["NX", "XX"] as const)];
    return command("JSON.SET", { key, path }, [print(value), ...option], (documents) =>
      writes.set(documents, triple, option[0]),
    );
  }

  #mset(): Command {
    const triples = this.#values.list(this.random.between(1, 4), () => this.#triple());
    const args = triples.flatMap(([key, path, value]) => [key, printPath(path), print(value)]);
    const [key, path] = triples[0]!;
    return command("JSON.MSET", { key, path }, args.slice(2), (documents) => writes.mset(documents, triples));
  }

  #merge(): Command {
    const target = this.random.chance(0.7) ? this.#target(isObject) : this.#target(isAny, true);
    const names = isObject(target.value) ? [...target.value.keys()] : [];
    const patch = this.random.chance(0.9) ? this.#values.patch(names) : this.#values.value();
    return command("JSON.MERGE", target, [print(patch)], (documents, key, path) =>
      writes.merge(documents, [key, path, patch]),
    );
  }

  #calculate(): Command {
    const { random } = this;
    const names = ["JSON.NUMINCRBY", "JSON.NUMINCRBY", "JSON.NUMMULTBY", "JSON.NUMPOWBY"] as const;
    const name = random.pick(names);
    const operand = name === "JSON.NUMPOWBY" ? random.pick(EXPONENTS) : this.#values.number();
    return command(name, this.#target(isNumber), [print(operand)], (...args) =>
      updates.calculate(...args, updates.OPERATIONS[name], operand),
    );
  }

  #strAppend(): Command {
    const suffix = this.#values.string();
    return command("JSON.STRAPPEND", this.#target(isString), [print(suffix)], (...args) =>
      updates.strAppend(...args, suffix),
    );
  }

  #updateArray(): Command {
    const { random } = this;
    const target = this.#target(isArray);
    const length = countOf(target.value) ?? 0;
    const index = random.between(-length - 1, length + 1);
    const items = this.#values.list(random.between(1, 3), () => this.#values.value());
    const texts = items.map(print);
    const [start, stop] = random.chance(0.8)
      ? [random.below(2), -random.between(1, 3)]
      : [index, random.between(-9, 9)];
    return random.pick([
      command("JSON.ARRAPPEND", target, texts, (...args) => updates.arrAppend(...args, items)),
      command("JSON.ARRINSERT", target, [index, ...texts], (...args) =>
        updates.arrInsert(...args, index, items),
      ),
      command("JSON.ARRPOP", target, [index], (...args) => updates.arrPop(...args, index)),
      command("JSON.ARRTRIM", target, [start, stop], (...args) => updates.arrTrim(...args, start, stop)),
    ]);
  }
}
