// The scenarios of .ci/scenarios.mjs with programs for Windows, which run under Wine.
import { beforeAll, describe, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { canInstallPrograms, SET_UP_TIMEOUT_MS } from "../../support/platforms/programs.ts";
import { COMMAND_SCENARIOS, NPM_INSTALL, prepareProject } from "../../support/platforms/project.ts";
import { Sandbox } from "../../support/platforms/sandbox.ts";

const scope = fileScope();

describe.skipIf(!canInstallPrograms)("Windows under Wine", () => {
  let sandbox: Sandbox;

  beforeAll(async () => {
    sandbox = await Sandbox.create(scope);
    await prepareProject(sandbox.project, "windows-x64");
    await sandbox.onWindows("cmd", "/c", "npm", ...NPM_INSTALL);
  }, SET_UP_TIMEOUT_MS);

  async function expectPass(name: string, ...options: string[]): Promise<void> {
    const output = await sandbox.onWindows("node", "scenarios.mjs", ...options, name);
    expect(output).toMatch(new RegExp(`^${name} passed .* win32, x64$`, "m"));
  }

  test.each(COMMAND_SCENARIOS)("the executable: %s", (name) =>
    expectPass(name, "--executable", "bin/slotmesh.exe"),
  );
});
