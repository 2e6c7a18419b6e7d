// Logs the crash report, or only the error if `crash-log-enabled` is off.
import type { Config } from "../../config/config.ts";
import type { Log } from "../../io/serving/log.ts";
import { type CrashedNode, crashReport, errorLine } from "../introspection/crash-report.ts";

export function logCrash(parts: CrashedNode & { config: Config; log: Log }, cause: unknown): void {
  const lines = parts.config.flag("crash-log-enabled") ? crashReport(parts, cause) : [errorLine(cause)];
  for (const line of lines) parts.log.warn(line);
}
