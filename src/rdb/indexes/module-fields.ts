// Reads the fields that a module has written to an RDB. Each starts with an opcode that states its type.
import {
  RDB_MODULE_DOUBLE,
  RDB_MODULE_END,
  RDB_MODULE_INTEGER,
  RDB_MODULE_TEXT,
} from "../../../assembly/rdb/format.ts";
import { byteText } from "../../base/byte-text.ts";
import { RdbError } from "../errors.ts";
import type { RdbCodec } from "../sink.ts";
import { skipModuleFields } from "../skipped-values.ts";
import type { Parse, ValueParser } from "../value-parser.ts";

/** Limits the memory that a false length can claim. */
const MAX_TEXT_BYTES = 1 << 20;

/** The fields are intact, but not as expected, so `skipRest` can still find their end. */
export class LayoutError extends RdbError {}

/** All methods throw RdbError. */
export class ModuleFields {
  /** An unexpected opcode, whose data has not been read. */
  #pendingOpcode: number | undefined;

  /** @param version the encoding version of the module's type */
  constructor(
    private readonly input: ValueParser,
    private readonly codec: RdbCodec,
    readonly version: number,
  ) {}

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
    const head = yield* this.input.stringHead();
    if ("integer" in head) return String(head.integer);
    if (Math.max(head.length, head.packedLength ?? 0) <= MAX_TEXT_BYTES)
      return byteText(yield* this.input.text(head, this.codec));
    yield* this.input.stream(head.packedLength ?? head.length);
    throw new LayoutError(`a text has ${head.length} bytes`);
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

  /** Continues to the end of the data after a LayoutError. */
  *skipRest(): Parse {
    yield* skipModuleFields(this.input, this.#pendingOpcode);
  }

  *#expect(opcode: number): Parse {
    const found = yield* this.input.length();
    if (found === opcode) return;
    this.#pendingOpcode = found;
    throw new LayoutError(`a field has opcode ${found} instead of ${opcode}`);
  }
}
