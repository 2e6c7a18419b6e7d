// Patches the WebAssembly binary of the Lua interpreter. The binary comes from an npm package
// and contains stock Lua 5.1.5. The patches fix known vulnerabilities and make long library calls
// interruptible. The routines of assembly/lua replace hot functions, and match Redis's string hashing.
import { Buffer } from "node:buffer";
import { link } from "./link.ts";
import {
  appendEntries,
  GLOBAL_SECTION,
  prefixLoops,
  rewriteInstructions,
  rewriteSections,
} from "./wasm-binary.ts";

/** Replaces an instruction sequence that must occur exactly once in a function. */
interface Patch {
  readonly from: readonly number[];
  readonly to: readonly number[];
}

/** Patches, keyed by the function's index in the code section. */
const PATCHES: Readonly<Record<number, Patch>> = {
  // Lua's `unpack` reserves `last - first + 1` slots. That number can overflow, and `unpack` then writes past the end
  // of the stack (CVE-2025-46817). Cap the unsigned difference at the stack limit, so that the reservation fails.
  136: {
    from: [0x6b, 0x41, 0x01, 0x6a, 0x22, 0x03], // count = last - first + 1
    // count = min(last - first, 8000) + 1
    // prettier-ignore
    to: [0x6b, 0x22, 0x03, 0x41, 0xc0, 0x3e, 0x20, 0x03, 0x41, 0xc0, 0x3e, 0x49, 0x1b, 0x41, 0x01, 0x6a, 0x22, 0x03],
  },
  // luaD_precall reserves `maxstacksize` slots, but a vararg function also copies its fixed parameters and so writes past
  // the end of the stack (CVE-2014-5461). Reserve `maxstacksize + numparams`.
  209: {
    from: [0x22, 0x0b, 0x2d, 0x00, 0x4b], // local.tee proto; i32.load8_u maxstacksize
    to: [0x22, 0x0b, 0x2d, 0x00, 0x4b, 0x20, 0x0b, 0x2d, 0x00, 0x49, 0x6a], // … + numparams
  },
};

/**
 * The C functions of the interpreter that can run for a long time within one Lua instruction, as inclusive
 * ranges of indexes in the code section. Their loops are patched to poll, that is, to call JavaScript
 * periodically so that the server can abort the script. Patching all other functions too (calls, table
 * access, the VM) would make scripts about 15 % slower.
 */
const POLLED: readonly (readonly [first: number, last: number])[] = [
  [63, 63], // lua_next
  [146, 172], // the code generator
  [225, 225], // the garbage collector's sweep
  [336, 356], // the parser
  [363, 384], // the string library; a routine replaces 362
  [385, 387], // resizing a table
  [395, 406], // the table library
  [459, 483], // memchr, memcmp, strcmp, strlen and similar
];

/**
 * Index of the added WebAssembly global that holds the fuel: the number of loop iterations until the next
 * poll.
 */
const FUEL = 4;
/** A mutable i32 that starts at 2^20. */
const FUEL_GLOBAL = Uint8Array.of(0x7f, 0x01, 0x41, 0x80, 0x80, 0xc0, 0x00, 0x0b);
/**
 * Index of the imported JavaScript function that polls and returns new fuel: see `createImports` in
 * src/scripting/lua/imports.ts.
 */
const REFUEL = 21;

/**
 * The code `if (--fuel == 0) fuel = refuel(0)`, which is inserted into the loops of POLLED and the routines.
 * Lua's hook runs only between VM instructions. Without this code, nothing could interrupt a library
 * function, such as a pattern match that backtracks for years.
 */
// prettier-ignore
const SPEND_FUEL = Uint8Array.of(
  0x23, FUEL, 0x41, 1, 0x6b, 0x24, FUEL,
  0x23, FUEL, 0x45, 0x04, 0x40, 0x41, 0, 0x10, REFUEL, 0x24, FUEL, 0x0b,
);

/** The functions that convert a script's numbers to integers: lua_tointeger and string.format. */
const CONVERTING = new Set([21, 370]);
/** Index of the added global that holds the operand of a conversion. */
const OPERAND = FUEL + 1;
/** A mutable f64. */
const OPERAND_GLOBAL = Uint8Array.of(0x7c, 0x01, ...f64Const(0), 0x0b);

/**
 * The interpreter's conversions saturate, so `select(2^31)` would accept its argument. Redis's conversion on x86-64 gives
 * the lowest integer for a number that is out of range.
 */
const CONVERSIONS = [
  boundedConversion([0xfc, 0x02], 2 ** 31, [0x80, 0x80, 0x80, 0x80, 0x78]), // i32.trunc_sat_f64_s, or -2^31
  boundedConversion([0xfc, 0x03], 2 ** 32, [0x00]), // i32.trunc_sat_f64_u, or 0
];

function f64Const(value: number): Uint8Array {
  const instruction = Buffer.alloc(9, 0x44);
  instruction.writeDoubleLE(value, 1);
  return instruction;
}

/**
 * Replaces a conversion with `abs(operand) < limit ? conversion(operand) : lowest`.
 * @param lowest a signed LEB128 number
 */
function boundedConversion(conversion: readonly number[], limit: number, lowest: readonly number[]): Patch {
  // prettier-ignore
  const to = [
    0x24, OPERAND, 0x23, OPERAND, ...conversion, 0x41, ...lowest,
    0x23, OPERAND, 0x99, ...f64Const(limit), 0x63, 0x1b,
  ];
  return { from: conversion, to };
}

function replaceConversion(instruction: Uint8Array): Uint8Array | undefined {
  const patch = CONVERSIONS.find(({ from }) => Buffer.from(from).equals(instruction));
  return patch && Uint8Array.from(patch.to);
}

/** @param routines the module compiled from assembly/lua */
export function patchLua(bytes: Uint8Array, routines: Uint8Array): Uint8Array {
  const withGlobals = rewriteSections(bytes, {
    [GLOBAL_SECTION]: (section) => appendEntries(section, [FUEL_GLOBAL, OPERAND_GLOBAL]),
  });
  return link(withGlobals, routines, patchFunction, (body) => prefixLoops(body, SPEND_FUEL));
}

function patchFunction(body: Uint8Array, index: number): Uint8Array {
  const patch = PATCHES[index];
  const bounded = CONVERTING.has(index) ? rewriteInstructions(body, replaceConversion) : body;
  const patched = patch === undefined ? bounded : applyPatch(bounded, patch);
  const isPolled = POLLED.some(([first, last]) => index >= first && index <= last);
  return isPolled ? prefixLoops(patched, SPEND_FUEL) : patched;
}

/**
 * Applies a patch. Throws if the original instructions are missing or occur more than once, because the
 * binary is then a different build of the interpreter.
 */
function applyPatch(body: Uint8Array, { from, to }: Patch): Uint8Array {
  const code = Buffer.from(body);
  const pattern = Uint8Array.from(from);
  const at = code.indexOf(pattern);
  if (at < 0 || code.lastIndexOf(pattern) !== at) throw new Error("unsupported build of the Lua interpreter");
  return Buffer.concat([body.subarray(0, at), Uint8Array.from(to), body.subarray(at + from.length)]);
}
