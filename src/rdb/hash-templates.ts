// Converts the template hashes of Redis 8.10 into RDB_TYPE_HASH while they are read. A template is a list of field
// names. A file defines it once for many hashes, and a DUMP payload includes it.
//
//   opcode 242   | ID | count | names |
//   type 29      | fields | listpack: ID, values |      fields:  | 0 | listpack of names |  or  | 1 | count | names |
//   type 30      | listpack: ID, values |
//   type 31      | fields | values |
//   type 32      | ID | values |
import {
  RDB_TYPE_TEMPLATE_ARRAY,
  RDB_TYPE_TEMPLATE_ARRAY_REF,
  RDB_TYPE_TEMPLATE_LISTPACK,
  RDB_TYPE_TEMPLATE_LISTPACK_REF,
  RDB_VERSION_TEMPLATES,
} from "../../assembly/rdb/format.ts";
import { bytesOf, byteText } from "../base/byte-text.ts";
import { joinBytes } from "../base/copies.ts";
import { SMALL_VALUE_BYTES } from "./collected-value.ts";
import { corruptValue, keyText, RdbError, UnsupportedDataError } from "./errors.ts";
import { listpackElements } from "./listpack.ts";
import type { RdbCodec, RdbValue } from "./sink.ts";
import { type Parse, ValueParser } from "./value-parser.ts";
import { rdbLength } from "./writer.ts";

const FIELDS_IN_LISTPACK = 0;
const FIELDS_AS_STRINGS = 1;
/** The templates occupy the JavaScript heap, so their total is limited. Each name counts with its overhead. */
const MAX_TEMPLATES_MIB = 64;
const NAME_OVERHEAD_BYTES = 32;
/** The bytes of field names that one byte of input may expand to, so that a small file cannot cause unbounded work. */
const MAX_EXPANSION = 1024;
const MAX_TEMPLATES_BYTES = MAX_TEMPLATES_MIB * 2 ** 20;
const MAX_ID_DIGITS = 20;

export const isTemplateType = (type: number, version: number): boolean =>
  version === RDB_VERSION_TEMPLATES &&
  type >= RDB_TYPE_TEMPLATE_LISTPACK &&
  type <= RDB_TYPE_TEMPLATE_ARRAY_REF;

/** The templates of one RDB or one payload. The values that it returns throw RdbError. */
export class HashTemplates {
  /** The field names as byte strings, by ID. */
  readonly #templates = new Map<number, readonly string[]>();
  #sizeBytes = 0;
  /** The bytes of field names that references may still expand to. */
  #creditBytes = MAX_TEMPLATES_BYTES;

  constructor(private readonly codec: RdbCodec) {}

  /** Starts the record that follows RDB_HASH_TEMPLATE. */
  define(): RdbValue {
    return new ValueParser((input) => this.#definition(input));
  }

  /**
   * Starts a value for which `isTemplateType` is true.
   * @param key names the value in errors, and must stay valid
   * @param hash receives the value as RDB_TYPE_HASH
   */
  open(key: Uint8Array, type: number, hash: RdbValue): RdbValue {
    const parser = new ValueParser((input) => this.#hash(input, key, type, hash));
    return {
      get needed(): number {
        return parser.needed;
      },
      feed: (bytes) => {
        const taken = parser.feed(bytes);
        const earnedBytes = MAX_EXPANSION * (taken + (parser.needed === 0 ? key.length : 0));
        this.#creditBytes = Math.min(MAX_TEMPLATES_BYTES, this.#creditBytes + earnedBytes);
        return taken;
      },
      abandon: () => hash.abandon(),
    };
  }

  *#definition(input: ValueParser): Parse {
    const id = yield* input.length();
    const names = yield* this.#countedNames(input);
    if (names.length === 0 || this.#templates.has(id))
      throw new RdbError(`hash template ${id} is empty or defined twice`);
    this.#templates.set(id, names);
  }

  *#hash(input: ValueParser, key: Uint8Array, type: number, hash: RdbValue): Parse {
    const refuse = (): never => {
      throw corruptValue(key);
    };
    const hasFields = type === RDB_TYPE_TEMPLATE_LISTPACK || type === RDB_TYPE_TEMPLATE_ARRAY;
    const isPacked = type === RDB_TYPE_TEMPLATE_LISTPACK || type === RDB_TYPE_TEMPLATE_LISTPACK_REF;
    const definedBytes = this.#sizeBytes;
    const ownNames = hasFields ? yield* this.#fields(input, refuse) : undefined;
    this.#sizeBytes = definedBytes; // a value's own names are freed with it
    const packed = isPacked ? listpackElements(yield* input.string(this.codec), refuse) : undefined;
    const idText = packed && byteText((packed.next().value ?? refuse()).subarray(0, MAX_ID_DIGITS));
    if (!hasFields && idText !== undefined && !/^\d+$/.test(idText)) refuse();
    const names = ownNames ?? this.#referencedNames(Number(idText ?? (yield* input.length())), key);
    if (names.length === 0) refuse();
    let [parts, batchBytes]: [Uint8Array[], number] = [[lengthBytes(names.length)], 0];
    for (const name of names) {
      // The last batch completes the hash, so it must wait for the end of the listpack.
      if (batchBytes >= SMALL_VALUE_BYTES) {
        feedAll(hash, joinBytes(parts), refuse);
        [parts, batchBytes] = [[], 0];
      }
      const value = packed ? (packed.next().value ?? refuse()) : yield* input.string(this.codec);
      parts.push(lengthBytes(name.length), bytesOf(name), lengthBytes(value.length), value);
      batchBytes += name.length + value.length + 2;
    }
    if (packed?.next().done === false) refuse();
    feedAll(hash, joinBytes(parts), refuse);
  }

  #referencedNames(id: number, key: Uint8Array): readonly string[] {
    const names = this.#templates.get(id);
    if (names === undefined) throw new RdbError(`key ${keyText(key)} uses the undefined hash template ${id}`);
    for (const name of names) this.#creditBytes -= name.length;
    if (this.#creditBytes < 0)
      throw new UnsupportedDataError(
        `cannot load key ${keyText(key)}: hash templates expand the RDB more than ${MAX_EXPANSION}-fold`,
      );
    return names;
  }

  *#fields(input: ValueParser, refuse: () => never): Parse<string[]> {
    const format = yield* input.length();
    if (format === FIELDS_AS_STRINGS) return yield* this.#countedNames(input);
    if (format !== FIELDS_IN_LISTPACK)
      throw new UnsupportedDataError(`the field names of a hash template have the unknown format ${format}`);
    return Array.from(listpackElements(yield* input.string(this.codec), refuse), (name) => this.#keep(name));
  }

  *#countedNames(input: ValueParser): Parse<string[]> {
    const names: string[] = [];
    for (let left = yield* input.length(); left > 0; left--)
      names.push(this.#keep(yield* input.string(this.codec)));
    return names;
  }

  #keep(name: Uint8Array): string {
    this.#sizeBytes += name.length + NAME_OVERHEAD_BYTES;
    if (this.#sizeBytes > MAX_TEMPLATES_BYTES)
      throw new UnsupportedDataError(
        `the hash templates have more than ${MAX_TEMPLATES_MIB} MiB of field names`,
      );
    return byteText(name);
  }
}

const lengthBytes = (length: number): Uint8Array => new Uint8Array(rdbLength(length));

/** @param bytes complete elements */
function feedAll(hash: RdbValue, bytes: Uint8Array, refuse: () => never): void {
  for (let at = 0; at < bytes.length;) at += hash.feed(bytes.subarray(at)) || refuse();
}
