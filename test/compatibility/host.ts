// Starts a `slotmesh host` that is alone in its cluster.
import type { Scope } from "../support/cleanup.ts";
import { eventually } from "../support/eventually.ts";
import type { Child } from "../support/process.ts";
import { consecutivePorts, spawnSlotmesh, START_MS } from "./subject.ts";

/** The flags of the stored hosts, without the directory and the ports. */
const HOST_FLAGS = "--nodes 2 --memory 2gb --bind 127.0.0.1 --cluster-node-timeout 60000".split(" ");

export interface HostPorts {
  readonly nodes: readonly [number, number];
  readonly proxy: number;
  readonly http: number;
}

export async function hostPorts(): Promise<HostPorts> {
  const [first] = await consecutivePorts(4);
  return { nodes: [first, first + 1], proxy: first + 2, http: first + 3 };
}

/** Resolves when `/ready` returns 200. */
export async function startHost(
  scope: Scope,
  dir: string,
  { nodes, proxy, http }: HostPorts,
  args: readonly string[] = [],
  configFile?: string,
): Promise<Child> {
  const own = ["--dir", dir, "--port", nodes[0], "--proxy-port", proxy, "--http-port", http];
  const file = configFile === undefined ? [] : [configFile];
  const host = spawnSlotmesh(scope, ["host", ...file, ...HOST_FLAGS, ...own, ...args]);
  const isReady = async (): Promise<boolean> => (await fetch(`http://127.0.0.1:${http}/ready`)).ok;
  await eventually(isReady, START_MS).catch(() => {
    throw new Error(`the host is not ready:\n${host.output}`);
  });
  return host;
}
