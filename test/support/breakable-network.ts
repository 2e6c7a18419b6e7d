// Nodes cut off from the other nodes while clients still reach them: their packets are dropped, as by a broken switch. Linux,
// root and nft.
import type { Scope } from "./cleanup.ts";
import { run } from "./process.ts";

const BUS = 10_000;

/** The table that marks connections, and has a chain for what is cut. */
function tableFor(name: string, ports: readonly number[]): string {
  const marks = ports.map((port) => `${port} : ${port}`).join(", ");
  return `table inet ${name} {
    chain opened { type filter hook output priority 0; ct state new ct mark set meta skgid map { ${marks} }; }
    chain cut { type filter hook input priority 0; }
  }`;
}

/** The kernel is asked: root in a container may not filter packets, as a rule. */
function wouldTakeTable(): boolean {
  const stdin = Buffer.from(tableFor("slotmesh-test", [1]));
  return Bun.spawnSync(["nft", "--check", "-f", "-"], { stdin }).success;
}

export const canBreakNetwork =
  process.getuid?.() === 0 && Bun.which("nft") !== null && Bun.which("setpriv") !== null && wouldTakeTable();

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
   * Before nodes start on these ports, each with `groupByPort`: a connection is marked with who opened it, by the group it
   * runs as.
   */
  static async begin(scope: Scope, ports: readonly number[]): Promise<BreakableNetwork> {
    const network = new BreakableNetwork(ports);
    await nft(tableFor(network.#table, ports));
    scope.defer(() => nft(`delete table inet ${network.#table}`));
    return network;
  }

  /** Until `mend`, the node of this port and the others hear nothing of each other. */
  async cutOff(port: number): Promise<void> {
    const others = this.ports.filter((other) => other !== port).join(", ");
    await nft(`table inet ${this.#table} {
      chain cut {
        ct mark ${port} drop
        ct mark { ${others} } meta l4proto tcp ct original proto-dst { ${port}, ${port + BUS} } drop
      }
    }`);
  }

  async mend(): Promise<void> {
    await nft(`flush chain inet ${this.#table} cut`);
  }
}
