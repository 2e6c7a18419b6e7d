// The parameters of a new filter. They start as the `bf-` directives, and a command's options override them.
import { STATE_BLOOM_CAPACITY, STATE_BLOOM_ERROR_RATE, STATE_BLOOM_EXPANSION } from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { parseDouble, parsedDouble } from "../../../base/double";
import { parse, parsedInteger } from "../../../base/integers";
import { Args } from "../../../wire/args";
import { refuse } from "../../../wire/refusal";
import { recordCreation } from "../../request";
import { Chain, EXACT_SIZE, NON_SCALING, WIDE_HASHES } from "../chain";
import { TIGHTENING, allocateBitmaps } from "../growth";
import { encodeHeader, headerBytes } from "../header";
import { MAX_ERROR_RATE, MAX_EXPANSION, MAX_INITIAL_CAPACITY } from "../limits";
import { SubFilter } from "../subfilter";

// Results of parsing an argument.
export const VALID: i32 = 0;
export const MALFORMED: i32 = 1;
export const OUT_OF_RANGE: i32 = 2;

const CURRENT: usize = memory.data(offsetof<Parameters>(), 8);

@unmanaged
export class Parameters {
  errorRate: f64;
  capacity: u32;
  expansion: u32;
  isScaling: bool;

  /** Returns the configured defaults, and discards the previous parameters. */
  static begin(): Parameters {
    const parameters = changetype<Parameters>(CURRENT);
    parameters.errorRate = load<f64>(STATE_BLOOM_ERROR_RATE);
    parameters.capacity = load<u32>(STATE_BLOOM_CAPACITY);
    parameters.expansion = load<u32>(STATE_BLOOM_EXPANSION);
    parameters.isScaling = parameters.expansion != 0;
    return parameters;
  }

  parseErrorRate(index: u32): i32 {
    if (!parseDouble(Args.ptr(index), Args.length(index))) return MALFORMED;
    this.errorRate = parsedDouble;
    return parsedDouble > 0 && parsedDouble < 1 ? VALID : OUT_OF_RANGE;
  }

  parseCapacity(index: u32): i32 {
    if (!parse(Args.ptr(index), Args.length(index))) return MALFORMED;
    this.capacity = <u32>parsedInteger;
    return <u64>parsedInteger - 1 < MAX_INITIAL_CAPACITY ? VALID : OUT_OF_RANGE;
  }

  parseExpansion(index: u32): i32 {
    if (!parse(Args.ptr(index), Args.length(index))) return MALFORMED;
    this.expansion = <u32>parsedInteger;
    return <u64>parsedInteger <= MAX_EXPANSION ? VALID : OUT_OF_RANGE;
  }

  /**
   * Gives a zeroed chain its first sub-filter, and records the creation for propagation. Returns a status; after a
   * failure, the caller releases the chain.
   */
  build(chain: Chain): i32 {
    const isScaling = this.isScaling && this.expansion != 0;
    const errorRate = min(this.errorRate, MAX_ERROR_RATE) * (isScaling ? TIGHTENING : 1);
    if (errorRate == 0) return refuse("ERR could not create filter");
    const filter = SubFilter.create();
    if (filter == null) return REFUSED_OUT_OF_MEMORY;
    filter.plan(this.capacity, errorRate, false);
    chain.options = EXACT_SIZE | WIDE_HASHES | (isScaling ? 0 : NON_SCALING);
    chain.expansion = this.expansion;
    chain.push(filter);
    const isRecorded = recordCreation("BF.LOADCHUNK", encodeHeader(chain), headerBytes(chain));
    return isRecorded ? allocateBitmaps(filter, 0) : REFUSED_OUT_OF_MEMORY;
  }
}
