// Checks the files in docs/deploy/ with the validators of their platforms. Each test needs its validator on PATH.
import { expect, test } from "bun:test";
import { copyFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { alertRules, DEPLOY_DIRECTORY } from "../../support/deploy/files.ts";
import { mustRun } from "../../support/machines/shell.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const testWith = (program: string) => test.skipIf(Bun.which(program) === null);

testWith("promtool")("promtool accepts the alert rules, and each alert fires when it should", async () => {
  const cases = join(import.meta.dir, "alert-cases.yaml");
  await mustRun(["promtool", "check", "rules", "--lint-fatal", `${DEPLOY_DIRECTORY}alerts.yaml`]);
  await mustRun(["promtool", "test", "rules", cases]);
  for (const { alert } of alertRules()) expect(readFileSync(cases, "utf8")).toContain(`alertname="${alert}"`);
});

testWith("systemd-analyze")("systemd-analyze accepts the units without a warning", async () => {
  const directory = tempDir(scope);
  const names = ["slotmesh.service", "slotmesh-backup.service", "slotmesh-backup.timer"];
  for (const name of names) {
    // The validator requires that the program exists.
    const unit = readFileSync(`${DEPLOY_DIRECTORY}${name}`, "utf8");
    writeFileSync(join(directory, name), unit.replace("/usr/local/bin/slotmesh", process.execPath));
  }
  const { code, output } = await run([
    "systemd-analyze",
    "verify",
    ...names.map((name) => join(directory, name)),
  ]);
  for (const name of names) expect(output).not.toContain(name);
  expect(code).toBe(0);
});

testWith("docker-compose")("Compose accepts the file, but only with both secrets", async () => {
  const command = ["docker-compose", "--file", `${DEPLOY_DIRECTORY}compose.yaml`, "config", "--quiet"];
  const env = { SLOTMESH_PASSWORD: "password", SLOTMESH_BUS_SECRET: "secret" };
  expect(await run(command, { env })).toMatchObject({ code: 0, output: "" });
  for (const name of Object.keys(env))
    expect((await run(command, { env: { ...env, [name]: "" } })).output).toContain(
      `${name} is missing a value`,
    );
});

testWith("systemd-analyze")("multi-user.target starts a host, and does not wait for it", async () => {
  const directory = tempDir(scope);
  copyFileSync(`${DEPLOY_DIRECTORY}slotmesh.service`, join(directory, "slotmesh.service"));
  writeFileSync(join(directory, "multi-user.target"), "[Unit]\nWants=slotmesh.service\n");
  const env = { SYSTEMD_UNIT_PATH: `${directory}:`, SYSTEMD_LOG_LEVEL: "debug" };
  const { output } = await run(["systemd-analyze", "verify", "--man=no", "multi-user.target"], { env });
  const target = output.split("-> Unit ").find((unit) => unit.startsWith("multi-user.target:"));
  expect(output).toContain("new job slotmesh.service/start");
  expect(target).toContain("Wants: slotmesh.service");
  expect(target).not.toContain("After: slotmesh.service");
});
