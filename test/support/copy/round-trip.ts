// Moves data through a sequence of deployments with `slotmesh backup` and `restore`, and checks every step.
import { expect } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { type Contents, differences } from "./compare.ts";
import type { TestDeployment } from "./deployments.ts";

/**
 * Copies the data of the first deployment to the second, and so on. Each target is emptied first, so the last can
 * be the first.
 * @param run runs `slotmesh`, and throws unless the exit status is 0
 */
export async function passThrough(
  deployments: readonly TestDeployment[],
  expected: Contents,
  directory: string,
  run: (args: readonly string[]) => Promise<unknown>,
): Promise<void> {
  for (const [i, target] of deployments.slice(1).entries()) {
    const backup = join(directory, `backup-${i}`);
    await run(["backup", deployments[i]!.address, backup]);
    await target.empty();
    await run(["restore", backup, target.address, "--yes"]);
    expect(await differences(expected, target), `after step ${i + 1}`).toEqual([]);
    await run(["verify", backup, target.address]);
    rmSync(backup, { recursive: true });
  }
}
