// A simulated machine: a network namespace with one interface, a host name and its own resolver files.
import { readdirSync, readlinkSync } from "node:fs";
import type { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { type Child, type ExitResult, run, spawn, type SpawnOptions } from "../process.ts";
import { tempDir } from "../temp.ts";
import { mustRun, overlayFile } from "./shell.ts";

export interface MachineOptions {
  /** The search list of the machine's resolv.conf. */
  readonly search?: readonly string[];
}

/** What a machine needs from its network. */
export interface Attachment {
  readonly bridge: string;
  readonly nameServer: string;
  /** Returns an address that no machine has had. */
  nextAddress(): string;
}

/** Returns the ID of a process's network namespace, or undefined if the process has exited. */
function namespaceOf(pid: number): string | undefined {
  try {
    return readlinkSync(`/proc/${pid}/ns/net`);
  } catch {
    return undefined;
  }
}

export class Machine {
  /** The processes that `spawn` has started, oldest first. */
  readonly children: Child[] = [];
  /** Command prefix that runs a command on this machine. The command keeps the prefix's process ID. */
  readonly enter: readonly string[];
  #address = "";

  /** @param anchorPid an idle process that keeps the namespaces alive */
  private constructor(
    readonly name: string,
    private readonly anchorPid: number,
    private readonly scope: Scope,
    private readonly network: Attachment,
  ) {
    this.enter = ["nsenter", `--target=${anchorPid}`, "--net", "--mount", "--uts", "--wd=.", "--"];
  }

  static async create(
    scope: Scope,
    network: Attachment,
    name: string,
    { search = [] }: MachineOptions,
  ): Promise<Machine> {
    const idle = ["sh", "-c", 'hostname "$0" && echo started && exec sleep infinity', name];
    const anchor = spawn(scope, ["unshare", "--net", "--mount", "--uts", ...idle]);
    await anchor.waitForOutput("started");
    const machine = new Machine(name, anchor.pid, scope, network);
    const searchLine = search.length === 0 ? "" : `search ${search.join(" ")}\n`;
    const resolver = `nameserver ${network.nameServer}\n${searchLine}`;
    await overlayFile(machine.enter, tempDir(scope), "/etc/resolv.conf", resolver);
    await mustRun(`ip link add ${machine.#link} type veth peer name eth0 netns ${anchor.pid}`.split(" "));
    await machine.restoreLink();
    await machine.#ip("link set lo up");
    await machine.#ip("link set eth0 up");
    await machine.changeAddress();
    return machine;
  }

  get address(): string {
    return this.#address;
  }

  /** The bridge's end of the machine's interface. */
  get #link(): string {
    return `veth${this.anchorPid}`;
  }

  spawn(command: readonly string[], options: SpawnOptions = {}): Child {
    const child = spawn(this.scope, [...this.enter, ...command], options);
    this.children.push(child);
    return child;
  }

  run(command: readonly string[], options: SpawnOptions = {}): Promise<ExitResult & { stdout: string }> {
    return run([...this.enter, ...command], options);
  }

  /** Replaces the machine's address, by default with an unused one. DNS records do not change. */
  async changeAddress(address = this.network.nextAddress()): Promise<string> {
    await this.#ip("address flush dev eth0");
    await this.#ip(`address add ${address}/24 dev eth0`);
    // The address may have belonged to another machine: announce it, so that the others update their ARP caches.
    await mustRun([...this.enter, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/conf/eth0/arp_notify"]);
    await this.#ip("link set eth0 down");
    await this.#ip("link set eth0 up");
    this.#address = address;
    return address;
  }

  /** Drops all packets to and from the machine. Its interface stays up, and its connections stay open. */
  async cutLink(): Promise<void> {
    await mustRun(["ip", "link", "set", this.#link, "nomaster"]);
  }

  async restoreLink(): Promise<void> {
    await mustRun(["ip", "link", "set", this.#link, "master", this.network.bridge, "up"]);
  }

  /** Kills every process on the machine. Call `cutLink` first to lose the TCP resets, as in a power failure. */
  async kill(): Promise<void> {
    const namespace = namespaceOf(this.anchorPid);
    if (namespace === undefined) throw new Error(`the machine ${this.name} no longer exists`);
    await eventually(() => {
      const pids = readdirSync("/proc")
        .map(Number)
        .filter((pid) => pid !== this.anchorPid && namespaceOf(pid) === namespace);
      // Stop all processes first, so that none reacts to the exit of another.
      for (const signal of ["SIGSTOP", "SIGKILL"]) for (const pid of pids) process.kill(pid, signal);
      return pids.length === 0;
    }, `no process runs on ${this.name}`);
    await Promise.all(this.children.map((child) => child.exited));
  }

  async #ip(args: string): Promise<void> {
    await mustRun([...this.enter, "ip", ...args.split(" ")]);
  }
}
