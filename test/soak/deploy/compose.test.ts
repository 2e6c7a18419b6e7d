// Runs the commands, files and health check of docs/deploy/compose.yaml on simulated machines.
import { expect } from "bun:test";
import { buildImage, Container, CONTAINER_PROGRAMS } from "../../support/deploy/container.ts";
import { composeServices } from "../../support/deploy/files.ts";
import { ProxyData } from "../../support/deploy/proxy-data.ts";
import { eventually } from "../../support/eventually.ts";
import { testOnMachines } from "../../support/machines/isolation.ts";
import { tempDir } from "../../support/temp.ts";

const PASSWORD = "client-password";
const SERVICES = composeServices({ SLOTMESH_PASSWORD: PASSWORD, SLOTMESH_BUS_SECRET: "bus-secret" });

testOnMachines(
  import.meta.path,
  "the Compose services form a cluster, and keep its data when they return with each other's addresses",
  async (network, scope) => {
    const image = await buildImage(scope);
    const data = new ProxyData(SERVICES[0]!.publishedPort, PASSWORD);
    const hosts = await Promise.all(
      SERVICES.map(async (service) => ({
        service,
        machine: await network.addMachine(service.hostname),
        volume: tempDir(scope),
      })),
    );
    const up = (): Promise<Container[]> =>
      Promise.all(
        hosts.map(async ({ service, machine, volume }) => {
          await network.dns.set(service.name, machine.address);
          const container = new Container(scope, machine, image, service, volume);
          const isHealthy = async (): Promise<boolean> =>
            (await container.exec(service.healthCheck)).code === 0;
          await eventually(isHealthy, 180_000, `${service.name} is healthy`);
          return container;
        }),
      );

    const containers = await up();
    await data.verifyAndRewrite(hosts[0]!.machine.address);

    const exits = await Promise.all(containers.map((container) => container.stop()));
    expect(exits.map(({ code }) => code)).toEqual([0, 0, 0]);
    // A container engine assigns the same addresses again, in the order in which the containers start.
    const addresses = hosts.map(({ machine }) => machine.address);
    for (const [i, { service, machine }] of hosts.entries()) {
      await network.dns.set(service.name);
      await machine.changeAddress(addresses[(i + 1) % addresses.length]);
    }
    await up();
    for (const { machine } of hosts) await data.verifyAndRewrite(machine.address);
  },
  { programs: CONTAINER_PROGRAMS },
);
