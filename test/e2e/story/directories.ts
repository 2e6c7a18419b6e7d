// The set-up of stations 5 to 7: a directory per node, each with a redis.conf and a program named `redis-server`.
import { expect } from "bun:test";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../../support/cleanup.ts";
import { Client } from "../../support/client.ts";
import { freePortRun } from "../../support/ports.ts";
import { run } from "../../support/process.ts";
import { IS_LONG_RUN } from "../../support/repetitions.ts";
import { daemonEnvironment } from "../../support/system/daemons.ts";
import { tempDir } from "../../support/temp.ts";

/** The story calls the nodes 8001 to 8008. They listen on consecutive free ports. */
const FIRST_NAME = 8001;
const LAST_NAME = 8008;
export const SIX = [8001, 8002, 8003, 8004, 8005, 8006];
/** The script starts the daemons one after another, which takes minutes on an overloaded machine. */
export const START_TIMEOUT_MS = 600_000;

export class NodeDirectories {
  private constructor(
    private readonly scope: Scope,
    private readonly home: string,
    private readonly firstPort: number,
    private readonly env: Readonly<Record<string, string>>,
  ) {}

  /** Creates six directories with links to `program`, and starts their daemons with `sh cluster.sh start`. */
  static async start(scope: Scope, program: string): Promise<NodeDirectories> {
    const nodes = new NodeDirectories(scope, tempDir(scope), await freePortRun(8), daemonEnvironment(scope));
    for (const name of SIX) {
      mkdirSync(nodes.#pathOf(name));
      symlinkSync(program, nodes.#pathOf(name, "redis-server"));
    }
    await nodes.#start(SIX);
    return nodes;
  }

  port(name: number): number {
    return this.firstPort + name - FIRST_NAME;
  }

  ports(names: readonly number[]): number[] {
    return names.map((name) => this.port(name));
  }

  address(name: number): string {
    return `127.0.0.1:${this.port(name)}`;
  }

  /** Starts a new node from a copy of the directory of 8001, without its data and its cluster state. */
  async startCopy(name: number): Promise<void> {
    mkdirSync(this.#pathOf(name));
    for (const file of ["redis-server", "redis.conf"])
      cpSync(this.#pathOf(FIRST_NAME, file), this.#pathOf(name, file), { verbatimSymlinks: true });
    await this.#start([name]);
  }

  async #start(names: readonly number[]): Promise<void> {
    for (const name of names) {
      const lines = [`port ${this.port(name)}`, "cluster-enabled yes", "daemonize yes", "pidfile redis.pid"];
      // The warm-up costs each node seconds of CPU time.
      if (!IS_LONG_RUN && name !== LAST_NAME) lines.push("warm-up no");
      writeFileSync(this.#pathOf(name, "redis.conf"), `${lines.join("\n")}\n`);
      // The guard of `daemonEnvironment` works only on Linux.
      if (process.platform !== "linux") this.scope.defer(() => shutDown(this.port(name)));
    }
    const script = names.map((name) => `cd ${name}; ./redis-server redis.conf; cd ..\n`);
    writeFileSync(join(this.home, "cluster.sh"), script.join(""));
    const started = await run(
      ["sh", "cluster.sh", "start"],
      { cwd: this.home, env: this.env },
      START_TIMEOUT_MS,
    );
    expect(started).toMatchObject({ code: 0, output: "" });
  }

  #pathOf(name: number, file = ""): string {
    return join(this.home, String(name), file);
  }
}

async function shutDown(port: number): Promise<void> {
  const client = await Client.open(port).catch(() => undefined);
  client?.write("SHUTDOWN NOSAVE NOW\r\n");
  await client?.untilClosed();
}

/** True if `ps` is installed and shows the titles that the daemons set. */
export const canListDaemons = process.platform === "linux" && Bun.which("ps") !== null;

export async function expectDaemons(ports: readonly number[]): Promise<void> {
  // Process 1 adopts an orphan, unless a service manager of the user does.
  const orphan = (await run(["sh", "-c", "sleep 600 > /dev/null 2>&1 & echo $!"])).stdout.trim();
  const { stdout } = await run(["ps", "-efww"]).finally(() => process.kill(Number(orphan)));
  const [, parent] = new RegExp(`^\\S+ +${orphan} +(\\d+) `, "m").exec(stdout)!;
  for (const port of ports)
    expect(stdout).toMatch(
      new RegExp(`^\\S+ +\\d+ +${parent} .* \\./redis-server \\*:${port} \\[cluster\\] *$`, "m"),
    );
}
