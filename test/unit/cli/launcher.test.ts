// Tests the command lines and credentials of the processes of `slotmesh cluster`.
import { expect, test } from "bun:test";
import { existsSync, mkdirSync, statSync, writeFileSync } from "node:fs";
import { relative } from "node:path";
import { planCluster } from "../../../src/cli/cluster/cluster-plan.ts";
import { Launcher } from "../../../src/cli/cluster/launcher.ts";
import { configure } from "../../../src/config/start.ts";
import { provideCertificates } from "../../../src/local-cluster/local-tls.ts";
import { makeNodeConfiguration } from "../../../src/local-cluster/node-directories.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";
import { TestCa } from "../../support/tls.ts";
import { ConfiguredNode } from "../config/configured-node.ts";

const scope = fileScope();

function launch(args: readonly string[], dir = tempDir(scope)) {
  const launcher = new Launcher(planCluster(args), undefined);
  const file = makeNodeConfiguration(dir, undefined);
  const member = launcher.server(8001, dir, file);
  return { launcher, member, file, config: () => configure(member.args().slice(1)) };
}

test("requirepass also sets masterauth, unless masterauth is given", () => {
  expect(launch(["--requirepass", "\xff 'x'"]).config().text("masterauth")).toBe("\xff 'x'");
  expect(launch(["--requirepass a", "--masterauth b", "--replicas 0"]).config().text("masterauth")).toBe("b");
});

test("passwords reach a node through a private file, even in a directory that looks like a pattern", () => {
  const dir = `${tempDir(scope)}/a[1]*`;
  mkdirSync(dir);
  const { launcher, member, config } = launch(
    ["--REQUIREPASS=hunter2", "--user app on >hunter2", "--cluster-bus-secret hunter2"],
    dir,
  );
  expect(member.args().join(" ")).not.toContain("hunter2");
  expect(config().text("requirepass")).toBe("hunter2");
  expect(statSync(`${dir}/.secrets.conf`).mode & 0o777).toBe(0o600);
  launcher.removeSecrets();
  expect(existsSync(`${dir}/.secrets.conf`)).toBe(false);
});

test("the supervisor uses the credentials that the node saved last", () => {
  const { member, file, config } = launch(["--requirepass old"]);
  writeFileSync(file, "user default off\nuser ops on >new ~* &* +@all\nmasteruser ops\nmasterauth new\n");
  expect(member.login()).toEqual({ name: "ops", password: "new" });
  expect(config().text("masterauth")).toBe("new");
  writeFileSync(file, "invalid\n");
  expect(member.login().name).toBe("ops");
});

test("a relative aclfile is shared by all nodes", () => {
  const path = `${tempDir(scope)}/users.acl`;
  writeFileSync(path, "user app on nopass\n");
  expect(
    launch(["--aclfile", relative(".", path)])
      .config()
      .path("aclfile"),
  ).toBe(path);
});

test.each([
  ["--user default off", /cannot manage the nodes.*set masteruser and masterauth/],
  ["--user default on nopass ~* +@all -psync", /cannot replicate/],
  ["--user app +nope", /Unknown command/],
  ["--tls, --tls-key-file a.key", /tls-key-file needs tls-cert-file/],
  ["--tls, --tls-cert-file a.crt", /tls-ca-cert-file: /],
  ["--tls=no", /--tls takes no value/],
])("%s is rejected before a node starts", (line, message) => {
  expect(() => launch(line.split(", "))).toThrow(message);
});

test("clients get a certificate only if the nodes require one", async () => {
  const certificates = await provideCertificates(tempDir(scope), "127.0.0.1");
  const certOf = (...args: string[]) =>
    new Launcher(planCluster(["--tls", ...args]), certificates).clientTls?.certFile;
  expect(certOf()).toBeUndefined();
  expect(certOf("--tls-auth-clients yes")).toBe(certificates.client.certFile);
});

test.each([false, true])("the latest change of a TLS setting wins (rewritten: %p)", (isRewritten) => {
  const dir = tempDir(scope);
  const ca = new TestCa(dir);
  const [first, second, third] = [ca.issue().flags, ca.issue().flags, ca.issue().flags];
  const shared = `${dir}/shared.conf`;
  const deploy = (flags: typeof first): void => {
    const lines = Object.entries(flags).map(([name, path]) => `${name} ${relative(".", path)}\n`);
    writeFileSync(shared, `${lines.join("")}tls-session-cache-size 1\n`);
  };
  const start = (...flags: string[]): ConfiguredNode => {
    const launcher = new Launcher(planCluster([shared, "--tls", ...flags]), undefined);
    const [, file, ...args] = launcher.server(8001, dir, makeNodeConfiguration(dir, shared)).args();
    return new ConfiguredNode(file!, ...args);
  };
  const valuesOf = ({ config }: ConfiguredNode): unknown[] => [
    config.path("tls-cert-file"),
    config.text("tls-session-cache-size"),
  ];
  deploy(first);
  const node = start();
  for (const [name, path] of Object.entries(second)) node.adopt(name, path);
  node.adopt("tls-session-cache-size", "2");
  if (isRewritten) node.rewrite();
  expect(valuesOf(start())).toEqual([second["tls-cert-file"], "2"]);
  deploy(third);
  expect(valuesOf(start())).toEqual([third["tls-cert-file"], "2"]);
  expect(valuesOf(start("--tls-session-cache-size 1"))).toEqual([third["tls-cert-file"], "1"]);
});

test("the cluster's masterauth replaces the one that requirepass implies", () => {
  const dir = tempDir(scope);
  const shared = `${dir}/shared.conf`;
  writeFileSync(shared, "requirepass old\n");
  const start = (): ConfiguredNode => {
    const launcher = new Launcher(planCluster([shared]), undefined);
    const [, file, ...args] = launcher.server(8001, dir, makeNodeConfiguration(dir, shared)).args();
    return new ConfiguredNode(file!, ...args);
  };
  const node = start();
  node.adopt("masterauth", "new");
  node.adopt("acl:default", "default on >new ~* &* +@all");
  expect([start(), start()].map(({ config }) => config.text("masterauth"))).toEqual(["new", "new"]);
});
