// A bridge that connects simulated machines, a DNS server and the test process. `testOnMachines` in
// isolation.ts creates it inside private namespaces.
import type { Scope } from "../cleanup.ts";
import { tempDir } from "../temp.ts";
import { DnsServer } from "./dns-server.ts";
import { type Attachment, Machine, type MachineOptions } from "./machine.ts";
import { mustRun, overlayFile } from "./shell.ts";

const SUBNET = "10.77.0";
/** The address of the test process and of the DNS server. */
const BRIDGE_ADDRESS = `${SUBNET}.1`;
const RECENT_LINES = 40;

export class Network implements Attachment {
  readonly bridge = "bridge0";
  readonly nameServer = BRIDGE_ADDRESS;
  readonly machines: Machine[] = [];
  #lastOctet = 10;

  private constructor(
    private readonly scope: Scope,
    readonly dns: DnsServer,
  ) {}

  static async create(scope: Scope): Promise<Network> {
    if (process.ppid !== 1) throw new Error("a network needs private namespaces: use testOnMachines");
    const ip = (args: string): Promise<string> => mustRun(["ip", ...args.split(" ")]);
    await ip("link set lo up");
    // Without a MAC address of its own, a bridge changes it whenever a port is added or removed.
    await ip("link add bridge0 address 02:00:00:00:00:01 type bridge");
    await ip(`address add ${BRIDGE_ADDRESS}/24 dev bridge0`);
    await ip("link set bridge0 up");
    const directory = tempDir(scope);
    await overlayFile([], directory, "/etc/resolv.conf", `nameserver ${BRIDGE_ADDRESS}\n`);
    await overlayFile([], directory, "/etc/hosts", "127.0.0.1 localhost\n");
    await overlayFile([], directory, "/etc/nsswitch.conf", "hosts: files dns\n");
    return new Network(scope, await DnsServer.start(scope, BRIDGE_ADDRESS));
  }

  /** Returns an unused address. The first is 10.77.0.11. */
  nextAddress(): string {
    if (this.#lastOctet === 254) throw new Error("the subnet has no unused address");
    return `${SUBNET}.${++this.#lastOctet}`;
  }

  /** Adds a machine with an unused address. It has no DNS record until the test calls `dns.set`. */
  async addMachine(name: string, options: MachineOptions = {}): Promise<Machine> {
    const machine = await Machine.create(this.scope, this, name, options);
    this.machines.push(machine);
    return machine;
  }

  async killAll(): Promise<void> {
    await Promise.all(this.machines.map((machine) => machine.kill()));
  }

  /** Returns the last lines of each machine's latest process, for the report of a failed test. */
  recentOutput(): string {
    const section = ({ name, address, children }: Machine): string =>
      [`--- ${name} (${address})`, ...(children.at(-1)?.output.split("\n").slice(-RECENT_LINES) ?? [])].join(
        "\n",
      );
    return this.machines.map(section).join("\n");
  }
}
