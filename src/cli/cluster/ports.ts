// Checks a supervisor's ports before it starts any node.
import { BUS_OFFSET } from "../../cluster/options.ts";
import type { Config } from "../../config/config.ts";
import { codeOf, reasonOf } from "../../io/reason.ts";
import { PortInUseError, StartError } from "../../io/serving/start-error.ts";
import { listen } from "../../io/sockets.ts";

export interface RequiredPort {
  readonly port: number;
  /** A description for error messages. */
  readonly what: string;
}

/** Returns the client ports and the bus ports of cluster nodes. */
export function withBusPorts(ports: readonly number[]): RequiredPort[] {
  const own = ports.map((port) => ({ port, what: `port ${port}` }));
  const bus = ports.map((port) => ({
    port: port + BUS_OFFSET,
    what: `port ${port + BUS_OFFSET}, the bus port of node ${port},`,
  }));
  return [...own, ...bus];
}

/** Rejects with a StartError if a port is unusable, which is a PortInUseError if it is in use. */
export async function requireFreePorts(host: string, ports: readonly RequiredPort[]): Promise<void> {
  for (const { port, what } of ports) {
    try {
      (await listen(host, port)).stop();
    } catch (error) {
      if (codeOf(error) === "EADDRINUSE") throw new PortInUseError(`${what} is in use`, port);
      throw new StartError(`cannot listen on ${host}, ${what}: ${reasonOf(error)}`);
    }
  }
}

/** `metrics-port` is the first of consecutive ports, one per node. Returns none if it is 0. */
export function metricsPortsOf(config: Config, ports: readonly number[]): RequiredPort[] {
  const first = config.number("metrics-port");
  return (first === 0 ? [] : ports).map((port, i) => ({
    port: first + i,
    what: `port ${first + i}, the metrics port of node ${port},`,
  }));
}

/** Throws a StartError if a port is needed twice, or does not exist. */
export function requireDistinct(ports: readonly RequiredPort[]): void {
  const used = new Map<number, string>();
  for (const { port, what } of ports) {
    if (port > 65_535)
      throw new StartError(`${what} is above 65535: each node needs a port, and that port + ${BUS_OFFSET}`);
    if (used.has(port))
      throw new StartError(`${what} is also needed as ${used.get(port)!.replace(/,$/, "")}`);
    used.set(port, what.replace(/^port \d+, /, "").replace(/^port \d+$/, "the port of a node"));
  }
}
