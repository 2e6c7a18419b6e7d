// The interface through which a running script calls the server. A command's arguments are passed in the argv
// table of the engine (the keyspace's WebAssembly module), and its reply is written to the reply arena (the
// engine's reply buffer). Error messages start with the error code and use one character per byte.
import type { Verdict } from "./sandbox/long-runs.ts";

export type PermissionVerdict = "allowed" | "denied" | "unknownCommand" | "wrongArity";

export interface ScriptHost {
  /**
   * Executes the command in the engine's argv table on behalf of the script.
   * @returns an error message if the command was rejected. Otherwise undefined, and the reply is in the reply
   * arena at `replyAt`.
   */
  call(): string | undefined;
  /** True if the engine has already run the current command. The argv table then has its arguments for `call`. */
  readonly isCallUnfinished: boolean;
  /**
   * Called periodically to decide whether the running script continues, is suspended or is aborted.
   * @param canSuspend true if the script can be suspended at this point
   */
  checkProgress(canSuspend: boolean): Verdict;
  /** Offset of the last command's reply from the start of the reply arena. */
  readonly replyAt: number;
  /** True if the last command can be slow even for little data, as the evaluation of a JSON path can. */
  readonly wasCostly: boolean;
  /** Removes the last command's reply from the reply arena. */
  discardReply(): void;
  /** True while a script is running. Otherwise `redis.call` and similar functions are rejected. */
  readonly isRunning: boolean;
  /** The RESP version of the replies that the script receives (`redis.setresp`). */
  protocol: 2 | 3;
  /** Checks the command in the argv table against the user of the script, without running it. */
  checkPermission(): PermissionVerdict;
  /** Sets where subsequent writes are propagated (`redis.set_repl`), as a mask of REPLICATE_* bits. */
  replicateTo(targets: number): void;
  /**
   * Writes to the server log.
   * @param level 0 (debug) to 3 (warning)
   * @param text one character per byte
   */
  log(level: number, text: string): void;
  /** Returns the CPU time of the process, for `os.clock`. */
  cpuSeconds(): number;
  /** Returns the SHA-1 digest as 40 hexadecimal digits. */
  sha1(bytes: Uint8Array): string;
}

/** The values of `redis.REPL_AOF`, `redis.REPL_REPLICA` and `redis.REPL_ALL`. */
export const REPLICATE_AOF = 1;
export const REPLICATE_REPLICAS = 2;
export const REPLICATE_ALL = REPLICATE_AOF | REPLICATE_REPLICAS;
