// Random expressions, each with its text and a function that computes it. The unit tests cover the odd operands.
import type { Random } from "../../../../support/random.ts";
import { Failure, type Row } from "./tables.ts";

export interface Expression<T> {
  readonly text: string;
  readonly of: (row: Row) => T;
}

const literal = <T extends number | string>(value: T): Expression<T> => ({
  text: JSON.stringify(value),
  of: () => value,
});

/** Each `?` in the template stands for an operand. */
function call<Operands extends unknown[], T>(
  template: string,
  operands: { readonly [I in keyof Operands]: Expression<Operands[I]> },
  compute: (...values: Operands) => T,
): Expression<T> {
  const texts = operands.map(({ text }) => text);
  return {
    text: template.replaceAll("?", () => texts.shift()!),
    of: (row) => compute(...(operands.map(({ of }) => of(row)) as Operands)),
  };
}

export class Expressions {
  /** @param property returns the name of a random property of this type, if there is one */
  constructor(
    private readonly random: Random,
    private readonly property: (type: "number" | "string") => string | undefined,
  ) {}

  number(depth = 2): Expression<number> {
    const { random } = this;
    if (depth === 0 || random.chance(0.3)) return this.#leaf("number", random.between(-2, 5), "(? * 1)");
    const number = (): Expression<number> => this.number(depth - 1);
    return random.pick<() => Expression<number>>([
      () => call("(? + ?)", [number(), number()], (x, y) => x + y),
      () => call("(? - ? * ?)", [number(), number(), number()], (x, y, z) => x - y * z),
      () => call("(? / ?)", [number(), literal(random.pick([0, 2, 2, 3]))], (x, y) => x / y),
      () => call("(floor(?) % 3)", [number()], (x) => Math.floor(x) % 3),
      () => call("abs(?)", [number()], Math.abs),
      () => call("strlen(?)", [this.string(depth - 1)], (text) => text.length),
      () => this.condition(depth - 1),
    ])();
  }

  string(depth = 2): Expression<string> {
    const { random } = this;
    if (depth === 0 || random.chance(0.4))
      return this.#leaf("string", random.pick(["", "red", "a,b,a"]), "substr(?, 0, 99999)");
    const string = (): Expression<string> => this.string(depth - 1);
    return random.pick<() => Expression<string>>([
      () => call("upper(?)", [string()], (text) => text.replace(/[a-z]+/g, (part) => part.toUpperCase())),
      () => call("substr(?, 0, 2)", [string()], (text) => text.slice(0, 2)),
      () => call('format("%s,%s", ?, ?)', [string(), string()], (a, b) => `${a},${b}`),
    ])();
  }

  list(): Expression<string[]> {
    return call("split(?)", [this.string(1)], (text) =>
      text
        .split(",")
        .map((part) => part.replace(/^ +| +$/g, ""))
        .filter(Boolean),
    );
  }

  condition(depth = 2): Expression<number> {
    const { random } = this;
    if (depth > 0 && random.chance(0.4)) {
      const [a, b] = [this.condition(depth - 1), this.condition(depth - 1)];
      // The second operand may fail, so it must not be computed in advance.
      return random.chance(0.6)
        ? { text: `(${a.text} || ${b.text})`, of: (row) => a.of(row) || b.of(row) }
        : { text: `(${a.text} && !${b.text})`, of: (row) => a.of(row) && 1 - b.of(row) };
    }
    return random.pick<() => Expression<number>>([
      () => call("(? <= ?)", [this.number(depth), this.number(0)], (x, y) => Number(x <= y)),
      () => call("(? != ?)", [this.number(depth), literal(0)], (x, y) => Number(x !== y)),
      () => call('(? > "g")', [this.string(depth)], (text) => Number(text > "g")),
      () => call('startswith(?, "r")', [this.string(depth)], (text) => Number(text.startsWith("r"))),
    ])();
  }

  /** @param strict a template that returns its operand, but fails for null */
  #leaf<T extends number | string>(type: "number" | "string", fallback: T, strict: string): Expression<T> {
    const name = this.random.chance(0.85) ? this.property(type) : undefined;
    if (name === undefined) return literal(fallback);
    const isGuarded = this.random.chance(0.93);
    return {
      text: isGuarded
        ? `case(exists(@${name}), @${name}, ${literal(fallback).text})`
        : strict.replace("?", `@${name}`),
      of({ cells }) {
        if (!isGuarded && (cells[name] ?? null) === null) throw new Failure();
        return (cells[name] ?? fallback) as T;
      },
    };
  }
}
