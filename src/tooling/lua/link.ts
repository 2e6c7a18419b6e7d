// Links the routines of assembly/lua into the binary of the Lua interpreter. In one module, calls between the
// two are direct, and a routine can replace a function of the interpreter.
//
// The routines keep their globals and their static data. The data starts at the `memoryBase` of the `lua` target in
// asconfig.json. That address is at the far end of the interpreter's original 4 MiB C stack, which `Lua` replaces at
// start-up.
import { Buffer } from "node:buffer";
import {
  appendEntries,
  bodiesOf,
  CODE_SECTION,
  codeSection,
  countOf,
  type Cursor,
  encoded,
  entriesOf,
  GLOBAL_SECTION,
  relocate,
  rewriteSections,
  sectionOf,
  sized,
} from "./wasm-binary.ts";

const TYPE_SECTION = 1;
const IMPORT_SECTION = 2;
const FUNCTION_SECTION = 3;
const EXPORT_SECTION = 7;
const START_SECTION = 8;
const DATA_SECTION = 11;
const DATA_COUNT_SECTION = 12;
/** The kind of an import or an export. */
const FUNCTION = 0;

/** Number of functions that the interpreter imports. They precede its own functions in the index space. */
const IMPORTED_FUNCTIONS = 26;

/**
 * The functions that the routines call or replace and that the interpreter does not export, with their indexes in its
 * code section.
 */
const INTERNAL_FUNCTIONS: Readonly<Record<string, number>> = {
  runHostFunction: 12 - IMPORTED_FUNCTIONS, // the import `environ_get`
  luaD_throw: 204,
  luaC_step: 226,
  luaM_realloc_: 303,
  luaO_str2d: 320,
  luaS_resize: 361,
  luaS_newlstr: 362,
  str_byte: 364,
  str_find: 368,
  str_match: 379,
  str_sub: 382,
  luaH_get: 388,
  sprintf: 467,
};

/**
 * Returns the interpreter with the routines appended. A replacement swaps places with the original function.
 * @param patch modifies the body of each function of the interpreter
 * @param adapt modifies the body of each routine
 */
export function link(
  interpreter: Uint8Array,
  routines: Uint8Array,
  patch: (body: Uint8Array, index: number) => Uint8Array,
  adapt: (body: Uint8Array) => Uint8Array,
): Uint8Array<ArrayBuffer> {
  if (sectionOf(routines, START_SECTION) !== undefined)
    throw new Error("a global of the Lua routines has an initial value that is not a constant");
  const bodies = bodiesOf(interpreter).map(patch);
  const known = placesByName(interpreter);
  const imported = entriesOf(routines, IMPORT_SECTION, readImport).filter((name) => name !== undefined);
  const own = bodiesOf(routines);
  // By function index in the routines' module, the function's place in `bodies`. The imports come first.
  const places = [...imported.map((name) => placeOf(known, name)), ...own.map((_, i) => bodies.length + i)];
  const exports: Uint8Array[] = [];
  for (const { name, kind, index } of entriesOf(routines, EXPORT_SECTION, readExport)) {
    if (kind !== FUNCTION) continue;
    const appended = places[index]!;
    const replaced = known.get(name);
    if (replaced === undefined) {
      const target = encoded(IMPORTED_FUNCTIONS + appended);
      exports.push(Buffer.concat([sized(Buffer.from(name)), Uint8Array.of(FUNCTION), target]));
      continue;
    }
    bodies[appended] = bodies[replaced]!;
    if (places.includes(replaced)) places[places.indexOf(replaced)] = appended;
    places[index] = replaced;
  }
  const typeCount = countOf(interpreter, TYPE_SECTION);
  const firstGlobal = countOf(interpreter, GLOBAL_SECTION);
  for (const [i, body] of own.entries())
    bodies[places[imported.length + i]!] = adapt(
      relocate(body, (at) => IMPORTED_FUNCTIONS + places[at]!, firstGlobal, typeCount),
    );

  const types = entriesOf(routines, TYPE_SECTION, (cursor) =>
    Buffer.concat([Uint8Array.of(cursor.byte()), sized(cursor.sized()), sized(cursor.sized())]),
  );
  const functions = entriesOf(routines, FUNCTION_SECTION, (cursor) => encoded(typeCount + cursor.number()));
  return rewriteSections(interpreter, {
    [TYPE_SECTION]: (section) => appendEntries(section, types),
    [FUNCTION_SECTION]: (section) => appendEntries(section, functions),
    [GLOBAL_SECTION]: (section) => appendEntries(section, entriesOf(routines, GLOBAL_SECTION, readGlobal)),
    [EXPORT_SECTION]: (section) => appendEntries(section, exports),
    [CODE_SECTION]: () => codeSection(bodies),
    [DATA_SECTION]: (section) => appendEntries(section, entriesOf(routines, DATA_SECTION, readSegment)),
    [DATA_COUNT_SECTION]: () => encoded(countOf(interpreter, DATA_SECTION) + countOf(routines, DATA_SECTION)),
  });
}

/** Returns the code section index of each function of the interpreter that has a name. */
function placesByName(interpreter: Uint8Array): Map<string, number> {
  const known = new Map(Object.entries(INTERNAL_FUNCTIONS));
  for (const { name, kind, index } of entriesOf(interpreter, EXPORT_SECTION, readExport))
    if (kind === FUNCTION) known.set(name, index - IMPORTED_FUNCTIONS);
  return known;
}

function placeOf(known: ReadonlyMap<string, number>, name: string): number {
  const place = known.get(name);
  if (place === undefined) throw new Error(`a Lua routine imports ${name}, whose index is unknown`);
  return place;
}

/** Returns the name of an imported function, or undefined for the memory. */
function readImport(cursor: Cursor): string | undefined {
  cursor.sized(); // the module
  const name = Buffer.from(cursor.sized()).toString();
  const kind = cursor.byte();
  const typeOrHasMaximum = cursor.number();
  if (kind === FUNCTION) return name;
  for (let limits = 1 + typeOrHasMaximum; limits > 0; limits--) cursor.number();
  return undefined;
}

function readExport(cursor: Cursor): { name: string; kind: number; index: number } {
  return { name: Buffer.from(cursor.sized()).toString(), kind: cursor.byte(), index: cursor.number() };
}

function readGlobal(cursor: Cursor): Uint8Array {
  const [type, isMutable] = [cursor.byte(), cursor.byte()];
  return Buffer.concat([Uint8Array.of(type, isMutable), cursor.expression()]);
}

/** Reads a data segment: its memory, its address and its bytes. */
function readSegment(cursor: Cursor): Uint8Array {
  return Buffer.concat([Uint8Array.of(cursor.byte()), cursor.expression(), sized(cursor.sized())]);
}
