// Writes startup errors to `logfile`. The entry points (main.ts, embed/) also report them on standard error
// or as a rejected promise, but the operator of a daemon or service often sees only the log.
import { nowMs } from "../../io/clock.ts";
import { absolute, append, exists, isFile, pathAndReasonOf, problemOf } from "../../io/disk.ts";
import type { Config } from "../../config/config.ts";
import { FatalConfigError } from "../../config/lines.ts";
import { configure, type Mode, type Sources } from "../../config/start.ts";
import { Log } from "../../io/serving/log.ts";

/**
 * Appends a startup error to `logfile`, and ignores disk errors. Does nothing if the log is not a regular
 * file: `/dev/stdout` usually shares a terminal with standard error, which would show the message twice.
 */
export function logStartupError(config: Config, error: unknown): void {
  const logfile = config.path("logfile");
  if (logfile === "" || !(error instanceof Error)) return;
  problemOf(() => {
    const path = absolute(logfile, absolute(config.path("dir")));
    if (exists(path) && !isFile(path)) return;
    const log = new Log(path, nowMs);
    log.format = config.value("log-format");
    log.timestampFormat = config.value("log-timestamp-format");
    if (config.isSentinel) log.role = "X";
    append(path, log.formatLine("warning", `Startup failed: ${describe(error)}`));
  });
}

/** Returns a rejection handler that logs a startup error and throws it again. */
export const logAndRethrow =
  (config: Config) =>
  (error: unknown): never => {
    logStartupError(config, error);
    throw error;
  };

/**
 * Like `configure`, but logs the first error before throwing it. The lines after that error are still read,
 * because they may set `logfile`, `dir` or `log-format`.
 */
export function configureOrLogError(
  args: readonly string[],
  sources: Sources,
  mode: Mode,
  program?: string,
): Config {
  const errors: FatalConfigError[] = [];
  const reader = { refuse: (error: FatalConfigError): void => void errors.push(error) };
  let config: Config;
  try {
    config = configure(args, sources, mode, reader, program);
  } catch (error) {
    if (!(error instanceof FatalConfigError)) throw error;
    errors.push(error);
    // The file is unreadable, but the command line may name a log. A malformed command line throws again.
    config = configure(args, { ...sources, read: () => "" }, mode, reader, program);
  }
  return errors.length === 0 ? config : logAndRethrow(config)(errors[0]);
}

/** Omits the text of a rejected configuration line, which may contain a password. */
function describe(error: Error): string {
  if (!(error instanceof FatalConfigError)) return pathAndReasonOf(error);
  return `FATAL CONFIG FILE ERROR${error.line === undefined ? "" : ` in ${error.line.where}`}: ${error.reason}`;
}
