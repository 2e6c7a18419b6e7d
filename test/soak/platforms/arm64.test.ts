// The scenarios of .ci/scenarios.mjs on Linux for arm64, which qemu emulates.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { canInstallPrograms, SET_UP_TIMEOUT_MS } from "../../support/platforms/programs.ts";
import {
  COMMAND_SCENARIOS,
  NPM_INSTALL,
  prepareProject,
  SCENARIOS,
} from "../../support/platforms/project.ts";
import { Sandbox } from "../../support/platforms/sandbox.ts";

const scope = fileScope();

describe.skipIf(!canInstallPrograms)("arm64 under qemu", () => {
  let sandbox: Sandbox;

  beforeAll(async () => {
    sandbox = await Sandbox.create(scope);
    await prepareProject(sandbox.project, "linux-arm64");
    await sandbox.onArm64("npm", ...NPM_INSTALL);
  }, SET_UP_TIMEOUT_MS);

  async function expectPass(name: string, ...options: string[]): Promise<void> {
    // An emulated node can stall for seconds while it compiles code.
    const output = await sandbox.onArm64(
      "node",
      "scenarios.mjs",
      "--node-timeout",
      "10000",
      ...options,
      name,
    );
    expect(output).toMatch(new RegExp(`^${name} passed .* linux, arm64$`, "m"));
  }

  test.each(SCENARIOS)("the package under Node: %s", (name) => expectPass(name));
  test.each(COMMAND_SCENARIOS)("the executable: %s", (name) =>
    expectPass(name, "--executable", "bin/slotmesh"),
  );
});
