// RESP parser and encoder for tests. Each reply is available as raw bytes and as a parsed tree. The code is
// deliberately independent of src/resp, so that the same bug cannot hide in both the server and its tests.

export type Value =
  | { readonly kind: "simple" | "error" | "integer" | "double" | "big" | "boolean"; readonly text: string }
  | { readonly kind: "bulk" | "verbatim" | "bulkError"; readonly bytes: Buffer }
  | { readonly kind: "array" | "set" | "push"; readonly items: readonly Value[] }
  | { readonly kind: "map" | "attribute"; readonly pairs: readonly (readonly [Value, Value])[] }
  | { readonly kind: "null" };

export interface Reply {
  readonly raw: Buffer;
  readonly value: Value;
}

const LINES = {
  "+": "simple",
  "-": "error",
  ":": "integer",
  ",": "double",
  "(": "big",
  "#": "boolean",
} as const;
const BULKS = { $: "bulk", "=": "verbatim", "!": "bulkError" } as const;
const LISTS = { "*": "array", "~": "set", ">": "push" } as const;
const MAPS = { "%": "map", "|": "attribute" } as const;

/** An aggregate whose elements are being read. The items of a map are its keys and values in turn. */
interface OpenAggregate {
  readonly type: keyof typeof LISTS | keyof typeof MAPS;
  readonly count: number;
  readonly items: Value[];
}

/** Thrown when the received bytes are not valid RESP. */
export class NotResp extends Error {}

/** Thrown internally when the rest of a reply has not arrived yet. */
const INCOMPLETE = Symbol("incomplete");

export class ReplyReader {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  /** Chunks not yet appended to `#bytes`. They are concatenated only when they may complete a reply. */
  #pendingChunks: Uint8Array[] = [];
  #pendingLength = 0;
  #start = 0;
  /** Known lower bound on the size of the current reply, in bytes from `#at`. */
  #neededBytes = 0;

  feed(chunk: Uint8Array): void {
    this.#pendingChunks.push(chunk);
    this.#pendingLength += chunk.length;
  }

  /** Received bytes that have not been returned as a reply. */
  get rest(): Buffer {
    this.#join();
    return this.#bytes.subarray(this.#at);
  }

  #join(): void {
    if (this.#pendingChunks.length === 0) return;
    this.#bytes = Buffer.concat([this.#bytes.subarray(this.#at), ...this.#pendingChunks]);
    this.#at = 0;
    this.#pendingChunks = [];
    this.#pendingLength = 0;
  }

  /** Returns the next reply, or undefined if it is incomplete. */
  next(): Reply | undefined {
    if (this.#bytes.length - this.#at + this.#pendingLength < this.#neededBytes) return undefined;
    this.#join();
    this.#neededBytes = 0;
    const start = this.#at;
    this.#start = start;
    try {
      const value = this.#value();
      return { raw: Buffer.from(this.#bytes.subarray(start, this.#at)), value };
    } catch (reason) {
      this.#at = start;
      if (reason === INCOMPLETE) return undefined;
      throw reason;
    }
  }

  /** Does not recurse, because the reply of a script can be nested thousands of levels deep. */
  #value(): Value {
    const open: OpenAggregate[] = [];
    for (;;) {
      const part = this.#part();
      if ("count" in part) open.push(part);
      else if (open.length === 0) return part;
      else open.at(-1)!.items.push(part);
      while (open.at(-1)!.items.length === open.at(-1)!.count) {
        const value = completed(open.pop()!);
        if (open.length === 0) return value;
        open.at(-1)!.items.push(value);
      }
    }
  }

  /** Reads a scalar value, or the header of an aggregate. */
  #part(): Value | OpenAggregate {
    const line = this.#line();
    const type = line[0] ?? "";
    const text = line.slice(1);
    if (isIn(type, LINES)) return { kind: LINES[type], text };
    if (type === "_") return { kind: "null" };
    const length = Number(text);
    if (!/^-?\d+$/.test(text)) throw new NotResp(`invalid RESP line ${JSON.stringify(line)}`);
    if (length < 0) return { kind: "null" };
    if (isIn(type, BULKS)) return { kind: BULKS[type], bytes: this.#bulk(length) };
    if (isIn(type, LISTS)) return { type, count: length, items: [] };
    if (isIn(type, MAPS)) return { type, count: 2 * length, items: [] };
    throw new NotResp(`invalid RESP line ${JSON.stringify(line)}`);
  }

  #line(): string {
    const end = this.#bytes.indexOf("\r\n", this.#at, "latin1");
    if (end < 0) throw INCOMPLETE;
    const line = this.#bytes.toString("latin1", this.#at, end);
    this.#at = end + 2;
    return line;
  }

  #bulk(length: number): Buffer {
    const end = this.#at + length;
    if (this.#bytes.length < end + 2) {
      this.#neededBytes = end + 2 - this.#start;
      throw INCOMPLETE;
    }
    const bytes = Buffer.from(this.#bytes.subarray(this.#at, end));
    if (this.#bytes.toString("latin1", end, end + 2) !== "\r\n")
      throw new NotResp("a bulk string is not followed by CRLF");
    this.#at = end + 2;
    return bytes;
  }
}

function completed({ type, count, items }: OpenAggregate): Value {
  if (isIn(type, LISTS)) return { kind: LISTS[type], items };
  const pairs = Array.from({ length: count / 2 }, (_, i) => [items[2 * i]!, items[2 * i + 1]!] as const);
  return { kind: MAPS[type], pairs };
}

function isIn<T extends object>(key: string, table: T): key is Extract<keyof T, string> {
  return Object.hasOwn(table, key);
}

export type Argument = string | number | bigint | Uint8Array;

/** Encodes a request as a RESP array of bulk strings. Strings are encoded as UTF-8. */
export function encodeRequest(args: readonly Argument[]): Buffer {
  // Creating a buffer is the main cost, so all text between two binary arguments shares one.
  const parts: Uint8Array[] = [];
  let text = `*${args.length}\r\n`;
  for (const arg of args) {
    if (arg instanceof Uint8Array) {
      parts.push(Buffer.from(`${text}$${arg.length}\r\n`), arg);
      text = "\r\n";
    } else {
      text += `$${Buffer.byteLength(String(arg))}\r\n${arg}\r\n`;
    }
  }
  return parts.length === 0 ? Buffer.from(text) : Buffer.concat([...parts, Buffer.from(text)]);
}

/**
 * Formats bytes like redis-cli: printable ASCII is kept and other bytes are escaped. Truncates after `limit`
 * bytes.
 */
export function printable(bytes: Uint8Array, limit = 300): string {
  let text = "";
  for (const byte of bytes.subarray(0, limit)) {
    if (byte === 13) text += "\\r";
    else if (byte === 10) text += "\\n";
    else if (byte === 34 || byte === 92) text += `\\${String.fromCharCode(byte)}`;
    else if (byte >= 32 && byte < 127) text += String.fromCharCode(byte);
    else text += `\\x${byte.toString(16).padStart(2, "0")}`;
  }
  return bytes.length > limit ? `${text}… (${bytes.length} bytes)` : text;
}

/** Formats a request as quoted arguments, like redis-cli. */
export function printRequest(args: readonly Argument[]): string {
  return args
    .map((arg) => `"${printable(arg instanceof Uint8Array ? arg : Buffer.from(String(arg)), 80)}"`)
    .join(" ");
}

/**
 * A reply as plain JavaScript values, for assertions. Bulk strings become strings, and maps become arrays of
 * pairs.
 */
export type Plain = string | number | boolean | null | readonly Plain[];

export function plain(value: Value): Plain {
  switch (value.kind) {
    case "simple":
    case "double":
    case "big":
      return value.text;
    case "error":
      return `-${value.text}`;
    case "integer":
      return Number(value.text);
    case "boolean":
      return value.text === "t";
    case "bulk":
      return value.bytes.toString();
    case "bulkError":
      return `-${value.bytes.toString()}`;
    case "verbatim":
      return value.bytes.subarray(4).toString();
    case "array":
    case "set":
    case "push":
      return value.items.map(plain);
    case "map":
    case "attribute":
      return value.pairs.map(([key, item]) => [plain(key), plain(item)]);
    case "null":
      return null;
    default:
      return value satisfies never;
  }
}
