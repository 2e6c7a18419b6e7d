// Reads the fields that a module has written to an RDB. Each starts with an opcode that states its type.
import {
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_INTEGER,
  RDB_MODULE_TEXT,
} from "../../../assembly/rdb/format.ts";
import { byteText } from "../../resp/byte-text.ts";
import { RdbError } from "../errors.ts";
import type { RdbCodec } from "../sink.ts";
import type { Parse, ValueParser } from "../value-parser.ts";

/** Limits the memory that a false length can claim. */
const MAX_TEXT_BYTES = 1 << 20;

/** All methods throw RdbError. */
export class ModuleFields {
  readonly #codec: RdbCodec;

  /** @param version the encoding version of the module's type */
  constructor(
    private readonly input: ValueParser,
    codec: RdbCodec,
    readonly version: number,
  ) {
    this.#codec = { ...codec, longestString: MAX_TEXT_BYTES };
  }

  *integer(): Parse<number> {
    yield* this.#expect(RDB_MODULE_INTEGER);
    return yield* this.input.length();
  }

  *skipIntegers(count: number): Parse {
    for (let i = 0; i < count; i++) yield* this.integer();
  }

  *double(): Parse<number> {
    yield* this.#expect(RDB_MODULE_DOUBLE);
    const { buffer, byteOffset } = yield* this.input.bytes(8);
    return new DataView(buffer, byteOffset, 8).getFloat64(0, true);
  }

  /** Returns a byte string. */
  *text(): Parse<string> {
    yield* this.#expect(RDB_MODULE_TEXT);
    return byteText(yield* this.input.string(this.#codec));
  }

  /** Reads a text that was saved with its terminating zero. */
  *name(): Parse<string> {
    return (yield* this.text()).slice(0, -1);
  }

  /** Reads a flag, and then a name if the flag is set. */
  *optionalName(): Parse<string | undefined> {
    return (yield* this.integer()) === 0 ? undefined : yield* this.name();
  }

  /** Reads a count and that many items. */
  *list<T>(item: () => Parse<T>): Parse<T[]> {
    const items: T[] = [];
    for (let left = yield* this.integer(); left > 0; left--) items.push(yield* item());
    return items;
  }

  end(): Parse {
    return this.#expect(RDB_MODULE_END);
  }

  *#expect(opcode: number): Parse {
    const found = yield* this.input.length();
    if (found !== opcode) throw new RdbError(`a module's data has opcode ${found} instead of ${opcode}`);
  }
}
