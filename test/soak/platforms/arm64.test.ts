// The scenarios of .ci/scenarios.mjs on Linux for arm64, which qemu emulates. Debian's Node for arm64 is too old
// for the package, so it only drives the executable.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { canInstallPrograms, SET_UP_TIMEOUT_MS } from "../../support/platforms/programs.ts";
import { COMMAND_SCENARIOS, NPM_INSTALL, prepareProject } from "../../support/platforms/project.ts";
import { Sandbox } from "../../support/platforms/sandbox.ts";

const scope = fileScope();

describe.skipIf(!canInstallPrograms)("arm64 under qemu", () => {
  let sandbox: Sandbox;

  beforeAll(async () => {
    sandbox = await Sandbox.create(scope);
    await prepareProject(sandbox.project, "linux-arm64");
    await sandbox.onArm64("npm", ...NPM_INSTALL);
  }, SET_UP_TIMEOUT_MS);

  test.each(COMMAND_SCENARIOS)("the executable: %s", async (name) => {
    // An emulated node can stall for seconds while it compiles code.
    const options = ["--node-timeout", "10000", "--executable", "bin/slotmesh"];
    const output = await sandbox.onArm64("node", "scenarios.mjs", ...options, name);
    expect(output).toMatch(new RegExp(`^${name} passed .* linux, arm64$`, "m"));
  });
});
