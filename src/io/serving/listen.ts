// Opens the listeners for the addresses of `bind` and for Unix sockets.
import { exists, removeSocket, setMode } from "../disk.ts";
import { FaultDomain } from "../fault-domain.ts";
import { machineAddresses } from "../process.ts";
import { codeOf, reasonOf } from "../reason.ts";
import { builtin, runtimeName } from "../runtime.ts";
import { isServed, listen, listenAt, type Listener, type TcpListenOptions } from "../sockets.ts";
import type { ListenOptions } from "../transport/transport.ts";
import { PortInUseError, StartError } from "./start-error.ts";

/**
 * Listens on a port of all hosts. Connections wait until `serve`. Rejects with a StartError.
 * @param hosts the values of `bind`. `*` is every IPv4 address, and `::*` every IPv6 address. An address with
 * a leading `-` is skipped if it is unavailable.
 */
export async function listenOnAll(
  hosts: readonly string[],
  port: number,
  options: TcpListenOptions = {},
): Promise<Listener[]> {
  // Start all attempts now, while the caller's fault domain is current.
  const results = await Promise.allSettled(
    removeOverlappingHosts(hosts).map((word) => listenOn(word, port, options)),
  );
  const listeners = results.flatMap((result) => (result.status === "fulfilled" ? (result.value ?? []) : []));
  const failure = results.find((result) => result.status === "rejected");
  if (failure === undefined && listeners.length > 0) return listeners;
  for (const listener of listeners) listener.stop();
  if (failure !== undefined) throw failure.reason;
  throw new StartError(`Failed listening on port ${port}: none of the 'bind' addresses is available`);
}

/**
 * Listens on a Unix socket. Replaces a stale socket file, but not one in use. Rejects with a StartError.
 * @param displayPath the path that connections report
 * @param mode permissions of the file; 0 keeps the system's default
 * @param group the group that owns the file. Default: the group of the process.
 */
export async function listenOnPath(
  path: string,
  displayPath: string,
  mode: number,
  options: ListenOptions = {},
  group = "",
): Promise<Listener> {
  const domain = FaultDomain.current; // no longer current after the first await
  const open = (): Promise<Listener> => listenAt(path, displayPath, options);
  try {
    // Check `exists` first: `isServed` loads a runtime module, which is slower than everything else here.
    if (exists(path) && (await isServed(path))) throw new Error("the socket is in use by another process");
    removeSocket(path);
    const socket = await (domain === undefined ? open() : domain.within(open));
    try {
      if (group !== "") setGroup(path, group);
      if (mode !== 0) setMode(path, mode);
    } catch (error) {
      socket.stop();
      throw error;
    }
    return socket;
  } catch (error) {
    const reason = codeOf(error) === "EINVAL" ? "the path is too long" : reasonOf(error);
    throw new StartError(`Failed opening Unix socket ${path}: ${reason}`);
  }
}

/** Runs chgrp, because the runtimes cannot look up a group by name. */
function setGroup(path: string, group: string): void {
  const { status, stderr, error } = builtin("node:child_process").spawnSync("chgrp", ["--", group, path], {
    encoding: "utf8",
  });
  if (status !== 0) throw new Error(`cannot apply unixsocketgroup: ${error?.message ?? stderr.trim()}`);
}

/**
 * Under Deno, a listener on `::` also covers IPv4 and conflicts with any IPv4 listener on its port. If both
 * wildcards are configured and the machine has IPv6, only the IPv6 hosts are kept. Throws a StartError if
 * `::` is combined with specific IPv4 addresses.
 */
function removeOverlappingHosts(hosts: readonly string[]): readonly string[] {
  const isIpv4 = (word: string): boolean => !addressOf(word).includes(":");
  const isAllIpv6 = (word: string): boolean => addressOf(word) === "::";
  if (runtimeName !== "Deno" || !hosts.some(isIpv4) || !hosts.some(isAllIpv6)) return hosts;
  if (![...machineAddresses()].some((address) => address.includes(":"))) return hosts;
  if (hosts.some((word) => addressOf(word) === "0.0.0.0")) return hosts.filter((word) => !isIpv4(word));
  throw new StartError(
    "Deno cannot bind '::*' together with specific IPv4 addresses: use 'bind * ::*', or list specific IPv6 addresses",
  );
}

/** Resolves to undefined if an optional address is unavailable. */
async function listenOn(
  word: string,
  port: number,
  options: TcpListenOptions,
): Promise<Listener | undefined> {
  const isOptional = word.startsWith("-");
  const host = addressOf(word);
  try {
    return await listen(host, port, options);
  } catch (error) {
    if (isOptional && codeOf(error) !== "EADDRINUSE") return undefined;
    throw listenError(error, host, port);
  }
}

export function listenError(error: unknown, host: string, port: number): StartError {
  const text = `Failed listening on port ${port} (${host}): ${reasonOf(error)}`;
  // Windows reports EACCES for the ranges that Hyper-V reserves, and for a port that is in exclusive use.
  return ["EADDRINUSE", "EACCES"].includes(codeOf(error))
    ? new PortInUseError(text, port)
    : new StartError(text);
}

/** Returns the address for one value of `bind`. */
export function addressOf(word: string): string {
  const address = word.replace(/^-/, "");
  if (address === "*") return "0.0.0.0";
  return address === "::*" ? "::" : address;
}
