// The type that describes a failed script, and the error messages for interpreter failures.
import { ReplyError } from "../../resp/errors.ts";

export interface ScriptFailure {
  /** The error message, starting with the error code. One character per byte. */
  readonly text: string;
  /** Source location of the error, such as `@user_script:1`. */
  readonly location: string | undefined;
  /** True if the error statistics already include this error, because a command replied with it. */
  readonly isCounted: boolean;
}

/** Creates a failure without a source location. */
export const failureOf = (text: string): ScriptFailure => ({ text, location: undefined, isCounted: false });

export const OUT_OF_SCRIPT_MEMORY = "ERR not enough memory for the script";

/** Returns the error reply for an exception that unwound the interpreter. */
export function describeException(error: unknown): string {
  if (error instanceof ReplyError) return error.message;
  if (error instanceof RangeError && error.message.includes("call stack"))
    return "ERR stack overflow in the Lua interpreter";
  const reason = error instanceof Error ? error.message : String(error);
  const advice = reason.includes("Cannot allocate Wasm memory") ? ". Check the limit of 'ulimit -v'" : "";
  return `ERR the Lua interpreter failed: ${reason}${advice}`;
}
