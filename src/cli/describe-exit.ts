// Describes how a child process terminated, for messages such as "node 8001 was killed by SIGKILL".
import type { ExitStatus } from "../io/children.ts";

export function describeExit(ending: ExitStatus): string {
  if ("signal" in ending) return `was killed by ${ending.signal}`;
  return "code" in ending ? `exited with code ${ending.code}` : `could not be started: ${ending.reason}`;
}
