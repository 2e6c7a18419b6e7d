// How a key lookup affects the access clock and the keyspace statistics. See the LOOKUP_ constants.
import type { LOOKUP_COUNTED, LOOKUP_NO_TOUCH, LOOKUP_PEEK, LOOKUP_READ } from "../../../assembly/abi.ts";

export type LookupMode =
  typeof LOOKUP_PEEK | typeof LOOKUP_NO_TOUCH | typeof LOOKUP_COUNTED | typeof LOOKUP_READ;
