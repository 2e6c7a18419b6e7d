// Builds the error replies for rejected requests: unknown command, unknown subcommand, wrong number of
// arguments, and error codes from the engine (the WebAssembly module). As in Redis, the messages quote a
// truncated copy of the client's arguments.
import {
  REFUSED_ARITY,
  REFUSED_SUBCOMMAND_SYNTAX,
  REFUSED_GEO_CENTRE,
  REFUSED_GEO_COORDINATES_AT,
  REFUSED_GEO_SHAPE,
  REFUSED_NO_INPUT_KEYS,
  REFUSED_FIELD_TIME_RANGE,
  REFUSED_UNKNOWN_ARGUMENT,
  REFUSED_WITH_TEXT,
} from "../../assembly/status.ts";
import { byteText } from "../base/byte-text.ts";
import type { Args } from "../engine/args.ts";
import type { Memory } from "../engine/memory.ts";
import { refusal, refusalWithArguments } from "../engine/refused.ts";
import {
  ReplyError,
  invalidCoordinates,
  noCentre,
  noInputKeys,
  noShape,
  wrongArgumentCount,
  subcommandSyntaxError,
  invalidExpireTime,
  unknownArgument,
} from "../resp/errors.ts";
import { unsupportedSearchCommand } from "./search/unsupported.ts";
import { UNKNOWN, type CommandTable } from "./table.ts";

/** Maximum number of bytes quoted from one argument, and from all arguments together. */
const QUOTED_LIMIT = 128;
/** Redis quotes an unknown argument completely. This limit keeps the error for a huge argument cheap. */
const UNKNOWN_ARGUMENT_LIMIT = 65_536;

/** A request's arguments as raw bytes. They are quoted as latin1, which preserves every byte. */
export interface QuotedArgs {
  readonly count: number;
  bytes(index: number): Uint8Array;
}

/** Returns the error for a request whose command or subcommand `table.resolve` did not find. */
export function notFound(table: CommandTable, args: QuotedArgs): ReplyError {
  const name = args.bytes(0);
  const container = table.lookup(name, 0, name.length);
  if (container !== UNKNOWN) {
    const subcommand = quoted(args.bytes(1), QUOTED_LIMIT);
    const help = `${quoted(name, QUOTED_LIMIT).replace(/[a-z]+/g, (letters) => letters.toUpperCase())} HELP`;
    return new ReplyError(`ERR unknown subcommand '${subcommand}'. Try ${help}.`);
  }
  const unsupported = unsupportedSearchCommand(quoted(name, QUOTED_LIMIT));
  if (unsupported !== undefined) return unsupported;
  const text = `ERR unknown command '${quoted(name, QUOTED_LIMIT)}'`;
  if (args.count === 1) return new ReplyError(text);
  let shown = "";
  for (let i = 1; i < args.count && shown.length < QUOTED_LIMIT; i++) {
    shown += `'${quoted(args.bytes(i), QUOTED_LIMIT - shown.length)}' `;
  }
  return new ReplyError(`${text}, with args beginning with: ${shown}`);
}

export function wrongArity(table: CommandTable, id: number): ReplyError {
  const { fullName, group } = table.rows[id]!;
  // Redis registers the vector set commands in upper case.
  return wrongArgumentCount(group === "vectorset" ? fullName.toUpperCase() : fullName);
}

/** Converts an engine error code (a REFUSED_ constant) to the error reply for the current request. */
export function engineRefusal(
  table: CommandTable,
  id: number,
  code: number,
  memory: Memory,
  args: Args,
): ReplyError {
  if (code === REFUSED_WITH_TEXT) return new ReplyError(byteText(memory.copy(memory.result())));
  if (code === REFUSED_ARITY) return wrongArity(table, id);
  if (code === REFUSED_SUBCOMMAND_SYNTAX)
    return subcommandSyntaxError(table.rows[id]!.container!.fullName.toUpperCase(), args.latin1(1));
  if (code === REFUSED_NO_INPUT_KEYS) return noInputKeys(table.rows[id]!.fullName);
  if (code === REFUSED_FIELD_TIME_RANGE) return invalidExpireTime(table.rows[id]!.fullName);
  if (code === REFUSED_UNKNOWN_ARGUMENT)
    return unknownArgument(quoted(args.bytes(memory.result().ptr), UNKNOWN_ARGUMENT_LIMIT));
  if (code === REFUSED_GEO_CENTRE) return noCentre(quoted(args.bytes(0), QUOTED_LIMIT));
  if (code === REFUSED_GEO_SHAPE) return noShape(quoted(args.bytes(0), QUOTED_LIMIT));
  if (code > REFUSED_GEO_COORDINATES_AT) return refusalWithArguments(code, memory, args) ?? refusal(code);
  const at = REFUSED_GEO_COORDINATES_AT - code;
  return invalidCoordinates(sixDecimals(args.bytes(at)), sixDecimals(args.bytes(at + 1)));
}

/** Formats a numeric argument like C's `%f`. */
function sixDecimals(bytes: Uint8Array): string {
  const text = quoted(bytes, bytes.length);
  if (/inf/i.test(text)) return text.startsWith("-") ? "-inf" : "inf";
  const value = doubleOf(text);
  if (Object.is(value, -0)) return "-0.000000";
  return Math.abs(value) >= 1e21 && Number.isFinite(value) ? `${BigInt(value)}.000000` : value.toFixed(6);
}

/** Parses a number like C's `strtod`, including hexadecimal floating-point notation. */
function doubleOf(text: string): number {
  const hex = /^([+-]?)0x([0-9a-f]*)\.?([0-9a-f]*)(?:p([+-]?\d+))?$/i.exec(text);
  if (hex === null) return Number(text);
  const [, sign, whole = "", fraction = "", power = "0"] = hex;
  const value = Number(`0x0${whole}${fraction}`) * 2 ** (Number(power) - 4 * fraction.length);
  return sign === "-" ? -value : value;
}

/** Returns up to `limit` bytes as a latin1 string, stopping at the first NUL byte like a C string. */
function quoted(bytes: Uint8Array, limit: number): string {
  const zero = bytes.indexOf(0);
  const end = Math.min(limit, zero < 0 ? bytes.length : zero);
  return Array.from(bytes.subarray(0, end), (byte) => String.fromCharCode(byte)).join("");
}
