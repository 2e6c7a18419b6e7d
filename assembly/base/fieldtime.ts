// The expiry time of a hash field: Unix milliseconds as a u64, from 1 to 2^63 - 1.
import { STATE_NOW_MS } from "../abi";
import { isReplayed } from "./replay";

/** The time of a field without an expiry. It is later than every real time. */
export const NEVER: u64 = u64.MAX_VALUE;
/** In place of a new time: the field keeps its current time. */
export const KEEP_TIME: u64 = 0;
/** The latest time that Redis's commands accept, in the year 4199. Later times come only from Valkey. */
export const REDIS_MAX_TIME: u64 = 0x3fffffffffff;

export function currentMs(): u64 {
  return <u64>load<f64>(STATE_NOW_MS);
}

/** Fields with an earlier time than the result are expired. */
export function liveFromMs(): u64 {
  return isReplayed() ? 0 : currentMs();
}
