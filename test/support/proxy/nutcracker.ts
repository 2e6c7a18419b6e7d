// Starts Twemproxy (nutcracker), the reference implementation for the proxy tests. The backend servers can be
// Redis or slotmesh.
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Scope } from "../cleanup.ts";
import { Client } from "../client.ts";
import { eventually } from "../eventually.ts";
import { freePorts } from "../ports.ts";
import { type Child, spawn } from "../process.ts";
import { tempDir } from "../temp.ts";

/** True if Twemproxy is installed. Otherwise the tests that compare with it are skipped. */
export const hasNutcracker = Bun.which("nutcracker") !== null;

/** The settings of one pool in nutcracker.yml. `listen` is optional. */
export type PoolSettings = Readonly<Record<string, string | number | boolean | readonly string[]>>;

export function poolText(name: string, settings: PoolSettings): string {
  const lines = Object.entries(settings).map(([key, value]) =>
    Array.isArray(value)
      ? `  ${key}:\n${value.map((item) => `   - ${item}\n`).join("")}`
      : `  ${key}: ${JSON.stringify(value)}\n`,
  );
  return `${name}:\n${lines.join("")}`;
}

export interface RunningNutcracker {
  /** The listening port of each pool, in order. */
  readonly ports: readonly number[];
  readonly statsPort: number;
  readonly child: Child;
  readonly file: string;
  readonly command: readonly string[];
}

export async function startNutcracker(
  scope: Scope,
  pools: readonly PoolSettings[],
): Promise<RunningNutcracker> {
  const [statsPort = 0, ...ports] = await freePorts(pools.length + 1);
  const dir = tempDir(scope);
  const file = join(dir, "nutcracker.yml");
  const texts = pools.map((pool, i) =>
    poolText(`pool${i}`, { listen: `127.0.0.1:${ports[i]}`, redis: true, ...pool }),
  );
  writeFileSync(file, texts.join("\n"));
  const stats = ["-s", String(statsPort), "-a", "127.0.0.1", "-i", "100"];
  const files = ["-c", file, "-o", join(dir, "log"), "-p", join(dir, "pid")];
  const command = ["nutcracker", ...files, ...stats];
  const child = await begin(scope, command, ports);
  return { ports, statsPort, child, file, command };
}

/** Restarts Twemproxy after it has exited, with the current contents of its configuration file. */
export const restartNutcracker = (scope: Scope, { command, ports }: RunningNutcracker): Promise<Child> =>
  begin(scope, command, ports);

async function begin(scope: Scope, command: readonly string[], ports: readonly number[]): Promise<Child> {
  const child = spawn(scope, command);
  for (const port of ports) {
    await eventually(async () => {
      (await Client.open(port)).close();
      return true;
    }, `nutcracker listens on ${port}`);
  }
  return child;
}
