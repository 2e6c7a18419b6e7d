// Reads the hashes and JSON documents of database 0 for a search index. Reading has no side effects: it deletes no
// expired key, and touches no access time, statistic, event or reply. It gives the same result on a master and on a
// replica, even during a replayed command. All texts are byte strings.
//
// A slot that is being imported has no keys in database 0, and is read from the importing database.
import * as abi from "../../../assembly/abi.ts";
import * as codes from "../../../assembly/status.ts";
import { OUT_OF_MEMORY, ReplyError } from "../../resp/errors.ts";
import type { Memory } from "../memory.ts";
import { resultText } from "./hits.ts";
import { groupOf } from "./model.ts";

/** A value in the JSON document that is open. */
export type JsonCell = number & { readonly brand: "JsonCell" };

export type JsonType = "null" | "boolean" | "number" | "string" | "array" | "object";

const JSON_TYPES: Readonly<Record<number, JsonType>> = {
  [abi.SOURCE_NULL]: "null",
  [abi.SOURCE_BOOLEAN]: "boolean",
  [abi.SOURCE_NUMBER]: "number",
  [abi.SOURCE_STRING]: "string",
  [abi.SOURCE_ARRAY]: "array",
  [abi.SOURCE_OBJECT]: "object",
};

/** A document cannot be read or indexed within one of slotmesh's limits. */
export class DocumentLimitError extends ReplyError {}

/** Both functions may throw to end the reading. */
export interface ReadBudget {
  /** Bounds the data that is copied to the JavaScript heap. */
  readonly bytes: { spend(bytes: number): void };
  /** Receives the cost of each lookup, which can be high although it finds nothing. The unit is about one byte. */
  readonly onWork: (amount: number) => void;
}

/** The work of looking for a hash field or a path, apart from its text and its steps. */
const LOOKUP_WORK = 16;
/** Hashing 32 bytes takes no longer than analysing one. */
const HASHED_BYTES_SHIFT = 5;
/** What each value costs at least, so that a budget also bounds the number of values. */
const MIN_VALUE_BYTES = 8;

export class HashSource {
  readonly type = "HASH";

  constructor(
    private readonly memory: Memory,
    private readonly entry: number,
    private readonly budget: ReadBudget,
    /** The time until which the key certainly exists, and the values that have been read stay valid. */
    public expiresAtMs: number,
  ) {}

  get(name: string): string | undefined {
    return this.#read(name) ? readResult(this.memory, this.budget) : undefined;
  }

  /** The result is valid until the next call. */
  getBytes(name: string): Uint8Array | undefined {
    if (!this.#read(name)) return undefined;
    const { ptr, length } = this.memory.result();
    this.budget.bytes.spend(length);
    return this.memory.bytes.subarray(ptr, ptr + length);
  }

  forEach(visit: (name: string, value: string) => void): void {
    const { memory, entry, budget } = this;
    const { wasm } = memory;
    // Each conversion to a string is costly, so a small hash is converted at once.
    if (wasm.sourcePackFields(entry) !== 0) {
      const text = readResult(memory, budget);
      let end = 0;
      const next = (): string => text.slice(end + 1, (end += 1 + text.charCodeAt(end)));
      while (end < text.length) visit(next(), next());
      return;
    }
    for (let at = wasm.sourceNextField(entry, 0); at !== 0; at = wasm.sourceNextField(entry, at)) {
      wasm.sourceFieldName(entry, at);
      const name = readResult(memory, budget);
      wasm.sourceFieldValue(entry, at);
      visit(name, readResult(memory, budget));
    }
  }

  /** Continues a fingerprint with a field's value. Returns NaN if the document exceeds a limit. */
  fingerprint(name: string, previous: number): number {
    return this.memory.wasm.sourceFieldFingerprint(this.entry, this.#find(name), previous);
  }

  #read(name: string): boolean {
    const position = this.#find(name);
    if (position !== 0) this.memory.wasm.sourceFieldValue(this.entry, position);
    return position !== 0;
  }

  /** Returns a field's position, or 0. */
  #find(name: string): number {
    const { wasm } = this.memory;
    this.budget.onWork(LOOKUP_WORK + name.length);
    const position = withText(this.memory, name, (ptr) => wasm.sourceFindField(this.entry, ptr, name.length));
    if (position !== 0)
      this.expiresAtMs = Math.min(this.expiresAtMs, wasm.sourceFieldExpiry(this.entry, position));
    return position;
  }
}

export class JsonSource {
  readonly type = "JSON";

  constructor(
    private readonly memory: Memory,
    private readonly entry: number,
    private readonly budget: ReadBudget,
    readonly expiresAtMs: number,
  ) {}

  /** Returns the first `limit` matches. An invalid path has none. Throws a DocumentLimitError. */
  match(path: string, limit = Infinity): JsonCell[] {
    const { wasm } = this.memory;
    return this.#cells(Math.min(this.#evaluate(path), limit), (i) => wasm.sourceMatchAt(i));
  }

  /** Continues a fingerprint with a path's matches. Returns NaN if the document may exceed a limit. */
  fingerprint(path: string, previous: number): number {
    try {
      return this.memory.wasm.sourceMatchesFingerprint(this.entry, this.#evaluate(path), previous);
    } catch (error) {
      if (error instanceof DocumentLimitError) return NaN;
      throw error;
    }
  }

  /** Returns the number of matches. */
  #evaluate(path: string): number {
    const { wasm } = this.memory;
    const stepsBefore = wasm.sourceSpentSteps();
    try {
      return countMatches(this.memory, this.entry, path) ?? 0;
    } finally {
      this.budget.onWork(LOOKUP_WORK + path.length + wasm.sourceSpentSteps() - stepsBefore);
    }
  }

  items(array: JsonCell): JsonCell[] {
    const { wasm } = this.memory;
    return this.#cells(wasm.sourceItemCount(this.entry, array), (i) => wasm.sourceItem(this.entry, array, i));
  }

  firstItem(array: JsonCell): JsonCell | undefined {
    const { wasm } = this.memory;
    if (wasm.sourceItemCount(this.entry, array) === 0) return undefined;
    return wasm.sourceItem(this.entry, array, 0) as JsonCell;
  }

  typeOf(cell: JsonCell): JsonType {
    return JSON_TYPES[this.memory.wasm.sourceType(cell)]!;
  }

  /** Returns 1 or 0 for a boolean. */
  number(cell: JsonCell): number {
    return this.memory.wasm.sourceNumber(this.entry, cell);
  }

  string(cell: JsonCell): string {
    this.memory.wasm.sourceString(this.entry, cell);
    return readResult(this.memory, this.budget);
  }

  /** Returns any value as compact JSON. */
  text(cell: JsonCell): string {
    this.memory.wasm.sourceBeginText(cell);
    for (let text = ""; ;) {
      const isLast = this.memory.wasm.sourceWriteText(this.entry);
      text += readResult(this.memory, this.budget);
      if (isLast) return text;
    }
  }

  #cells(count: number, cellAt: (index: number) => number): JsonCell[] {
    this.budget.bytes.spend(count * MIN_VALUE_BYTES);
    const cells: JsonCell[] = [];
    for (let i = 0; i < count; i++) cells.push(cellAt(i) as JsonCell);
    return cells;
  }
}

export type Source = HashSource | JsonSource;

/**
 * Calls `use` with a key's value, which is valid only during the call. Returns undefined if the key is missing, has
 * expired or has another type. Throws OUT_OF_MEMORY.
 */
export function withSource<T>(
  memory: Memory,
  database: number,
  key: string,
  type: Source["type"],
  budget: ReadBudget,
  use: (source: Source) => T,
): T | undefined {
  const selected = memory.database;
  memory.database = database;
  try {
    return memory.withExpired(abi.EXPIRED_HIDDEN, () => {
      const source = open(memory, key, type, budget);
      return source && use(source);
    });
  } finally {
    memory.database = selected;
    if (type === "JSON") memory.wasm.sourceReleasePaths();
  }
}

/** Returns the fingerprints of the groups of fields, or undefined if the document may exceed a limit. */
export function fingerprintsOf(
  memory: Memory,
  source: Source,
  fields: readonly { readonly identifier: string }[],
  onWork: ReadBudget["onWork"],
  sharedIdentifiers: readonly string[] = [],
): number[] | undefined {
  const fingerprints: number[] = [];
  let last = 0;
  // A change of one of these values changes the fingerprint of every group.
  for (const identifier of sharedIdentifiers)
    if (!Number.isNaN(last)) last = source.fingerprint(identifier, last);
  const start = last;
  for (let field = 0; field < fields.length && !Number.isNaN(last); field++) {
    const group = groupOf(field);
    last = source.fingerprint(fields[field]!.identifier, group === field ? start : fingerprints[group]!);
    fingerprints[group] = last;
  }
  onWork(Math.min(memory.wasm.sourceFingerprintedBytes(), abi.SOURCE_MAX_BYTES) >>> HASHED_BYTES_SHIFT);
  // These steps must not count towards the limit of the analysis.
  if (source.type === "JSON") memory.wasm.sourceReleasePaths();
  return Number.isNaN(last) ? undefined : fingerprints;
}

export function isValidPath(memory: Memory, path: string): boolean {
  try {
    return countMatches(memory, 0, path) !== undefined;
  } finally {
    memory.wasm.sourceReleasePaths();
  }
}

function open(memory: Memory, key: string, type: Source["type"], budget: ReadBudget): Source | undefined {
  const { wasm } = memory;
  const entry = withText(memory, key, (ptr) => {
    const isJson = type === "JSON" ? 1 : 0;
    const live = wasm.sourceOpen(ptr, key.length, isJson);
    if (live !== 0 || memory.database !== 0 || wasm.slotKeys(0, wasm.slotOf(ptr, key.length)) !== 0)
      return live;
    memory.database = abi.IMPORTING_DATABASE;
    return wasm.sourceOpen(ptr, key.length, isJson);
  });
  if (entry === 0) return undefined;
  const expiresAtMs = wasm.sourceExpiry(entry);
  if (type === "JSON") return new JsonSource(memory, entry, budget, expiresAtMs);
  // A hash exists at least as long as any one of its fields.
  const field = wasm.sourceNextField(entry, 0);
  if (field === 0) return undefined;
  return new HashSource(memory, entry, budget, Math.min(expiresAtMs, wasm.sourceFieldExpiry(entry, field)));
}

/** Returns undefined if the path is invalid. */
function countMatches(memory: Memory, entry: number, path: string): number | undefined {
  const count = withText(memory, path, (ptr) => memory.wasm.sourceMatch(entry, ptr, path.length));
  if (count >= 0) return count;
  if (count === abi.SOURCE_INVALID_PATH) return undefined;
  if (count === codes.REFUSED_OUT_OF_MEMORY) throw OUT_OF_MEMORY;
  throw new DocumentLimitError(resultText(memory));
}

/** Calls `use` with the address of a copy of the text. */
function withText(memory: Memory, text: string, use: (ptr: number) => number): number {
  const isLong = text.length > abi.SOURCE_BUFFER_BYTES;
  const ptr = isLong ? memory.alloc(text.length) : memory.wasm.sourceBuffer();
  const { bytes } = memory;
  for (let i = 0; i < text.length; i++) bytes[ptr + i] = text.charCodeAt(i);
  const result = use(ptr);
  if (isLong) memory.free(ptr);
  return result;
}

function readResult(memory: Memory, budget: ReadBudget): string {
  budget.bytes.spend(Math.max(memory.getU32(abi.STATE_RESULT_LENGTH), MIN_VALUE_BYTES));
  return resultText(memory);
}
