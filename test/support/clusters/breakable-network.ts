// Network partitions for tests with real processes. Firewall rules drop the packets between one node and the
// other nodes, while clients can still reach every node. Requires Linux, root and nftables.
import type { Scope } from "../cleanup.ts";
import { run } from "../process.ts";

const BUS = 10_000;

/**
 * Returns the definition of the nftables table. The `opened` chain marks each new connection with the port of
 * the node that opened it. The `cut` chain holds the drop rules.
 */
function tableFor(name: string, ports: readonly number[]): string {
  const marks = ports.map((port) => `${port} : ${port}`).join(", ");
  return `table inet ${name} {
    chain opened { type filter hook output priority 0; ct state new ct mark set meta skgid map { ${marks} }; }
    chain cut { type filter hook input priority 0; }
  }`;
}

/** Checks that the kernel accepts the table. In a container, even root usually cannot filter packets. */
function canCreateTable(): boolean {
  const stdin = Buffer.from(tableFor("slotmesh-test", [1]));
  return Bun.spawnSync(["nft", "--check", "-f", "-"], { stdin }).success;
}

export const canBreakNetwork =
  process.getuid?.() === 0 && Bun.which("nft") !== null && Bun.which("setpriv") !== null && canCreateTable();

async function nft(script: string): Promise<void> {
  const { code, output } = await run(["nft", "-f", "-"], { stdin: script });
  if (code !== 0) throw new Error(`nft: ${output}`);
}

export class BreakableNetwork {
  readonly #table: string;

  private constructor(private readonly ports: readonly number[]) {
    this.#table = `slotmesh-test-${ports[0]}`;
  }

  /**
   * Creates the nftables table. Call this before starting the nodes. Start the nodes with the `groupByPort`
   * option, which sets a process's group ID to its port: the rules use the group ID to identify the node that
   * opened a connection.
   */
  static async begin(scope: Scope, ports: readonly number[]): Promise<BreakableNetwork> {
    const network = new BreakableNetwork(ports);
    await nft(tableFor(network.#table, ports));
    scope.defer(() => nft(`delete table inet ${network.#table}`));
    return network;
  }

  /** Drops all traffic between the node on `port` and the other nodes, until `heal` is called. */
  async cutOff(port: number): Promise<void> {
    const others = this.ports.filter((other) => other !== port).join(", ");
    await nft(`table inet ${this.#table} {
      chain cut {
        ct mark ${port} drop
        ct mark { ${others} } meta l4proto tcp ct original proto-dst { ${port}, ${port + BUS} } drop
      }
    }`);
  }

  /** Drops all traffic between two nodes, until `heal` is called. */
  async cutLink(a: number, b: number): Promise<void> {
    const rule = (from: number, to: number): string =>
      `add rule inet ${this.#table} cut ct mark ${from} meta l4proto tcp ct original proto-dst { ${to}, ${to + BUS} } drop`;
    await nft(`${rule(a, b)}\n${rule(b, a)}`);
  }

  /** Drops the traffic between a replica and its master's client port, until `heal` is called. The bus still works. */
  async stallReplication(replicaPort: number, masterPort: number): Promise<void> {
    const link = `ct mark ${replicaPort} meta l4proto tcp ct original proto-dst ${masterPort}`;
    await nft(`add rule inet ${this.#table} cut ${link} drop`);
  }

  async heal(): Promise<void> {
    await nft(`flush chain inet ${this.#table} cut`);
  }
}
