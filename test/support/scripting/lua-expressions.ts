// Generates random Lua calls to the scripting libraries (cjson, cmsgpack, struct and bit), for comparison
// with redis-server. The calls include invalid arguments and corrupted input.
import type { Random } from "../random.ts";

/** Formats bytes as a Lua string literal. */
export function quoted(bytes: Iterable<number>): string {
  return `"${Array.from(bytes, (byte) => `\\${String(byte).padStart(3, "0")}`).join("")}"`;
}

const text = (characters: string): string => quoted(Buffer.from(characters, "latin1"));

const NUMBERS = [
  "0",
  "-0",
  "1",
  "-1",
  "0.5",
  "0.1",
  "-1.5",
  "1/3",
  "31",
  "-32",
  "-33",
  "127",
  "128",
  "255",
  "256",
  "-128",
  "-129",
  "32767",
  "-32768",
  "-32769",
  "65535",
  "65536",
  "2^31-1",
  "2^31",
  "-2^31",
  "-2^31-1",
  "2^32-1",
  "2^32",
  "2^51",
  "2^53",
  "2^53+2",
  "2^63",
  "-2^63",
  "2^64",
  "-2^64",
  "1e13",
  "99999999999999",
  "123456789012345",
  "1234567890123.5",
  "1234567890122.5",
  "1e14",
  "1e15",
  "1e-4",
  "1e-5",
  "1.7e308",
  "5e-324",
  "1e100",
  "math.huge",
  "-math.huge",
  "3.4028234663852886e38",
  "1e39",
];

export class LuaExpressions {
  constructor(private readonly random: Random) {}

  number(): string {
    const { random } = this;
    return random.weighted([
      [4, () => random.pick(NUMBERS)],
      [2, () => String(random.between(-300, 300))],
      [1, () => String((random.unit() - 0.5) * 10 ** random.between(-10, 20))],
      [1, () => String(random.between(0, 2 ** 40) / 2 ** random.below(50))],
    ]);
  }

  string(): string {
    const { random } = this;
    return random.weighted([
      [
        3,
        () =>
          text(random.pick(["", "a", "name", "key:1", "12", "0x10", "nan", "\0", "a\0b", '"/\\\n\x7f', "é"])),
      ],
      [2, () => quoted(random.bytes(random.below(40)))],
      [1, () => `string.rep("x", ${random.pick([30, 31, 32, 33, 255, 256, 257, 65535, 65536])})`],
    ]);
  }

  value(depth = 3): string {
    const { random } = this;
    return random.weighted([
      [4, () => this.number()],
      [4, () => this.string()],
      [1, () => random.pick(["true", "false", "nil", "cjson.null", "pcall", "cjson.encode"])],
      [depth > 0 ? 4 : 0, () => this.table(depth - 1)],
    ]);
  }

  table(depth: number): string {
    const { random } = this;
    const values = (): string[] =>
      Array.from({ length: random.below(random.chance(0.1) ? 40 : 6) }, () => this.value(depth));
    // Avoid nil fields: they affect the iteration order of the other fields until the next garbage
    // collection.
    const fields = (): string[] =>
      values().map((value) => `[${this.key()}]=${value === "nil" ? "false" : value}`);
    return random.weighted([
      [4, () => `{${values().join(",")}}`],
      [3, () => `{${fields().join(",")}}`],
      [1, () => `{${[...values(), ...fields()].join(",")}}`],
      [0.3, () => `{[${random.pick(["cjson.null", "pcall", "{}"])}]=1}`],
      [1, () => `nest(${random.pick([2, 14, 15, 16, 17, 18, 999, 1000, 1001, 3000])}, ${this.value(0)})`],
    ]);
  }

  /**
   * Returns a table key that is not nil or NaN. Keys that are hashed by address are excluded, because they
   * make the field order nondeterministic.
   */
  key(): string {
    const { random } = this;
    return random.weighted([
      [4, () => String(random.between(1, 14))],
      [4, () => this.string()],
      [1, () => this.number()],
      [0.2, () => random.pick(["true", "false"])],
    ]);
  }

  json(depth = 3): string {
    const { random } = this;
    const items = (make: () => string): string =>
      Array.from({ length: random.below(5) }, make).join(random.pick([",", " , "]));
    return random.weighted([
      [
        3,
        () =>
          random.pick([
            "0",
            "-0",
            "1",
            "12.50",
            "-3e2",
            "1E+2",
            "0.1",
            "123456789012345678",
            "1e400",
            "01",
            "0x1F",
            "0x.8p1",
            "0x1.8p-2",
            "+1",
            ".5",
            "-.5",
            "1.",
            "1e",
            "-",
            "-x",
            "nan",
            "-nan",
            "-nan(12)",
            "inf",
            "-Infinity",
            "INFINITY",
            "infinit",
          ]),
      ],
      [2, () => String((random.unit() - 0.5) * 10 ** random.between(-30, 30))],
      [1, () => random.pick(["true", "false", "null", "nul", "tru", "True"])],
      [3, () => `"${this.jsonText()}"`],
      [depth > 0 ? 3 : 0, () => `[${items(() => this.json(depth - 1))}]`],
      [depth > 0 ? 3 : 0, () => `{${items(() => `"${this.jsonText()}": ${this.json(depth - 1)}`)}}`],
      [0.3, () => `${"[".repeat(random.pick([10, 999, 1000, 1001]))}`],
    ]);
  }

  private jsonText(): string {
    const parts = [
      "a",
      "b",
      "key",
      "\\n",
      "\\/",
      "\\u0041",
      "\\u00e9",
      "\\u20AC",
      "\\ud83d\\ude00",
      "\xff",
      "\x01",
    ];
    const wrong = ["\\ud83d", "\\ude00", "\\ud83d\\u0041", "\\x", "\\u12g4", "\\u12", "\0", "\\"];
    const { random } = this;
    return Array.from({ length: random.below(6) }, () =>
      random.pick(random.chance(0.02) ? wrong : parts),
    ).join("");
  }

  /** Returns valid JSON with tables that grow several times, repeated keys, long strings and any double. */
  largeJson(depth = 2): string {
    const { random } = this;
    const items = (make: () => string): string =>
      Array.from({ length: random.below(random.chance(0.3) ? 70 : 10) }, make).join(",");
    const key = (): string => random.pick([`k${random.below(100)}`, `k${random.below(1e6)}`, "__index"]);
    const part = (): string =>
      random.chance(0.3)
        ? "x".repeat(random.below(40))
        : random.pick([String.fromCharCode(random.below(128)), "é", "€", "😀", '"', "\\", "/", "\n"]);
    return random.weighted([
      [2, () => String(random.between(-10, 10 ** random.below(16)))],
      [1, () => (random.unit() * 10 ** random.between(-8, 22)).toPrecision(random.between(1, 25))],
      [1, () => JSON.stringify(random.bytes(8).readDoubleLE())],
      [1, () => random.pick(["true", "false", "null"])],
      [2, () => JSON.stringify(Array.from({ length: random.below(20) }, part).join(""))],
      [4 * depth ** 3, () => `[${items(() => this.largeJson(depth - 1))}]`],
      [4 * depth ** 3, () => `{${items(() => `"${key()}":${this.largeJson(depth - 1)}`)}}`],
    ]);
  }

  /**
   * Returns calls that decode and encode one large document. The encodings reveal the layout of the decoded tables.
   * JSON's null becomes MessagePack's nil, which leaves holes.
   */
  roundTrips(): string[] {
    const decoded = `cjson.decode(${quoted(Buffer.from(this.largeJson()))})`;
    const unpacked = `cmsgpack.unpack(cmsgpack.pack(${decoded}))`;
    const precision = this.random.between(1, 14);
    return [
      `cjson.encode(${decoded}), cmsgpack.pack(${decoded})`,
      `cmsgpack.pack((${unpacked})), cmsgpack.pack(extend(${decoded})), cmsgpack.pack(extend(${unpacked}))`,
      `(function(json) json.encode_number_precision(${precision}) return json.encode(${decoded}) end)(cjson.new())`,
    ];
  }

  /** Returns calls that decode every prefix of a JSON and of a MessagePack input, and damaged copies of both. */
  damagedDecodings(): string[] {
    const variants = (bytes: Buffer): string[] =>
      [...bytes.subarray(0, 60).keys()]
        .flatMap((length) => [bytes.subarray(0, length), this.damaged(bytes)])
        .map(quoted);
    return [
      ...variants(Buffer.from(this.json(2), "latin1")).map((input) => `cjson.decode(${input})`),
      ...variants(this.msgpack(2)).map((input) => `cmsgpack.unpack(${input})`),
    ];
  }

  /** Returns a copy of `bytes` that is unchanged, truncated or has a few bytes replaced. */
  damaged(bytes: Buffer): Buffer {
    const { random } = this;
    const copy = Buffer.from(bytes);
    if (random.chance(0.5) || copy.length === 0) return copy;
    if (random.chance(0.3)) return copy.subarray(0, random.below(copy.length));
    for (let i = random.between(1, 3); i > 0; i--)
      copy[random.below(copy.length)] = random.chance(0.5)
        ? random.below(256)
        : random.pick([0xc1, 0x22, 0x5d, 0x7d, 0x2c, 0x91, 0xdd, 0x5c]);
    return copy;
  }

  /** Returns a random MessagePack value, including encodings that cmsgpack.pack never produces. */
  msgpack(depth = 3): Buffer {
    const { random } = this;
    const head = (byte: number, length: number, size: number): Buffer => {
      const bytes = Buffer.alloc(1 + size, byte);
      bytes.writeUIntBE(length, 1, size);
      return bytes;
    };
    const many = (count: number): Buffer[] => Array.from({ length: count }, () => this.msgpack(depth - 1));
    return random.weighted([
      [3, () => Buffer.of(random.pick([0, 1, 127, 0xe0, 0xff, 0xc0, 0xc2, 0xc3]))],
      [
        3,
        () => {
          const [byte, size] = random.pick([
            [0xca, 4],
            [0xcb, 8],
            [0xcc, 1],
            [0xcd, 2],
            [0xce, 4],
            [0xcf, 8],
            [0xd0, 1],
            [0xd1, 2],
            [0xd2, 4],
            [0xd3, 8],
          ] as const);
          return Buffer.concat([Buffer.of(byte), random.bytes(size)]);
        },
      ],
      [
        2,
        () => {
          const bytes = random.bytes(random.below(32));
          return Buffer.concat([Buffer.of(0xa0 | bytes.length), bytes]);
        },
      ],
      [
        1,
        () => {
          const bytes = random.bytes(random.below(50));
          const size = random.pick([1, 2, 4] as const);
          return Buffer.concat([head({ 1: 0xd9, 2: 0xda, 4: 0xdb }[size], bytes.length, size), bytes]);
        },
      ],
      [
        depth > 0 ? 2 : 0,
        () => {
          const count = random.below(5);
          return Buffer.concat([
            random.chance(0.8) ? Buffer.of(0x90 | count) : head(0xdc, count, 2),
            ...many(count),
          ]);
        },
      ],
      [
        depth > 0 ? 2 : 0,
        () => {
          const count = random.below(5);
          return Buffer.concat([
            random.chance(0.8) ? Buffer.of(0x80 | count) : head(0xdf, count, 4),
            ...many(2 * count),
          ]);
        },
      ],
    ]);
  }

  format(): string {
    const { random } = this;
    const letter = (): string =>
      random.weighted([
        [8, () => random.pick([..."bBhHlLTfdxs"])],
        [
          4,
          () =>
            random.pick(["i", "I"]) +
            random.pick(["", "", "0", "1", "2", "3", "4", "5", "7", "8", "9", "12", "16", "31", "32", "33"]),
        ],
        [2, () => `c${random.pick(["", "0", "1", "3", "10"])}`],
        [2, () => random.pick(["<", ">", " ", "!", "!1", "!2", "!4", "!8", "!16"])],
        [0.2, () => random.pick(["!0", "!3", "z", "9", "%", "i99999999999", "c2147483647", "\xe9"])],
      ]);
    return Array.from({ length: random.below(6) }, letter).join("");
  }

  argument(): string {
    return this.random.weighted([
      [8, () => this.number()],
      [2, () => this.string()],
      [0.3, () => this.value(1)],
    ]);
  }

  private arguments(most: number): string[] {
    return Array.from({ length: this.random.below(most + 1) }, () => this.argument());
  }

  call(): string {
    const { random } = this;
    return random.weighted([
      [3, () => `cjson.encode(${this.value()})`],
      [2, () => `cjson.decode(cjson.encode(${this.value()}))`],
      [2, () => `cjson.encode(cjson.decode(cjson.encode(${this.value()})))`],
      [3, () => `cjson.decode(${quoted(this.damaged(Buffer.from(this.json(), "latin1")))})`],
      [3, () => `cmsgpack.pack(${[this.value(), ...this.arguments(2)].join(",")})`],
      [2, () => `cmsgpack.unpack(cmsgpack.pack(${this.value()}))`],
      [3, () => `cmsgpack.unpack(${quoted(this.damaged(this.msgpack()))})`],
      [
        1,
        () =>
          `cmsgpack.unpack_one(${[quoted(this.damaged(this.msgpack())), ...this.arguments(1)].join(",")})`,
      ],
      [
        1,
        () =>
          `cmsgpack.unpack_limit(${[quoted(this.damaged(Buffer.concat([this.msgpack(), this.msgpack()]))), ...this.arguments(2)].join(",")})`,
      ],
      [4, () => `struct.pack(${[text(this.format()), ...this.arguments(5)].join(",")})`],
      [
        3,
        () =>
          `struct.unpack(${[text(this.format()), quoted(random.bytes(random.below(60))), ...this.arguments(1)].join(",")})`,
      ],
      [1, () => `struct.size(${text(this.format())})`],
      [
        3,
        () =>
          `bit.${random.pick(["tobit", "bnot", "band", "bor", "bxor", "lshift", "rshift", "arshift", "rol", "ror", "bswap", "tohex"])}(${this.arguments(3).join(",")})`,
      ],
      [0.3, () => this.setting()],
    ]);
  }

  /** Returns a call that changes a cjson option. The change also affects later calls. */
  private setting(): string {
    const { random } = this;
    const flag = (): string => random.pick(["true", "false", '"on"', '"off"', '"null"', "nil", "1", "{}"]);
    // Never use a count of 0. With a sparse ratio of 0, redis-server's cjson would encode two billion nulls
    // for {[2^31-1]=1}.
    const count = (): string =>
      random.pick(["-1", "1", "2", "3", "14", "15", "20", "1000", "3000", "nil", "2^32+5", "'x'"]);
    return random.weighted([
      [
        2,
        () =>
          `cjson.encode_sparse_array(${[flag(), count(), count()].slice(0, random.between(0, 3)).join(",")})`,
      ],
      [
        1,
        () =>
          `cjson.${random.pick(["encode_max_depth", "decode_max_depth", "encode_number_precision"])}(${count()})`,
      ],
      [
        1,
        () =>
          `cjson.${random.pick(["encode_keep_buffer", "encode_invalid_numbers", "decode_invalid_numbers"])}(${flag()})`,
      ],
      [1, () => `cjson.new().encode_number_precision(${count()})`],
      [
        1,
        () => "cjson.encode_max_depth(1000), cjson.decode_max_depth(1000), cjson.encode_number_precision(14)",
      ],
      [0.5, () => "cjson.encode(1, 2)"],
      [0.5, () => `cjson.encode_max_depth(1, 2)`],
    ]);
  }
}

/**
 * Returns a script that runs each call under pcall and returns one line per call, with the call's results or
 * error. The script sorts table fields before printing them. The iteration order of fields is still tested,
 * through the output of cjson and cmsgpack.
 */
export function scriptOf(calls: readonly string[]): string {
  return `
local function nest(depth, value) for _ = 1, depth do value = {value} end return value end
local function extend(value)
  if type(value) == "table" then for i = 1, 5 do value[#value + 1] = i value["new" .. i] = i end end
  return value
end
local function show(value, depth)
  local kind = type(value)
  if kind == "number" then return string.format("%.17g", value) end
  if kind == "string" then
    if #value > 300 then return #value .. redis.sha1hex(value) end
    return '"' .. value:gsub("[^ !#-~]", function(c) return "\\\\" .. c:byte() end) .. '"'
  end
  if kind ~= "table" then return kind == "userdata" and "null" or kind == "function" and kind or tostring(value) end
  if depth > 30 then return "deep" end
  local parts = {}
  for k, v in pairs(value) do parts[#parts + 1] = show(k, depth + 1) .. "=" .. show(v, depth + 1) end
  table.sort(parts)
  return "{" .. table.concat(parts, " ") .. "}"
end
local function line(...)
  local parts = {}
  for i = 1, select("#", ...) do parts[i] = show((select(i, ...)), 0) end
  return table.concat(parts, " ")
end
local lines = {}
${calls.map((call, i) => `lines[${i + 1}] = line(pcall(function() return ${call} end))`).join("\n")}
return table.concat(lines, "\\n")`;
}
