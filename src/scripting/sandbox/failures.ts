// Why a script ended early.
import { ReplyError } from "../../resp/errors.ts";

export interface ScriptFailure {
  /** One character per byte; starts with the error code. */
  readonly text: string;
  /** Where the error was raised: `@user_script:1`. */
  readonly place: string | undefined;
  /** True if the error statistics already include it, because a command replied with it. */
  readonly isCounted: boolean;
}

/** A failure that belongs to no line of the script. */
export const failureOf = (text: string): ScriptFailure => ({ text, place: undefined, isCounted: false });

export const OUT_OF_SCRIPT_MEMORY = "ERR not enough memory for the script";

/** The error reply for an exception that unwound the interpreter. */
export function describeException(error: unknown): string {
  if (error instanceof ReplyError) return error.message;
  if (error instanceof RangeError && error.message.includes("call stack"))
    return "ERR stack overflow in the Lua interpreter";
  return `ERR the Lua interpreter failed: ${error instanceof Error ? error.message : String(error)}`;
}
