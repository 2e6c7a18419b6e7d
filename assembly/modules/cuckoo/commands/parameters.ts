// The parameters of a new filter. They start as the `cf-` directives, and a command's options override them.
import {
  STATE_CUCKOO_BUCKET_SIZE,
  STATE_CUCKOO_CAPACITY,
  STATE_CUCKOO_EXPANSION,
  STATE_CUCKOO_MAX_ITERATIONS,
} from "../../../abi";
import { REFUSED_OUT_OF_MEMORY } from "../../../status";
import { isReplayed } from "../../../base/replay";
import { recordCreation } from "../../request";
import { Filter } from "../filter";
import { HEADER_BYTES, encodeHeader } from "../header";
import { MAX_CAPACITY } from "../limits";

const CURRENT: usize = memory.data(offsetof<Parameters>(), 8);

@unmanaged
export class Parameters {
  capacity: i64;
  bucketSize: u32;
  maxIterations: u32;
  expansion: u32;

  /** Returns the configured defaults, and discards the previous parameters. */
  static begin(): Parameters {
    const parameters = changetype<Parameters>(CURRENT);
    parameters.capacity = load<u32>(STATE_CUCKOO_CAPACITY);
    parameters.bucketSize = load<u32>(STATE_CUCKOO_BUCKET_SIZE);
    parameters.maxIterations = load<u32>(STATE_CUCKOO_MAX_ITERATIONS);
    parameters.expansion = load<u32>(STATE_CUCKOO_EXPANSION);
    return parameters;
  }

  /** The master has checked a replayed capacity against its own `cf-bucket-size`. */
  hasValidCapacity(): bool {
    return (
      this.capacity >= <i64>(isReplayed() ? 2 : 2 * this.bucketSize) && this.capacity <= <i64>MAX_CAPACITY
    );
  }

  /**
   * Gives a zeroed filter its first sub-filter, and records the creation for propagation. Returns a status; after a
   * failure, the caller releases the filter.
   */
  build(filter: Filter): i32 {
    filter.buckets = powerOfTwoFrom(<u32>this.capacity / this.bucketSize);
    filter.bucketSize = this.bucketSize;
    filter.maxIterations = this.maxIterations;
    filter.expansion = this.expansion == 0 ? 0 : powerOfTwoFrom(this.expansion);
    const status = filter.growTo(1);
    if (status != 0) return status;
    return recordCreation("CF.LOADCHUNK", encodeHeader(filter), HEADER_BYTES) ? 0 : REFUSED_OUT_OF_MEMORY;
  }
}

/** Returns the smallest power of two that is not below `value`. */
function powerOfTwoFrom(value: u32): u32 {
  return value <= 1 ? 1 : 1 << (32 - clz(value - 1));
}
