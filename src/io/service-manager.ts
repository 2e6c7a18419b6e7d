// Readiness notification for service managers. systemd reads messages from a socket (see sd_notify(3));
// upstart waits until the process stops itself with SIGSTOP.
import { libc } from "./native.ts";
import { sendUnixDatagram } from "./unix-datagram.ts";

export type ServiceManager = "systemd" | "upstart";

/**
 * Returns the service manager to notify. Returns undefined if the environment variables indicate no service
 * manager that matches `expected`.
 */
export function serviceManager(expected: "no" | "auto" | ServiceManager): ServiceManager | undefined {
  const { UPSTART_JOB, NOTIFY_SOCKET } = process.env;
  if (UPSTART_JOB !== undefined && ["auto", "upstart"].includes(expected)) return "upstart";
  if (NOTIFY_SOCKET !== undefined && ["auto", "systemd"].includes(expected)) return "systemd";
  return undefined;
}

/** True if libc can be called through FFI. The runtimes' own APIs cannot send to a Unix datagram socket. */
export const canNotifySystemd = libc !== undefined;

/**
 * Sends lines such as `READY=1` to systemd. systemd requires them to come from this process, not from a
 * child.
 * @returns an error message, or undefined on success
 */
export function notifySystemd(lines: string): string | undefined {
  const name = process.env["NOTIFY_SOCKET"] ?? "";
  if (libc === undefined) return "this runtime cannot send to NOTIFY_SOCKET";
  return sendUnixDatagram(libc, name, lines) && `cannot send to NOTIFY_SOCKET ${name}`;
}

/** Signals readiness to upstart by stopping this process. upstart then resumes it. */
export function notifyUpstart(): void {
  process.kill(process.pid, "SIGSTOP");
}
