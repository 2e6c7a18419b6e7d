// The error texts that several JSON commands share. They are RedisJSON's, because clients match them.
import { Refusal, refuse } from "../../../wire/refusal";

export function refuseMissingKey(): i32 {
  return refuse("ERR could not perform this operation on a key that doesn't exist");
}

export function refuseMissingPath(): i32 {
  return refuse("ERR Path does not exist");
}

/** @param mismatch such as "not an array" */
export function refuseMissingPathOr(mismatch: string): i32 {
  return Refusal.begin("ERR Path does not exist or ").text(mismatch).status();
}

export function refuseValueType(expected: string): i32 {
  return Refusal.begin("WRONGTYPE wrong type of path value - expected ").text(expected).status();
}

export function refuseNewKeyBelowRoot(): i32 {
  return refuse("ERR new objects must be created at the root");
}

export function refuseDynamicPath(): i32 {
  return refuse("Err wrong static path");
}

export function refuseInteger(): i32 {
  return refuse("Couldn't parse as integer");
}

export function refuseReplyFormat(): i32 {
  return refuse("ERR wrong reply format");
}

export function refuseFormatInResp2(): i32 {
  return refuse("ERR FORMAT argument is not supported on RESP2");
}
