// Tests the RESP request decoder. Each case is fed whole, byte by byte and in random chunks. Between chunks,
// the pending input is moved and its old location is overwritten. The expected results are those of
// redis-server 7.0.15 for the same bytes.
import { expect, test } from "bun:test";
import * as fc from "fast-check";
import { Decoder, INCOMPLETE, MALFORMED, REQUEST, type RequestMemory } from "../../../src/resp/decoder.ts";

/** The first address that is negative as a signed 32-bit integer. */
const HIGH = 2 ** 31;
/** Memory shared by all tests. Pages that are never written use no physical memory. */
const BYTES = new Uint8Array(HIGH + 2 ** 18);

/**
 * A stand-in for WebAssembly memory. The argv table has the address and length of each argument. Each time
 * the table grows, it moves and the old table is overwritten.
 */
class PlainMemory implements RequestMemory {
  readonly bytes = BYTES;
  u32 = new Uint32Array(8);
  argv = 3;
  #capacity = 2;

  reserveArgv(count: number): boolean {
    if (count <= this.#capacity) return true;
    const argv = this.argv + 5;
    const words = new Uint32Array(argv + count * 2);
    words.set(this.u32.subarray(this.argv, this.argv + this.#capacity * 2), argv);
    this.u32.fill(0xffffffff);
    this.u32 = words;
    this.argv = argv;
    this.#capacity = count;
    return true;
  }

  /** Overwrites the shared argv table, as another client's request would. */
  overwriteArgv(): void {
    this.u32.fill(0xeeeeeeee);
  }
}

interface Outcome {
  readonly requests: readonly (readonly string[])[];
  readonly error?: string;
}

interface Settings {
  readonly trusted?: boolean;
  readonly bulkLimit?: number;
}

const latin1 = (bytes: Uint8Array): string => Buffer.from(bytes).toString("latin1");
const bytesOf = (text: string): Uint8Array => Buffer.from(text, "latin1");

/**
 * Feeds the chunks to a decoder as a connection does: undecoded input moves to another address before the
 * next chunk is appended.
 */
function decode(chunks: readonly Uint8Array[], { trusted = true, bulkLimit }: Settings = {}): Outcome {
  const memory = new PlainMemory();
  const decoder = new Decoder();
  decoder.trusted = trusted;
  if (bulkLimit !== undefined) decoder.bulkLimit = bulkLimit;
  const requests: string[][] = [];
  const { bytes } = memory;
  let kept: Uint8Array = new Uint8Array(0);
  let base = 64;
  for (const chunk of chunks) {
    bytes.fill(0xdd, base, base + kept.length + chunk.length);
    base = base === 64 ? HIGH - 5 : 64;
    memory.overwriteArgv();
    bytes.set(kept, base);
    bytes.set(chunk, base + kept.length);
    const end = base + kept.length + chunk.length;
    decoder.resume(base);
    for (;;) {
      const found = decoder.next(memory, end);
      if (found === MALFORMED) return { requests, error: decoder.error };
      if (found === INCOMPLETE) break;
      expect(found).toBe(REQUEST);
      requests.push(argumentsOf(decoder, memory));
    }
    decoder.suspend(memory);
    kept = bytes.slice(decoder.keepFrom, end);
  }
  return { requests };
}

function argumentsOf(decoder: Decoder, memory: PlainMemory): string[] {
  return Array.from({ length: decoder.argc }, (_, i) => {
    const ptr = memory.u32[memory.argv + i * 2]!;
    return latin1(memory.bytes.subarray(ptr, ptr + memory.u32[memory.argv + i * 2 + 1]!));
  });
}

/** Splits bytes into chunks of the given lengths. Any remainder becomes the last chunk. */
function split(bytes: Uint8Array, lengths: readonly number[]): Uint8Array[] {
  const chunks: Uint8Array[] = [];
  let at = 0;
  for (const length of lengths) {
    if (at >= bytes.length) break;
    chunks.push(bytes.slice(at, at + length));
    at += length;
  }
  if (at < bytes.length) chunks.push(bytes.slice(at));
  return chunks;
}

const splits = fc.array(fc.integer({ min: 1, max: 12 }), { maxLength: 40 });

function multibulk(...args: readonly string[]): string {
  return `*${args.length}\r\n${args.map((arg) => `$${arg.length}\r\n${arg}\r\n`).join("")}`;
}

const PING = ["PING"];
const LENGTH = "Protocol error: invalid multibulk length";
const BULK = "Protocol error: invalid bulk length";
const QUOTES = "Protocol error: unbalanced quotes in request";

type Case = readonly [input: string, requests: readonly (readonly string[])[], error?: string];

const cases: readonly Case[] = [
  // Multibulk.
  [multibulk("PING"), [PING]],
  [
    multibulk("SET", "key", "a value of more than ten bytes"),
    [["SET", "key", "a value of more than ten bytes"]],
  ],
  [multibulk(""), [[""]]],
  [multibulk("GET", "\0\r\n$3\xff"), [["GET", "\0\r\n$3\xff"]]],
  [multibulk("A", "1".repeat(99), "2".repeat(100)), [["A", "1".repeat(99), "2".repeat(100)]]],
  [multibulk("PING").repeat(7), Array.from({ length: 7 }, () => PING)],
  [multibulk("A", "b") + "PING\r\n" + multibulk("C"), [["A", "b"], PING, ["C"]]],
  // A zero or negative argument count is skipped.
  ["*0\r\nPING\r\n", [PING]],
  ["*-1\r\nPING\r\n", [PING]],
  ["*-9223372036854775808\r\nPING\r\n", [PING]],
  // The decoder does not check the LF of a line or the CRLF after a bulk string.
  ["*1\rx$4\rxPINGyy", [PING]],
  [`*1\r\n$4\r\nPINGxx${multibulk("PING")}`, [PING, PING]],
  // Invalid counts and lengths.
  ["*\r\n", [], LENGTH],
  ["*abc\r\n", [], LENGTH],
  ["*1 \r\n", [], LENGTH],
  ["*+1\r\n", [], LENGTH],
  ["*-0\r\n", [], LENGTH],
  ["*00\r\n", [], LENGTH],
  ["*1\n$4\r\nPING\r\n", [], LENGTH],
  ["*1xx$4\r\nPING\r\n", [], LENGTH],
  ["*2147483648\r\n", [], LENGTH],
  ["*9223372036854775808\r\n", [], LENGTH],
  ["*-9223372036854775809\r\n", [], LENGTH],
  ["*-9999999999999999999\r\n", [], LENGTH],
  ["*99999999999999999999\r\n", [], LENGTH],
  ["*1\r\n$-1\r\n", [], BULK],
  ["*1\r\n$\r\n", [], BULK],
  ["*1\r\n$04\r\nPING\r\n", [], BULK],
  ["*1\r\n$4x\r\nPING\r\n", [], BULK],
  ["*1\r\n$536870913\r\n", [], BULK],
  ["*1\r\n$18446744073709551617\r\n", [], BULK],
  [multibulk("PING") + "*1\r\n$-5\r\n", [PING], BULK],
  ["*1\r\n:1\r\n", [], "Protocol error: expected '$', got ':'"],
  ["*2\r\n$4\r\nECHO\r\nPING\r\n", [], "Protocol error: expected '$', got 'P'"],
  ["*1\r\n\r\n", [], "Protocol error: expected '$', got '\r'"],
  // After a NUL, the end of the line is never found.
  ["*1\0\r\n$4\r\nPING\r\n", []],
  ["PING\0\r\nPING\r\n", []],
  // Incomplete requests.
  ["*", []],
  ["*1\r", []],
  ["*2\r\n$4\r\nPING\r\n", []],
  ["*1\r\n$4\r\nPING\r", []],
  ["PING", []],
  // Inline.
  ["PING\r\n", [PING]],
  ["PING\n\n", [PING]],
  ["\r\n\r\n \t\r\nPING\r\n", [PING]],
  ["  SET  a\tb  \r\n", [["SET", "a", "b"]]],
  ["\x0bECHO x\r\n", [["ECHO", "x"]]],
  ["ECHO a\x0bb\r\n", [["ECHO", "a\x0bb"]]],
  ["ECHO a\x0cb\x0c c\r\n", [["ECHO", "a\x0cb\x0c", "c"]]],
  ["ECHO a\rb\r\n", [["ECHO", "a", "b"]]],
  ["ECHO \xff\x80\r\n", [["ECHO", "\xff\x80"]]],
  ['ECHO ""\r\n', [["ECHO", ""]]],
  ['""\r\nPING\r\n', [[""], PING]],
  ["ECHO \"a b\" 'c d'\r\n", [["ECHO", "a b", "c d"]]],
  ['ECHO a"b c"\r\n', [["ECHO", "ab c"]]],
  ['ECHO "a"\x0bb\r\n', [["ECHO", "a", "b"]]],
  ["ECHO 'a'\x0c\r\n", [["ECHO", "a"]]],
  ['ECHO "\\x41\\n\\q\\xZZ\\x4"\r\n', [["ECHO", "A\nqxZZx4"]]],
  ['ECHO "\\xFf\\x0a"\r\n', [["ECHO", "\xff\n"]]],
  ['ECHO "\\b\\a\\t\\r\\\\\\""\r\n', [["ECHO", '\b\x07\t\r\\"']]],
  ["ECHO 'a\\n\\'b\\\\c'\r\n", [["ECHO", "a\\n'b\\\\c"]]],
  ["ECHO 'a\\\\'\r\n", [], QUOTES],
  ["ECHO a\\nb\r\n", [["ECHO", "a\\nb"]]],
  ['ECHO "a\r\n', [], QUOTES],
  ['ECHO "a\\"\r\n', [], QUOTES],
  ["ECHO 'a\r\n", [], QUOTES],
  ['ECHO "a"b\r\n', [], QUOTES],
  ["ECHO 'a'\"b\"\r\n", [], QUOTES],
  ['PING\r\nECHO "', [PING]],
];

const shown = (input: string): string => JSON.stringify(input.length > 50 ? `${input.slice(0, 50)}…` : input);

for (const [input, requests, error] of cases) {
  const expected: Outcome = error === undefined ? { requests } : { requests, error };
  const bytes = bytesOf(input);
  test(`${shown(input)} decodes the same whole, byte by byte and in random chunks`, async () => {
    expect(decode([bytes])).toEqual(expected);
    expect(decode(Array.from(bytes, (byte) => Uint8Array.of(byte)))).toEqual(expected);
    await fc.assert(
      fc.property(splits, (lengths) => expect(decode(split(bytes, lengths))).toEqual(expected)),
      {
        numRuns: 40,
      },
    );
  });
}

const anyArgument = fc.string({
  unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)),
});

test("any pipeline of multibulk requests decodes correctly, however it is split", async () => {
  const requests = fc.array(fc.array(anyArgument, { minLength: 1, maxLength: 6 }), { maxLength: 6 });
  await fc.assert(
    fc.property(requests, splits, (sent, lengths) => {
      const bytes = bytesOf(sent.map((args) => multibulk(...args)).join(""));
      expect(decode(split(bytes, lengths))).toEqual({ requests: sent });
    }),
  );
});

test("any inline request with double-quoted arguments decodes correctly, however it is split", async () => {
  const quoted = (arg: string): string => {
    const body = Array.from(arg, (char) => `\\x${char.charCodeAt(0).toString(16).padStart(2, "0")}`);
    return `"${body.join("")}"`;
  };
  const requests = fc.array(fc.array(anyArgument, { minLength: 1, maxLength: 4 }), { maxLength: 4 });
  await fc.assert(
    fc.property(requests, splits, (sent, lengths) => {
      const bytes = bytesOf(sent.map((args) => `${args.map(quoted).join(" ")}\r\n`).join(""));
      expect(decode(split(bytes, lengths))).toEqual({ requests: sent });
    }),
  );
});

test("random bytes give the same requests or error, however they are split", async () => {
  const byte = fc.oneof(
    fc.constantFrom(..."*$-019\r\n\"'\\x \0"),
    fc.constant("\r\n"),
    fc.constant("*1\r\n$"),
  );
  await fc.assert(
    fc.property(fc.array(byte, { maxLength: 40 }), splits, (parts, lengths) => {
      const bytes = bytesOf(parts.join(""));
      expect(decode(split(bytes, lengths))).toEqual(decode([bytes]));
    }),
    { numRuns: 2000 },
  );
});

test("the argv table grows for a request with many arguments, also when the request arrives in chunks", () => {
  const args = Array.from({ length: 5000 }, (_, i) => `argument ${i}`);
  const bytes = bytesOf(multibulk(...args));
  expect(decode([bytes])).toEqual({ requests: [args] });
  expect(
    decode(
      split(
        bytes,
        Array.from({ length: 200 }, () => 997),
      ),
    ),
  ).toEqual({ requests: [args] });
  expect(decode([bytesOf(`${args.map((arg) => `"${arg}"`).join(" ")}\r\n`)])).toEqual({ requests: [args] });
});

test("an unterminated line is rejected once it exceeds 64 KiB", () => {
  const fill = (head: string, length: number): Uint8Array[] =>
    split(
      bytesOf(head + "1".repeat(length)),
      Array.from({ length: 40 }, () => 4096),
    );
  expect(decode(fill("", 65536))).toEqual({ requests: [] });
  expect(decode(fill("", 65537))).toEqual({ requests: [], error: "Protocol error: too big inline request" });
  expect(decode(fill("*", 65535))).toEqual({ requests: [] });
  const count = "Protocol error: too big mbulk count string";
  expect(decode(fill("*", 65536))).toEqual({ requests: [], error: count });
  const bulk = "Protocol error: too big bulk count string";
  expect(decode(fill("*1\r\n$", 65535))).toEqual({ requests: [] });
  expect(decode(fill("*1\r\n$", 65536))).toEqual({ requests: [], error: bulk });
});

test("bulkLimit is the maximum accepted bulk length", () => {
  const longest = "x".repeat(1000);
  expect(decode([bytesOf(multibulk(longest))], { bulkLimit: 1000 })).toEqual({ requests: [[longest]] });
  expect(decode([bytesOf(multibulk(`${longest}x`))], { bulkLimit: 1000 })).toEqual({
    requests: [],
    error: BULK,
  });
});

test("during an incomplete bulk string, `wanted` is the distance from the first retained byte to the end of the bulk string", () => {
  const memory = new PlainMemory();
  const decoder = new Decoder();
  const whole = multibulk("SET", "key", "v".repeat(5000));
  memory.bytes.set(bytesOf(whole).subarray(0, 40), 200);
  decoder.resume(200);
  expect(decoder.next(memory, 240)).toBe(INCOMPLETE);
  expect(decoder.keepFrom).toBe(200);
  expect(decoder.wanted).toBe(whole.length);
});

test("an unauthenticated client may send at most 10 arguments of at most 16 KiB each", () => {
  const settings = { trusted: false };
  const ten = Array.from({ length: 10 }, () => "x");
  expect(decode([bytesOf(multibulk(...ten))], settings)).toEqual({ requests: [ten] });
  expect(decode([bytesOf(multibulk(...ten, "x"))], settings)).toEqual({
    requests: [],
    error: "Protocol error: unauthenticated multibulk length",
  });
  const big = "y".repeat(16384);
  expect(decode([bytesOf(multibulk(big))], settings)).toEqual({ requests: [[big]] });
  expect(decode([bytesOf(multibulk(`${big}y`))], settings)).toEqual({
    requests: [],
    error: "Protocol error: unauthenticated bulk length",
  });
});

test("the decoder reports whether a request is multibulk, and its start and end offsets", () => {
  const memory = new PlainMemory();
  const decoder = new Decoder();
  const first = multibulk("A", "b");
  const bytes = bytesOf(`${first}PING\r\n`);
  memory.bytes.set(bytes, 100);
  decoder.resume(100);
  expect(decoder.next(memory, 100 + bytes.length)).toBe(REQUEST);
  expect([decoder.multibulk, decoder.start, decoder.at]).toEqual([true, 100, 100 + first.length]);
  expect(decoder.next(memory, 100 + bytes.length)).toBe(REQUEST);
  expect([decoder.multibulk, decoder.start, decoder.at]).toEqual([
    false,
    100 + first.length,
    100 + bytes.length,
  ]);
});

test("an argv table that cannot grow causes a protocol error, not a crash", () => {
  const memory = new PlainMemory();
  memory.reserveArgv = () => false;
  const decoder = new Decoder();
  const bytes = bytesOf(multibulk("PING"));
  memory.bytes.set(bytes);
  decoder.resume(0);
  expect(decoder.next(memory, bytes.length)).toBe(MALFORMED);
  expect(decoder.error).toBe("Protocol error: too many arguments for memory");
});

test("stale bytes after the received input are not decoded as part of the request", () => {
  const memory = new PlainMemory();
  const whole = "*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n";
  for (let length = 0; length < whole.length; length++) {
    const decoder = new Decoder();
    memory.bytes.set(bytesOf(whole), 64); // left over from an earlier, longer chunk
    decoder.resume(64);
    expect(decoder.next(memory, 64 + length)).toBe(INCOMPLETE);
    expect(decoder.keepFrom).toBe(64);
    expect(decoder.next(memory, 64 + whole.length)).toBe(REQUEST);
    expect(argumentsOf(decoder, memory)).toEqual(["GET", "key"]);
  }
});

test("a request at the very end of memory is decoded correctly", () => {
  const whole = "*1\r\n$4\r\nPING\r\n";
  for (let length = 1; length <= whole.length; length++) {
    const memory = new PlainMemory();
    const decoder = new Decoder();
    const from = memory.bytes.length - length;
    memory.bytes.set(bytesOf(whole.slice(0, length)), from);
    decoder.resume(from);
    expect(decoder.next(memory, memory.bytes.length)).toBe(length === whole.length ? REQUEST : INCOMPLETE);
  }
});
