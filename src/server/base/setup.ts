// Opens the node's directory and log. Both functions throw a StartError on failure.
import type { Config } from "../../config/config.ts";
import { nowMs } from "../../io/clock.ts";
import { absolute, checkDirectoryAccess } from "../../io/disk.ts";
import { Log } from "../../io/serving/log.ts";
import { StartError } from "../../io/serving/start-error.ts";

/** Returns `dir` as an absolute path, and records it so for CONFIG GET and CONFIG REWRITE. */
export function openDirectory(config: Config): string {
  const directory = absolute(config.path("dir"));
  const error = checkDirectoryAccess(directory, config.needsWritableDir);
  if (error !== undefined) throw new StartError(`cannot use dir ${directory}: ${error}`);
  config.recordPath("dir", directory);
  return directory;
}

export function openLog(config: Config, directory: string): Log {
  const logfile = config.path("logfile");
  const log = new Log(logfile === "" ? undefined : absolute(logfile, directory), nowMs);
  if (config.isSentinel) log.role = "X";
  const error = log.checkWritable();
  if (error !== undefined) throw new StartError(`cannot open the log file ${logfile}: ${error}`);
  config.watch("loglevel", (level) => (log.level = level));
  config.watch("log-format", (format) => (log.format = format));
  config.watch("log-timestamp-format", (format) => (log.timestampFormat = format));
  return log;
}
