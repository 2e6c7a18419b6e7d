// Readiness notification for service managers. systemd reads messages from a socket (see sd_notify(3));
// upstart waits until the process stops itself with SIGSTOP.
import { essentialLibc, missingLibcReason } from "./native.ts";

const UNIX_SOCKETS = 1;
const DATAGRAMS = 2;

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

/**
 * Sends lines such as `READY=1` to systemd. systemd requires them to come from this process, not from a
 * child, and the runtimes have no API for a Unix datagram socket.
 * @returns an error message, or undefined on success
 */
export function notifySystemd(lines: string): string | undefined {
  const name = process.env["NOTIFY_SOCKET"] ?? "";
  const libc = essentialLibc();
  if (libc === undefined) return missingLibcReason();
  const socket = libc.socket(UNIX_SOCKETS, DATAGRAMS, 0);
  const [address, message] = [unixAddress(name), new TextEncoder().encode(lines)];
  const sent = libc.sendto(socket, message, message.length, 0, address, address.length);
  libc.close(socket);
  return sent < 0 ? `cannot send to NOTIFY_SOCKET ${name}` : undefined;
}

/** Builds a `sockaddr_un`: the address family in native byte order, then the name. A leading @ denotes the abstract namespace. */
function unixAddress(name: string): Uint8Array {
  const bytes = new TextEncoder().encode(name.replace(/^@/, "\0"));
  return new Uint8Array([...new Uint8Array(Uint16Array.of(UNIX_SOCKETS).buffer), ...bytes]);
}

/** Signals readiness to upstart by stopping this process. upstart then resumes it. */
export function notifyUpstart(): void {
  process.kill(process.pid, "SIGSTOP");
}
