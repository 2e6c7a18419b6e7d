// Describes how values are stored, for SCAN TYPE, OBJECT ENCODING, MEMORY USAGE and DEBUG.
import { LOOKUP_COUNTED, TYPE_STRING } from "../../../assembly/abi.ts";
import type { Memory } from "../memory.ts";
import type { Bytes, Scratch } from "../scratch.ts";
import {
  databaseShape,
  listNodes,
  type ListNode,
  type PackedElement,
  packedElements,
  type TableShape,
  valueShape,
} from "../shapes.ts";
import type { LookupMode } from "./lookup-mode.ts";
import { encodingName, type TypeCode, typeName } from "./value-types.ts";

export class Inspection {
  constructor(
    private readonly memory: Memory,
    private readonly keyScratch: Scratch,
  ) {}

  /**
   * Returns the type that has a name, given in lower case. Returns undefined if no value can have that name.
   */
  typeNamed(wanted: string): TypeCode | undefined {
    for (let type = TYPE_STRING; ; type++) {
      const name = typeName(this.memory, type);
      if (name === undefined) return undefined;
      if (name.toLowerCase() === wanted) return type;
    }
  }

  /** Returns the name that OBJECT ENCODING reports, or undefined if the key does not exist. */
  encoding(key: Bytes, mode: LookupMode = LOOKUP_COUNTED): string | undefined {
    const { ptr, length } = this.keyScratch.copyIn(key);
    const shape = this.memory.wasm.typeAndEncodingOf(ptr, length, mode);
    if (shape === 0) return undefined;
    const name = encodingName(this.memory, shape);
    if (name === undefined) throw new Error(`a value has the unknown type and encoding ${shape}`);
    return name;
  }

  /**
   * Returns the total memory usage of a key in bytes, or undefined if it does not exist.
   * @param samples number of elements of a large value that are sampled to estimate the rest; 0 for all
   */
  memoryUsage(key: Bytes, samples: number): number | undefined {
    const { ptr, length } = this.keyScratch.copyIn(key);
    const bytes = this.memory.wasm.memoryOf(ptr, length, Math.min(samples, 0xffffffff));
    return Math.trunc(bytes) || undefined; // the estimate is usually fractional
  }

  /** Returns statistics for the hash tables of a database, which has one table per slot. */
  tableShape(database: number): TableShape {
    return databaseShape(this.memory, database);
  }

  /** Returns hash table statistics for a value, or undefined if the value is not a hash table. */
  valueShape(key: Bytes): TableShape | undefined {
    return valueShape(this.memory, this.keyScratch.copyIn(key));
  }

  /**
   * Returns how many bytes a string can grow in place, or undefined if the value is not a string or is
   * integer-encoded.
   */
  stringSpareBytes(key: Bytes): number | undefined {
    const { ptr, length } = this.keyScratch.copyIn(key);
    const room = this.memory.wasm.stringSpareBytes(ptr, length);
    return room < 0 ? undefined : room;
  }

  /** Returns the elements of a listpack-encoded value, or an empty array for any other value. */
  packedElements(key: Bytes): readonly PackedElement[] {
    return packedElements(this.memory, this.keyScratch.copyIn(key));
  }

  /** Returns the quicklist nodes of a list, or an empty array for any other value. */
  listNodes(key: Bytes): readonly ListNode[] {
    return listNodes(this.memory, this.keyScratch.copyIn(key));
  }
}
