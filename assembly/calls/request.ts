// Receives the arguments of a direct call (calls/run.ts). Lua has a memory of its own, so the bytes arrive in
// parameters. The request is encoded as RESP, and stays in the buffer as its own log record if it changes data.
import { CALL_BUFFER_BYTES, STATE_ARGC, STATE_ARGV } from "../abi";
import { render } from "../base/integers";
import { MAX_DOUBLE_BYTES } from "../base/doubletext";
import { Bytes } from "../base/bytes";
import { renderShortDouble } from "../base/doubletext";
import { writeHead } from "../wire/head";

/** Room for an argument's header and line ends, and for the surplus of its last chunk. */
const MARGIN_BYTES: u32 = 64;
export const BUFFER: usize = memory.data(CALL_BUFFER_BYTES);
const NUMBER: usize = memory.data(MAX_DOUBLE_BYTES, 16);
const MAX_SAFE_INTEGER: f64 = 9007199254740991;

/** The address after the last argument. */
let end: usize = 0;
/** The address of the last argument, and its pair in the argv table. */
let argument: usize = 0;
let pair: usize = 0;

export abstract class DirectRequest {
  @inline static end(): usize {
    return end;
  }
  /** Returns true if `length` bytes fit at the address `at`. */
  @inline static fits(at: usize, length: u32): bool {
    return <u64>(at - BUFFER) + length + MARGIN_BYTES <= <u64>CALL_BUFFER_BYTES;
  }
  /** Starts a request at the address `at`, where the margin must fit. */
  static begin(at: usize, argc: u32): void {
    end = writeHead(at, 0x2a, argc);
    pair = load<u32>(STATE_ARGV) - 8;
    store<u32>(STATE_ARGC, argc);
  }
}

/** Adds an argument and its first 32 bytes. Returns false if it does not fit. */
export function addDirectString(length: u32, low: v128, high: v128): bool {
  if (!addArgument(length)) return false;
  continueDirectString(0, low, high);
  return true;
}

/** Stores 32 bytes of the last argument at an offset. */
export function continueDirectString(offset: u32, low: v128, high: v128): void {
  v128.store(argument + offset, low);
  v128.store(argument + offset, high, 16);
  store<u16>(end - 2, 0x0a0d);
}

/** Adds a number as an argument. Returns false if it does not fit, or if it is -0, whose text the host chooses. */
export function addDirectNumber(value: f64): bool {
  if (reinterpret<i64>(value) == i64.MIN_VALUE) return false;
  const isInteger = value == trunc(value) && abs(value) <= MAX_SAFE_INTEGER;
  const length = isInteger ? render(<i64>value, NUMBER) : renderShortDouble(value, NUMBER);
  if (!addArgument(length)) return false;
  Bytes.copy(argument, NUMBER, length);
  store<u16>(end - 2, 0x0a0d);
  return true;
}

function addArgument(length: u32): bool {
  if (!DirectRequest.fits(end, length)) return false;
  argument = writeHead(end, 0x24, length);
  end = argument + length + 2;
  pair += 8;
  store<u32>(pair, <u32>argument);
  store<u32>(pair, length, 4);
  return true;
}
