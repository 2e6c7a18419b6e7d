// Checks the files in docs/deploy/ with the validators of their platforms. Each test needs its validator on PATH.
import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { alertRules, DEPLOY_DIRECTORY } from "../../support/deploy/files.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";
import { mustRun } from "../../support/machines/shell.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";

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

testOnMachines(
  import.meta.path,
  "a Kubernetes API server accepts the manifest under the restricted Pod Security Standard",
  async (network, inner) => {
    const machine = await network.addMachine("control-plane");
    const directory = tempDir(inner);
    const ca = new TestCa(directory);
    const { certFile, keyFile } = ca.issue("api", { hosts: [machine.address] }).files;
    machine.spawn(["etcd", "--data-dir", join(directory, "etcd")]);
    machine.spawn([
      "kube-apiserver",
      "--etcd-servers=http://127.0.0.1:2379",
      `--advertise-address=${machine.address}`,
      `--tls-cert-file=${certFile}`,
      `--tls-private-key-file=${keyFile}`,
      `--token-auth-file=${ca.write("token,admin,admin,system:masters\n")}`,
      "--service-account-issuer=test",
      `--service-account-key-file=${certFile}`,
      `--service-account-signing-key-file=${keyFile}`,
    ]);
    const access = [`--server=https://${machine.address}:6443`, `--certificate-authority=${ca.caCertFile}`];
    const kubectl = (...args: string[]): Promise<string> =>
      mustRun(["env", `HOME=${directory}`, "KUBECONFIG=", "kubectl", ...access, "--token=token", ...args]);
    const label = [
      "label",
      "--overwrite",
      "namespace",
      "default",
      "pod-security.kubernetes.io/warn=restricted",
    ];
    await eventually(() => kubectl("get", "--raw=/readyz"), 180_000, "the API server is ready");
    await eventually(() => kubectl(...label), "the namespace exists");
    const manifest = `${DEPLOY_DIRECTORY}kubernetes.yaml`;
    const output = await kubectl(
      "apply",
      "--validate=strict",
      "--warnings-as-errors",
      "--filename",
      manifest,
    );
    expect(output).toContain("statefulset.apps/slotmesh created");
  },
  { programs: ["etcd", "kube-apiserver", "kubectl"] },
);
