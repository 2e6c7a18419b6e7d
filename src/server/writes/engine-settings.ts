// Copies size limits and the defaults of filters from the configuration to the engine's state block.
import * as abi from "../../../assembly/abi.ts";
import type { Memory } from "../../engine/memory.ts";
import type { Config } from "../../config/config.ts";

const STATE_OFFSETS = [
  ["bf-expansion-factor", abi.STATE_BLOOM_EXPANSION],
  ["bf-initial-size", abi.STATE_BLOOM_CAPACITY],
  ["cf-bucket-size", abi.STATE_CUCKOO_BUCKET_SIZE],
  ["cf-expansion-factor", abi.STATE_CUCKOO_EXPANSION],
  ["cf-initial-size", abi.STATE_CUCKOO_CAPACITY],
  ["cf-max-expansions", abi.STATE_CUCKOO_MAX_EXPANSIONS],
  ["cf-max-iterations", abi.STATE_CUCKOO_MAX_ITERATIONS],
  ["list-max-listpack-size", abi.STATE_LIST_MAX_LISTPACK_SIZE],
  ["list-compress-depth", abi.STATE_LIST_COMPRESS_DEPTH],
  ["hash-max-listpack-entries", abi.STATE_HASH_MAX_ENTRIES],
  ["hash-max-listpack-value", abi.STATE_HASH_MAX_VALUE],
  ["hll-sparse-max-bytes", abi.STATE_HLL_SPARSE_MAX_BYTES],
  ["set-max-intset-entries", abi.STATE_SET_MAX_INTSET],
  ["set-max-listpack-entries", abi.STATE_SET_MAX_ENTRIES],
  ["set-max-listpack-value", abi.STATE_SET_MAX_VALUE],
  ["stream-idmp-duration", abi.STATE_STREAM_IDMP_DURATION],
  ["stream-idmp-maxsize", abi.STATE_STREAM_IDMP_MAXSIZE],
  ["stream-node-max-bytes", abi.STATE_STREAM_MAX_BYTES],
  ["stream-node-max-entries", abi.STATE_STREAM_MAX_ENTRIES],
  ["zset-max-listpack-entries", abi.STATE_ZSET_MAX_ENTRIES],
  ["zset-max-listpack-value", abi.STATE_ZSET_MAX_VALUE],
] as const;

const INT_MAX = 0x7fffffff;

export function watchEngineSettings(config: Config, memory: Memory): void {
  config.watch("cluster-pinned-databases", (isOn) => memory.setU32(abi.STATE_PINS_DATABASES, isOn ? 1 : 0));
  config.watch("proto-max-bulk-len", (bytes) =>
    memory.setU32(abi.STATE_STRING_MAX, Math.min(bytes, abi.LARGEST_STRING)),
  );
  config.watch("bf-error-rate", (rate) => memory.setF64(abi.STATE_BLOOM_ERROR_RATE, rate));
  const setEvictionBytes = (): void => {
    const evicts = config.value("maxmemory-policy") !== "noeviction";
    memory.setF64(abi.STATE_EVICTION_BYTES, evicts ? config.number("maxmemory") : 0);
  };
  config.watch("maxmemory", setEvictionBytes);
  config.watch("maxmemory-policy", setEvictionBytes);
  for (const [name, offset] of STATE_OFFSETS)
    config.watch(name, (limit) => memory.setU32(offset, Math.min(limit, INT_MAX)));
}
