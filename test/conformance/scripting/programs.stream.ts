// Generates random Lua scripts for EVAL. The scripts use arithmetic, strings, patterns, tables, closures,
// errors and commands, and return every kind of value. Most scripts run to completion. If a script fails, the
// test compares the error message and the line number.
//
// Not generated:
// - table keys that are hashed by address, because their iteration order is unspecified;
// - `error` called with a table that has no string `err` field, because this crashes redis-server;
// - `table.insert` at a very distant index, because this takes minutes on both servers;
// - "0x" as a number and `log10` of a negative number, because the results depend on the C library.
import type { Random } from "../../support/random.ts";
import { type Argument, plain, type Reply } from "../../support/resp.ts";
import { sameBytes } from "../harness/compare.ts";
import type { Compare, Mode, Step } from "../harness/step.ts";

const NUMBERS = [
  "0",
  "1",
  "-1",
  "2",
  "3",
  "7",
  "10",
  "0.5",
  "-2.5",
  "1e3",
  "0x10",
  "255",
  "2^31",
  "2^53",
  "-2^63",
  "1/3",
];
const TEXTS = [
  "",
  "a",
  "hello",
  "Hello World",
  "12",
  " 7 ",
  "1e2",
  "a,b,,c",
  "x=1;y=22",
  "%d",
  "\\0z",
  "\\255\\128",
];
const PATTERNS = [
  "a",
  "%a+",
  "%d+",
  "(%w+)=(%w+)",
  "[^,]*",
  "^%s*(.-)%s*$",
  "l+",
  ".",
  "()",
  "%f[%w]%w+",
  "%b()",
  "[%",
  "(",
  "%1",
];
const FORMATS = [
  "%d",
  "%5.2f",
  "%s",
  "%q",
  "%x",
  "%-8s|",
  "%08.3f",
  "%g",
  "%c",
  "%i",
  "%%",
  "%5s",
  "%.3s",
  "%e",
  "%o",
  "%y",
  "%",
];

/**
 * Compares replies but ignores the sign of NaN and memory addresses. On x86 only some operations preserve the
 * sign of NaN, and WebAssembly leaves it unspecified. Addresses differ between servers, and can appear
 * reversed after `string.reverse`.
 */
const sameExceptNanAndAddresses: Compare = (theirs, ours) => {
  const normalize = ({ value }: Reply): string =>
    JSON.stringify(plain(value))
      .replaceAll("-nan", "nan")
      .replaceAll(/: 0x[0-9a-f]+|[0-9a-f]+x0 :/gi, ": an address");
  const isEquivalent = /nan|: an address/.test(normalize(theirs)) && normalize(theirs) === normalize(ours);
  return isEquivalent ? undefined : sameBytes(theirs, ours);
};

/** Builds one random script. `#names` lists the variables that are in scope at the current line. */
class Program {
  readonly #lines: string[] = [];
  #names: string[] = ["t", "s", "n"];
  #variableCount = 0;

  constructor(
    private readonly random: Random,
    private readonly mode: Mode,
  ) {}

  write(): string {
    const { random } = this;
    this.#lines.push(`local t, s, n = ${this.#table(2)}, ${this.#text(1)}, ${this.#number(1)}`);
    for (let left = random.below(7); left > 0; left--) this.#statement(2);
    this.#lines.push(`return ${this.#result()}`);
    return this.#lines.join(random.pick(["\n", "\n", " "]));
  }

  #result(): string {
    const { random } = this;
    return random.weighted([
      [6, () => this.#value(3)],
      [2, () => `{${this.#value(2)}, ${this.#value(2)}, ${this.#value(2)}}`],
      [
        1,
        () =>
          `{${random.pick(["ok", "err", "double", "map", "set", "big_number", "x"])} = ${this.#value(2)}}`,
      ],
      [1, () => `{pcall(function() return ${this.#value(3)} end)}`],
      [0.5, () => `redis.${random.pick(["error_reply", "status_reply", "sha1hex"])}(${this.#text(2)})`],
      [0.2, () => ""],
    ]);
  }

  /** Appends a block of random statements. Variables declared in the block go out of scope at its end. */
  #block(head: string, end: string, depth: number, more: readonly string[] = []): void {
    const names = this.#names;
    this.#names = [...names, ...more];
    this.#lines.push(head);
    for (let left = this.random.between(1, 3); left > 0; left--) this.#statement(depth - 1);
    this.#lines.push(end);
    this.#names = names;
  }

  #statement(depth: number): void {
    const { random } = this;
    const name = `v${this.#variableCount++}`;
    random.weighted<void>([
      [
        5,
        () => {
          this.#lines.push(`local ${name} = ${this.#value(3)}`);
          this.#names = [...this.#names, name];
        },
      ],
      [3, () => void this.#lines.push(`${this.#name()} = ${this.#value(3)}`)],
      [3, () => void this.#lines.push(`t[${this.#constant()}] = ${this.#value(2)}`)],
      [3, () => void this.#lines.push(this.#command())],
      [depth > 0 ? 2 : 0, () => this.#block(`for ${name} = 1, ${random.below(5)} do`, "end", depth, [name])],
      [depth > 0 ? 2 : 0, () => this.#block(`if ${this.#value(2)} then`, "end", depth)],
      [
        depth > 0 ? 1 : 0,
        () => this.#block(`for _, ${name} in ipairs(${this.#table(2)}) do`, "end", depth, [name]),
      ],
      [
        depth > 0 ? 1 : 0,
        () => this.#block(`pcall(function(${name})`, `end, ${this.#value(1)})`, depth, [name]),
      ],
      [
        0.5,
        () => void this.#lines.push(`table.${random.pick(["insert", "remove"])}(t, (${this.#value(1)}))`),
      ],
      [
        0.5,
        () => void this.#lines.push(`table.sort(t${random.pick(["", ", function(a, b) return a > b end"])})`),
      ],
      [
        0.2,
        () =>
          void this.#lines.push(
            `error(${random.pick([this.#constant(), `{err = ${this.#text(0)}}`])}${random.pick(["", ", 0", ", 2"])})`,
          ),
      ],
      [
        0.1,
        () =>
          void this.#lines.push(random.pick(["x = 1", "return 1 1", "local function", "goto x", "n = n +"])),
      ],
      [0.1, () => void this.#lines.push("redis.setresp(3)")],
    ]);
  }

  #name = (): string => this.random.pick(this.#names);

  #value(depth: number): string {
    const { random } = this;
    return random.weighted([
      [4, () => this.#number(depth)],
      [4, () => this.#text(depth)],
      [3, this.#name],
      [2, () => this.#table(depth)],
      [1, () => random.pick(["true", "false", "nil"])],
      [depth > 0 ? 2 : 0, () => this.#comparison(depth - 1)],
      [depth > 0 ? 2 : 0, () => this.#command()],
      [
        depth > 0 ? 1 : 0,
        () => `(function(...) return select(${this.#number(0)}, ...) end)(${this.#value(1)}, 2, "c")`,
      ],
      [depth > 0 ? 1 : 0, () => `type(${this.#value(depth - 1)})`],
      [depth > 0 ? 1 : 0, () => `t[${this.#value(0)}]`],
    ]);
  }

  #comparison(depth: number): string {
    const operator = this.random.pick(["==", "~=", "<", "<=", ">", ">=", "and", "or"]);
    const one = `(${this.#value(depth)} ${operator} ${this.#value(depth)})`;
    return this.random.chance(0.2) ? `not ${one}` : one;
  }

  #number(depth: number): string {
    const { random } = this;
    if (depth <= 0) return random.pick(NUMBERS);
    const next = (): string => (random.chance(0.8) ? this.#number(depth - 1) : this.#value(depth - 1));
    return random.weighted([
      [4, () => random.pick(NUMBERS)],
      [1, () => "n"],
      [4, () => `(${next()} ${random.pick(["+", "-", "*", "/", "%", "^"])} ${next()})`],
      [1, () => `-${next()}`],
      [1, () => `#${random.chance(0.5) ? this.#text(depth - 1) : this.#table(depth - 1)}`],
      [1, () => `tonumber(${this.#text(depth - 1)}${random.pick(["", "", ", 16", ", 2", ", 36"])})`],
      [
        2,
        () =>
          `math.${random.pick(["floor", "ceil", "abs", "sqrt", "max", "min", "fmod", "modf", "frexp"])}(${next()}, 3)`,
      ],
      [
        0.5,
        () =>
          `bit.${random.pick(["band", "bor", "bxor", "lshift", "rshift", "arshift", "rol"])}(${next()}, 3)`,
      ],
      [0.5, () => `math.random(${random.between(1, 1000)})`],
    ]);
  }

  #text(depth: number): string {
    const { random } = this;
    const constant = (): string => `"${random.pick(TEXTS)}"`;
    if (depth <= 0) return constant();
    const next = (): string => (random.chance(0.8) ? this.#text(depth - 1) : this.#number(depth - 1));
    return random.weighted([
      [5, constant],
      [1, () => "s"],
      [2, () => `(${next()} .. ${next()})`],
      [1, () => `tostring(${this.#number(depth - 1)})`],
      [1, () => `string.rep(${next()}, ${random.below(6)})`],
      [1, () => `string.sub(${next()}, ${random.between(-4, 4)}, ${random.between(-4, 4)})`],
      [1, () => `string.${random.pick(["upper", "lower", "reverse", "len", "byte"])}(${next()})`],
      [1, () => `string.format("${random.pick(FORMATS)}", ${this.#constant()})`],
      [1.5, () => `string.${random.pick(["find", "match"])}(${next()}, "${random.pick(PATTERNS)}")`],
      [
        1,
        () =>
          `string.gsub(${next()}, "${random.pick(PATTERNS)}", ${random.pick(['"<%0>"', '"%1"', "string.upper", "{a = 1}", '"%2"'])})`,
      ],
      [1, () => `table.concat(${this.#table(depth - 1)}, "${random.pick(["", ",", "--"])}")`],
      [1, () => `cjson.encode(${this.#table(depth - 1)})`],
      [0.5, () => `struct.pack("${random.pick([">I4", "<d", "b", "s", "i2i2"])}", ${next()}, 1)`],
      [0.5, () => `cmsgpack.pack(${this.#value(depth - 1)})`],
    ]);
  }

  #constant = (): string => (this.random.chance(0.5) ? this.#number(0) : this.#text(0));

  #table(depth: number): string {
    const { random } = this;
    if (depth <= 0) return random.pick(["{}", "{1, 2, 3}", "{'b', 'a'}", "t"]);
    const values = Array.from({ length: random.below(5) }, () => this.#value(depth - 1));
    return random.weighted([
      [6, () => `{${values.join(", ")}}`],
      [1, () => `{${values.map((value, i) => `f${i} = ${value}`).join(", ")}}`],
      [1, () => `{string.byte(${this.#text(depth - 1)}, 1, 5)}`],
      [
        0.5,
        () =>
          `cjson.decode('${random.pick(['{"a":[1,2.5,null]}', "[]", "[true,false]", "{", '"x"', "1e3"])}')`,
      ],
      [0.5, () => `{cmsgpack.unpack(cmsgpack.pack(${values.join(", ") || "1"}))}`],
    ]);
  }

  /** Returns a `redis.call` or `redis.pcall` expression on the keys that all scripts share. */
  #command(): string {
    const { random } = this;
    const key = (): string =>
      this.mode === "cluster" ? "KEYS[1]" : random.pick(["KEYS[1]", "KEYS[1]", '"{k}other"']);
    const words = random.weighted<readonly string[]>([
      [3, () => ["'get'", key()]],
      [3, () => ["'set'", key(), this.#constant()]],
      [2, () => ["'incrby'", key(), random.pick(["1", "'x'", "2.5", "3"])]],
      [2, () => ["'rpush'", key(), this.#constant(), this.#constant()]],
      [2, () => ["'lrange'", key(), "0", "-1"]],
      [2, () => ["'hset'", key(), "'f'", this.#constant()]],
      [2, () => ["'hgetall'", key()]],
      [1, () => ["'zadd'", key(), random.pick(["1.5", "'inf'", "'x'", "-3"]), this.#constant()]],
      [1, () => ["'zrange'", key(), "0", "-1", "'withscores'"]],
      [1, () => ["'del'", key()]],
      [1, () => ["'exists'", key()]],
      [1, () => ["'type'", key()]],
      [0.5, () => ["'echo'", this.#constant()]],
      [
        0.3,
        () => [
          random.pick([
            "'nosuch'",
            "'get'",
            "'blpop'",
            "'eval'",
            "'multi'",
            "'subscribe'",
            "''",
            "{}",
            "nil",
          ]),
          key(),
        ],
      ],
    ]);
    return `redis.${random.pick(["call", "call", "pcall"])}(${words.join(", ")})`;
  }
}

export function programStep(random: Random, mode: Mode): Step {
  const args: readonly Argument[] = [random.pick(["a", "7", ""]), "2"];
  const isReadOnly = random.chance(0.05);
  const program = new Program(random, mode).write();
  return {
    args: [isReadOnly ? "EVAL_RO" : "EVAL", program, 1, "{k}1", ...args],
    compare: sameExceptNanAndAddresses,
  };
}
