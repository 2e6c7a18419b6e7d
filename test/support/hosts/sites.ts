// The places where a test runs `slotmesh host`: loopback addresses, or simulated machines with host names.
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import type { Network } from "../machines/network.ts";
import { type Child, spawn, type SpawnOptions } from "../process.ts";

export interface Site {
  /** The site's entry in `--peers`. */
  readonly name: string;
  readonly address: string;
  /** The address on which the processes listen, if `address` is only forwarded to it. */
  readonly bindAddress?: string;
  spawn(command: readonly string[], options?: SpawnOptions): Child;
  /** Kills the supervisor and its children at once. */
  kill(): Promise<void>;
  /** Gives the stopped site an address that no site has had. */
  move(): Promise<void>;
}

export type SiteFactory = () => Promise<Site>;

/** Returns the IDs of the processes that a supervisor has started and that have not exited, by name. */
export function childrenOf({ output }: Child): Map<string, number> {
  const pids = new Map<string, number>();
  for (const [, name, pid] of output.matchAll(
    /(?:Started|Restarting) (node \d+|the proxy) (?:as process (\d+))?/g,
  ))
    if (pid === undefined) pids.delete(name!);
    else pids.set(name!, Number(pid));
  return pids;
}

/** Sites at 127.0.0.11 and up, listed by address. */
export function loopbackSites(scope: Scope): SiteFactory {
  let lastOctet = 10;
  return async () => {
    let address = `127.0.0.${++lastOctet}`;
    let child: Child;
    return {
      get name() {
        return address;
      },
      get address() {
        return address;
      },
      spawn: (command, options) => (child = spawn(scope, command, options)),
      async kill() {
        const pids = [child.pid, ...childrenOf(child).values()];
        for (const signal of ["SIGSTOP", "SIGKILL"]) for (const pid of pids) process.kill(pid, signal);
        await eventually(() => !child.isRunning, "the supervisor has exited");
      },
      move: async () => void (address = `127.0.0.${++lastOctet}`),
    };
  };
}

/** Sites in network namespaces, listed by name. A kill is a power failure: the peers get no TCP resets. */
export function machineSites(network: Network): SiteFactory {
  return async () => {
    const name = `host${network.machines.length + 1}.test`;
    const machine = await network.addMachine(name);
    await network.dns.set(name, machine.address);
    return {
      name,
      get address() {
        return machine.address;
      },
      spawn(command, options) {
        void machine.restoreLink();
        return machine.spawn(command, options);
      },
      async kill() {
        await machine.cutLink();
        await machine.kill();
      },
      move: async () => await network.dns.set(name, await machine.changeAddress()),
    };
  };
}
