// Where clients connect. The addresses of `bind`: all of them listened on, those marked with `-` only if this machine has them;
// and unix sockets.
import { exists, removeSocket, setMode } from "../disk.ts";
import { FaultDomain } from "../fault-domain.ts";
import { machineAddresses } from "../process.ts";
import { codeOf, reasonOf } from "../reason.ts";
import { runtimeName } from "../runtime.ts";
import { isServed, listen, listenAt, type Listener } from "../sockets.ts";
import type { ListenOptions } from "../transport/transport.ts";
import { PortInUseError, StartError } from "./start-error.ts";

/**
 * Opens a port on all addresses; whoever connects waits until they are served. Rejects with a StartError.
 * @param hosts words of `bind`: addresses, `*` = every IPv4 one, `::*` = every IPv6 one; a leading `-` = optional
 */
export async function listenOnAll(
  hosts: readonly string[],
  port: number,
  options: ListenOptions = {},
): Promise<Listener[]> {
  // All at once, while the caller's fault domain is the current one.
  const results = await Promise.allSettled(
    removeOverlappingHosts(hosts).map((word) => listenOn(word, port, options)),
  );
  const listeners = results.flatMap((result) => (result.status === "fulfilled" ? (result.value ?? []) : []));
  try {
    for (const result of results) if (result.status === "rejected") throw result.reason;
    if (listeners.length === 0)
      throw new StartError(`Failed listening on port ${port}: none of the 'bind' addresses is available`);
  } catch (error) {
    for (const listener of listeners) listener.stop();
    throw error;
  }
  return listeners;
}

/**
 * Opens a unix socket. What a process that was killed left there is replaced, and one that lives keeps its own. Rejects with a
 * StartError.
 * @param displayPath the path as clients are told of it
 * @param mode permissions of its file; 0 = those the system gives it
 */
export async function listenOnPath(
  path: string,
  displayPath: string,
  mode: number,
  options: ListenOptions = {},
): Promise<Listener> {
  const domain = FaultDomain.current; // the caller's, which has ended when the first wait is over
  const open = (): Promise<Listener> => listenAt(path, displayPath, options);
  try {
    // To ask loads a part of the runtime, which takes longer than all the rest.
    if (exists(path) && (await isServed(path))) throw new Error("the socket is in use by another process");
    removeSocket(path);
    const socket = await (domain === undefined ? open() : domain.within(open));
    if (mode !== 0) setMode(path, mode);
    return socket;
  } catch (error) {
    const reason = codeOf(error) === "EINVAL" ? "the path is too long" : reasonOf(error);
    throw new StartError(`Failed opening Unix socket ${path}: ${reason}`);
  }
}

/**
 * Under Deno the port of all IPv6 addresses is that of the IPv4 ones as well, and cannot be had beside one of those. It
 * stands for both kinds where both are wanted and this machine has IPv6. Throws a StartError where only some IPv4 addresses
 * are.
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

/** @returns undefined when an optional address cannot be had */
async function listenOn(word: string, port: number, options: ListenOptions): Promise<Listener | undefined> {
  const isOptional = word.startsWith("-");
  const host = addressOf(word);
  try {
    return await listen(host, port, options);
  } catch (error) {
    const code = codeOf(error);
    if (isOptional && code !== "EADDRINUSE") return undefined;
    const text = `Failed listening on port ${port} (${host}): ${reasonOf(error)}`;
    throw code === "EADDRINUSE" ? new PortInUseError(text, port) : new StartError(text);
  }
}

function addressOf(word: string): string {
  const address = word.replace(/^-/, "");
  if (address === "*") return "0.0.0.0";
  return address === "::*" ? "::" : address;
}
