// The current request, shared by all clients of a pool. The argv table has the engine's layout, so `Args` and
// the command table can read it.
import { STATE_ARGC, STATE_ARGV } from "../../../assembly/abi.ts";
import { Args, type ArgsMemory } from "../../engine/args.ts";
import { Decoder, type RequestMemory } from "../../resp/decoder.ts";

const ARGC = STATE_ARGC >>> 2;
const ARGV = STATE_ARGV >>> 2;
/** Number of 32-bit words before the argv table. */
const HEADER_WORDS = 64;
const FIRST_CAPACITY = 16;

export class RequestTable implements RequestMemory, ArgsMemory {
  bytes: Uint8Array = new Uint8Array(0);
  u32 = new Uint32Array(HEADER_WORDS + FIRST_CAPACITY * 2);
  readonly argv = HEADER_WORDS;

  constructor() {
    this.u32[ARGV] = HEADER_WORDS * 4;
  }

  get count(): number {
    return this.u32[ARGC]!;
  }

  set count(count: number) {
    this.u32[ARGC] = count;
  }

  reserveArgv(count: number): boolean {
    const needed = HEADER_WORDS + count * 2;
    if (needed <= this.u32.length) return true;
    const larger = new Uint32Array(Math.max(needed, this.u32.length * 2));
    larger.set(this.u32);
    this.u32 = larger;
    return true;
  }
}

/** Returns the arguments of one complete request that the proxy has already accepted. */
export function decodeRequest(request: Uint8Array): Args {
  const table = new RequestTable();
  const decoder = new Decoder();
  table.bytes = request;
  decoder.trusted = true;
  decoder.resume(0);
  decoder.next(table, request.length);
  table.count = decoder.argc;
  return new Args(table);
}

/** Returns copies of a request's arguments. */
export const wordsOf = (args: Args): Uint8Array[] =>
  Array.from({ length: args.count }, (_, i) => args.bytes(i));
