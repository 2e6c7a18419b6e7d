// Parses `IDS numids id [id ...]` for XDELEX, XACKDEL and XNACK.
import {
  REFUSED_IDS_COUNT,
  REFUSED_IDS_TOO_FEW,
  REFUSED_NACK_IDS_COUNT,
  REFUSED_NACK_IDS_TOO_FEW,
} from "../status";
import { parse, parsedInteger } from "../base/integers";
import { Args, isWord } from "../wire/args";

/** The IDs are the arguments from `from` up to `end`. `from` is 0 until a block has been parsed. */
export abstract class IdBlock {
  static from: u32 = 0;
  static end: u32 = 0;
}

export function startsIdBlock(argument: u32): bool {
  return argument + 1 < Args.count() && isWord(argument, "IDS");
}

/** Locates the IDs of the block at `argument`, without parsing them. Returns 0 or a REFUSED_ code. */
export function readIdBlock(argument: u32, isNack: bool): i32 {
  if (
    !parse(Args.ptr(argument + 1), Args.length(argument + 1)) ||
    parsedInteger < 1 ||
    (isNack && parsedInteger > i32.MAX_VALUE)
  )
    return isNack ? REFUSED_NACK_IDS_COUNT : REFUSED_IDS_COUNT;
  IdBlock.from = argument + 2;
  if (parsedInteger > <i64>(Args.count() - IdBlock.from))
    return isNack ? REFUSED_NACK_IDS_TOO_FEW : REFUSED_IDS_TOO_FEW;
  IdBlock.end = IdBlock.from + <u32>parsedInteger;
  return 0;
}
