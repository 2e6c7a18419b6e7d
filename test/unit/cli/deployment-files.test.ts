// Checks the command lines and configuration files in docs/deploy/ with the parser of `slotmesh host`.
import { expect, test } from "bun:test";
import { X509Certificate } from "node:crypto";
import { writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { requireAuthentication } from "../../../src/cli/host/exposure.ts";
import { planHost, portsOf } from "../../../src/cli/host/host-plan.ts";
import { fileScope } from "../../support/cleanup.ts";
import {
  composeServices,
  type ContainerSpec,
  kubernetesObject,
  POD_CONTAINER,
  podContainer,
  podPort,
  STATEFUL_SET,
  unitArguments,
  unitSetting,
} from "../../support/deploy/files.ts";
import { environmentOf, filesIn, mustInit, secretIn } from "../../support/deploy/init.ts";
import { run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
const SECRETS = "requirepass password\nmasterauth password\ncluster-bus-secret secret\n";

/** Plans a host whose files and volume are in temporary directories. Throws unless it needs authentication. */
function plan(spec: Pick<ContainerSpec, "args" | "files" | "volumePath" | "memoryLimitBytes">) {
  const [directory, volume] = [tempDir(scope), tempDir(scope)];
  const moved = (text: string): string =>
    text.replaceAll("/etc/slotmesh", directory).replaceAll(spec.volumePath, volume);
  for (const [path, text] of Object.entries(spec.files))
    writeFileSync(join(directory, basename(path)), moved(text));
  const [command, ...args] = spec.args.map(moved);
  expect(command).toBe("host");
  const result = planHost(args, { cores: 2, memoryBytes: spec.memoryLimitBytes });
  expect(result.dir).toBe(volume);
  requireAuthentication(result.config);
  return result;
}

test("the systemd unit passes its environment to a host", () => {
  const { config, peers } = plan({
    args: unitArguments({ BIND: "10.0.0.11", PEERS: "10.0.0.11:7000,10.0.0.12:7000,10.0.0.13:7000" }),
    files: { "/etc/slotmesh/slotmesh.conf": SECRETS },
    volumePath: "/var/lib/slotmesh",
    memoryLimitBytes: 2 ** 33,
  });
  expect(config.text("bind")).toBe("10.0.0.11");
  expect(peers).toHaveLength(3);
});

test("the systemd unit runs a folder of slotmesh init, with its port and further flags", async () => {
  const directory = tempDir(scope);
  await mustInit(directory, "--hosts", "a=127.0.0.11,b=127.0.0.12,c=127.0.0.13", "--port", "7100");
  const files = filesIn(join(directory, "hosts/b"));
  const { config, peers, ports, proxyPort, tls } = plan({
    args: unitArguments({ ...environmentOf(files["host.env"]!), FLAGS: "--proxy-port 6379" }),
    files,
    volumePath: "/var/lib/slotmesh",
    memoryLimitBytes: 2 ** 33,
  });
  expect([config.text("bind"), ports[0], proxyPort, tls?.hasCertificate]).toEqual(["b", 7100, 6379, true]);
  expect(peers).toEqual(["a", "b", "c"].map((host) => ({ host, port: 7100 })));
});

test("the Secret of slotmesh init configures the pods, and its certificate has their names", async () => {
  const directory = tempDir(scope);
  await mustInit(directory, "--kubernetes", "shop");
  const secret = secretIn(directory);
  const fields = { "metadata.name": "slotmesh-7", "metadata.namespace": "shop", "status.podIP": "10.0.0.11" };
  const { config, peers } = plan(podContainer(fields, { slotmesh: secret }));
  expect(config.value("cluster-preferred-endpoint-type")).toBe("hostname");
  const certificate = new X509Certificate(secret["node.crt"]!);
  for (const name of [config.text("cluster-announce-hostname"), "slotmesh", "slotmesh-proxy.shop.svc"])
    expect(certificate.checkHost(name)).toBeDefined();
  for (const { host, port } of peers) expect(secret["admin.profile"]).toContain(`address ${host}:${port}\n`);
  const { "ca.key": key, "admin.password": password } = filesIn(directory);
  for (const text of [key!, password!]) expect(Object.values(secret).join()).not.toContain(text.trim());
});

test("each Compose service binds its own name, lists all services and publishes its proxy", () => {
  const services = composeServices({ SLOTMESH_PASSWORD: "password", SLOTMESH_BUS_SECRET: "secret" });
  expect(services).toHaveLength(3);
  for (const service of services) {
    const { config, peers, ports, proxyPort, httpPort } = plan(service);
    expect([config.text("bind"), service.hostname]).toEqual([service.name, service.name]);
    expect(peers).toEqual(services.map(({ name }) => ({ host: name, port: ports[0]! })));
    expect(proxyPort).toBe(service.publishedPort);
    expect(service.healthCheck.at(-1)).toEndWith(`:${httpPort}/ready`);
  }
});

test("a pod is among its peers, and declares exactly the ports that its host uses", () => {
  const fields = { "metadata.name": "slotmesh-1", "metadata.namespace": "shop", "status.podIP": "10.0.0.11" };
  const host = plan(podContainer(fields, { slotmesh: { "secrets.conf": SECRETS } }));
  expect(host.peers).toHaveLength(STATEFUL_SET.replicas);
  expect(host.peers[1]).toEqual({
    host: host.config.text("cluster-announce-hostname"),
    port: podPort("node-1"),
  });
  expect(new Set(portsOf(host).map(({ port }) => port))).toEqual(
    new Set(POD_CONTAINER.ports.map(({ containerPort }) => containerPort)),
  );
  expect(host.proxyPort).toBe(podPort("proxy"));
  for (const probe of ["startupProbe", "livenessProbe", "readinessProbe"] as const)
    expect(host.httpPort).toBe(podPort(POD_CONTAINER[probe].httpGet.port));
});

test("a new pod waits until another host may stop, and then stays in the Service while it serves", () => {
  const { startupProbe, readinessProbe } = POD_CONTAINER;
  expect([startupProbe.httpGet.path, readinessProbe.httpGet.path]).toEqual(["/ready", "/serving"]);
  expect(startupProbe.periodSeconds * startupProbe.failureThreshold).toBeGreaterThan(365 * 86_400);
});

test("the policy that paces updates covers the pods of the StatefulSet", () => {
  const { spec } = kubernetesObject("ValidatingAdmissionPolicyBinding", "slotmesh-one-pod-at-a-time");
  const { matchConstraints } = kubernetesObject("ValidatingAdmissionPolicy", spec.policyName).spec;
  expect(spec.validationActions).toEqual(["Deny"]);
  expect([spec.paramRef.selector, matchConstraints.objectSelector]).toEqual([
    STATEFUL_SET.selector,
    STATEFUL_SET.selector,
  ]);
});

test.each([
  ["not at all while all hosts are ready", "none", 0],
  ["not at all if only its own host is not ready", "10.0.0.1", 0],
  ["until another host is ready", "10.0.0.3", 100],
  ["briefly if its own host is not ready either", "10.0.0.[13]", 59],
])("a deleted pod waits %s", async (_name, unready, sleeps) => {
  // The hosts that match `unready` recover after 100 sleeps.
  const programs = `
    sleeps=0
    sleep() { sleeps=$((sleeps + 1)); }
    getent() { for ip in 10.0.0.1 10.0.0.2 10.0.0.3; do echo "$ip   STREAM $2"; done; }
    curl() { case "$*" in *:${podPort("probes")}:${unready}\\ */ready) [ $sleeps -ge 100 ];; esac; }`;
  const file = basename(POD_CONTAINER.lifecycle.preStop.exec.command.at(-1)!);
  const script = `${programs}\n${kubernetesObject("ConfigMap", "slotmesh").data[file]}\necho $sleeps`;
  const { output } = await run(["sh", "-c", script], { env: { POD_IP: "10.0.0.1", DOMAIN: "slotmesh" } });
  expect(output).toBe(`${sleeps}\n`);
});

test("the boot does not wait for a host, and the shutdown still stops it", () => {
  const setting = (name: string): string[] => unitSetting("slotmesh.service", name);
  expect(setting("DefaultDependencies")).toEqual(["no"]);
  expect(setting("After")).toContain("basic.target");
  expect([setting("Before"), setting("Conflicts")]).toEqual([["shutdown.target"], ["shutdown.target"]]);
});

test("a failed backup is repeated a limited number of times", () => {
  const setting = (name: string): string => unitSetting("slotmesh-backup.service", name).join();
  const minutes = (text: string): number => Number.parseInt(text) * (text.endsWith("h") ? 60 : 1);
  const retryMinutes = Number(setting("StartLimitBurst")) * minutes(setting("RestartSec"));
  expect(setting("Restart")).toBe("on-failure");
  expect(retryMinutes).toBeWithin(30, minutes(setting("StartLimitIntervalSec")));
});
