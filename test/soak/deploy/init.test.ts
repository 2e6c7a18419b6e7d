// Runs the files of `slotmesh init` with the shipped unit and manifest, on read-only mounts of simulated machines.
import { expect } from "bun:test";
import { Cluster } from "ioredis";
import { join } from "node:path";
import { Client } from "../../support/client.ts";
import { buildImage, Container, CONTAINER_PROGRAMS } from "../../support/deploy/container.ts";
import { unitArguments } from "../../support/deploy/files.ts";
import { environmentOf, filesIn, mustInit, secretIn } from "../../support/deploy/init.ts";
import { podDomainName, Pods } from "../../support/deploy/pods.ts";
import { eventually } from "../../support/eventually.ts";
import { MAIN } from "../../support/install/runtimes.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";
import { type ExitResult, run } from "../../support/process.ts";
import { tempDir } from "../../support/temp.ts";

const SETTLE_MS = 180_000;
const KEYS = Array.from({ length: 50 }, (_, i) => `key:${i}`);

/** Waits until `doctor` exits with 0 and has no finding about a certificate. */
async function untilHealthy(doctor: () => Promise<ExitResult>): Promise<void> {
  await eventually(async () => {
    const { code, output } = await doctor();
    if (code !== 0 || output.includes("certificate")) throw new Error(output);
    return true;
  }, SETTLE_MS);
}

/** Writes with a cluster client and reads through the proxy. Both verify the names in the certificates. */
async function useAsApplication(directory: string, host: string): Promise<void> {
  const { "ca.crt": ca, "app.password": password } = filesIn(directory);
  const login = { username: "app", password: password!.trim(), tls: { ca: ca! } };
  const cluster = new Cluster([{ host, port: 7000 }], {
    redisOptions: login,
    dnsLookup: (name, done) => done(null, name),
  });
  await Promise.all(KEYS.map((key) => cluster.set(key, host))).finally(() => cluster.disconnect());
  const client = await Client.open(6379, { ...login, host });
  expect(await client.must("MGET", ...KEYS).finally(() => client.close())).toEqual(KEYS.map(() => host));
}

testOnMachines(
  import.meta.path,
  "the unit runs the folders of named hosts, and a later host joins",
  async (network, scope) => {
    const [image, directory] = [await buildImage(scope), tempDir(scope)];
    for (const names of [["a.test", "b.test", "c.test"], ["d.test"]]) {
      const machines = [];
      for (const name of names) machines.push(await network.addMachine(name));
      for (const { name, address } of machines) await network.dns.set(name, address);
      await mustInit(directory, "--hosts", names.join());
      const containers = machines.map((machine) => {
        const files = filesIn(join(directory, "hosts", machine.name));
        const spec = {
          args: unitArguments({ ...environmentOf(files["host.env"]!), FLAGS: "--nodes 2 --proxy-port 6379" }),
          env: {},
          files: Object.fromEntries(
            Object.entries(files).map(([name, text]) => [`/etc/slotmesh/${name}`, text]),
          ),
          volumePath: "/data",
          memoryLimitBytes: 2 ** 31,
          gracePeriodMs: 60_000,
        };
        spec.args = spec.args.map((arg) => arg.replace("/var/lib/slotmesh", spec.volumePath));
        return new Container(scope, machine, image, spec, tempDir(scope));
      });
      await eventually(
        () => containers.every(({ child }) => child.output.includes("The host is ready")),
        SETTLE_MS,
      );
      await untilHealthy(() =>
        run([process.execPath, MAIN, "doctor", "--profile", join(directory, "admin.profile")]),
      );
      await useAsApplication(directory, names[0]!);
      await useAsApplication(directory, machines[0]!.address);
    }
  },
  { programs: CONTAINER_PROGRAMS },
);

testOnMachines(
  import.meta.path,
  "the StatefulSet runs with the Secret, through a replaced pod and a further one",
  async (network, scope) => {
    const directory = tempDir(scope);
    const [, check] = / -- sh -c '(.*)' < /.exec(await mustInit(directory, "--kubernetes", "shop"))!;
    const pods = new Pods(scope, network, await buildImage(scope), { slotmesh: secretIn(directory) });
    const script = `echo ${filesIn(directory)["admin.password"]!.trim()} | (${check})`;
    const replacePod = (): Promise<void> => pods.delete(0).then(() => pods.create(0));
    for (const step of [() => pods.scaleTo(3), replacePod, () => pods.scaleTo(4)]) {
      await step();
      await untilHealthy(() => pods.container(0).exec(["sh", "-c", script]));
      await useAsApplication(directory, "slotmesh.shop.svc.cluster.local");
      // Each proxy must find a replaced pod at its new address.
      for (const ordinal of pods.ordinals) await useAsApplication(directory, podDomainName(ordinal));
    }
  },
  { programs: CONTAINER_PROGRAMS },
);
