// Machines that restart at other addresses. Nodes find each other through their announced hostnames, or through
// CLUSTER MEET if they have none.
import { expect } from "bun:test";
import { rootOf } from "../../io/simulation.ts";
import { PORT } from "../connection.ts";
import type { Directives } from "../server.ts";
import { CONFIG_SAVED_MS, scenario, whilePaused } from "../steps.ts";
import { SetWriter } from "./support/set-writer.ts";
import { DURABLE, NODE_TIMEOUT_MS, Testbed } from "./support/testbed.ts";

const BALANCER = "127.0.9.1";

interface Options {
  readonly replicas?: readonly number[];
  readonly directives?: Directives;
  /** Returns the hostname that a node announces. Default: a name of its own. */
  readonly hostnameOf?: (name: string) => string;
  /** True to set `cluster-announce-ip`. Connections then come from 127.0.0.1. */
  readonly announcesIp?: boolean;
}

class Machines {
  constructor(
    readonly bed: Testbed,
    private readonly options: Options,
  ) {}

  hostnameOf(name: string): string {
    return this.options.hostnameOf?.(name) ?? `${name}.test`;
  }

  addressOf(name: string): string {
    return this.bed.sim.network.addressOf(this.bed.server(name).host);
  }

  /** Returns an address that no machine has had. */
  freshAddress(name: string): string {
    return this.bed.server(name).host.replace(".1.", ".2.");
  }

  /** Returns the address of the next machine. */
  nextAddress(name: string): string {
    const { names } = this.bed;
    return this.bed.server(names[(names.indexOf(name) + 1) % names.length]!).host;
  }

  /** Gives a stopped machine its address for the next start. */
  assign(name: string, address: string): Directives {
    const server = this.bed.server(name);
    const announced = {
      "cluster-announce-hostname": this.hostnameOf(name),
      "cluster-announce-ip": this.options.announcesIp === true ? address : "",
    };
    this.bed.sim.network.addresses.set(server.host, address);
    server.directives = { ...server.directives, ...announced };
    return announced;
  }

  /** Points each hostname at the current addresses of its machines. */
  publish(): void {
    for (const [hostname, names] of Map.groupBy(this.bed.names, (name) => this.hostnameOf(name)))
      this.bed.sim.dns.records.set(
        hostname,
        names.map((name) => this.addressOf(name)),
      );
  }

  /** Stops all machines and starts them at new addresses. DNS is not updated. */
  moveAll(addressOf: (name: string) => string): void {
    const { bed } = this;
    bed.kill(...bed.names);
    for (const name of bed.names) this.assign(name, addressOf(name));
    bed.restart(...bed.names);
  }

  seenAddress(observer: string, name: string): string | undefined {
    return this.bed.state(observer).nodes.get(this.bed.server(name).id)?.ip;
  }

  /** Waits until the cluster is healthy, and checks that every nodes.conf has every current address. */
  async untilRecovered(timeoutMs: number): Promise<void> {
    const { sim, cluster, names } = this.bed;
    // Restarted nodes report a healthy cluster until the node timeout, even if they reach no peer.
    const seesAll = (observer: string): boolean =>
      names.every((name) => name === observer || this.seenAddress(observer, name) === this.addressOf(name));
    const deadlineMs = sim.nowMs + timeoutMs;
    await sim.until("every node has every address", () => names.every(seesAll), timeoutMs);
    await cluster.untilHealthy(deadlineMs - sim.nowMs);
    await sim.sleep(CONFIG_SAVED_MS);
    for (const { host } of cluster.servers) {
      const saved = sim.disk.readFileSync(`${rootOf(host)}/nodes.conf`, "utf8");
      for (const name of names)
        expect(saved).toContain(
          `${this.bed.server(name).id} ${this.addressOf(name)}:${PORT}@${PORT + 10_000}`,
        );
    }
  }
}

function movingScenario(name: string, options: Options, body: (machines: Machines) => Promise<void>): void {
  scenario(name, async (sim) => {
    const directives = { ...DURABLE, "repl-diskless-sync-delay": 0, ...options.directives };
    const bed = await Testbed.start(sim, { replicas: options.replicas ?? [0, 0, 0], delayMs: 1, directives });
    const machines = new Machines(bed, options);
    for (const each of bed.names) {
      const announced = machines.assign(each, bed.server(each).host);
      await bed.server(each).must("CONFIG", "SET", ...Object.entries(announced).flat());
    }
    if (options.announcesIp === true) sim.network.sourceAddress = "127.0.0.1";
    machines.publish();
    await sim.sleep(CONFIG_SAVED_MS);
    expect(sim.dns.lookups).toEqual([]);
    await body(machines);
  });
}

const SIGNED_AND_ACKED = { "cluster-write-acks": 1, "cluster-bus-secret": "a-secret-of-sufficient-length" };

for (const announcesIp of [false, true]) {
  const variant = announcesIp ? "with cluster-announce-ip" : "without cluster-announce-ip";
  for (const [what, how] of [
    ["change", "freshAddress"],
    ["are swapped", "nextAddress"],
  ] as const) {
    movingScenario(
      `hostnames restore a cluster whose addresses all ${what}, ${variant}`,
      { replicas: [1, 1], announcesIp, directives: SIGNED_AND_ACKED },
      async (machines) => {
        const writer = await SetWriter.start(machines.bed, 0, 200);
        machines.moveAll((name) => machines[how](name));
        machines.publish();
        await machines.untilRecovered(NODE_TIMEOUT_MS);
        await writer.untilAcked(1000);
      },
    );

    movingScenario(
      `CLUSTER MEET restores a cluster without hostnames whose addresses all ${what}, ${variant}`,
      { replicas: [1, 0], announcesIp, hostnameOf: () => "" },
      async (machines) => {
        const { bed } = machines;
        machines.moveAll((name) => machines[how](name));
        await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
        for (const name of bed.names)
          for (const other of bed.names)
            await bed.must(name, `CLUSTER MEET ${machines.addressOf(other)} ${PORT}`);
        await machines.untilRecovered(3 * NODE_TIMEOUT_MS);
        expect(bed.sim.dns.lookups).toEqual([]);
      },
    );
  }
}

movingScenario(
  "machines move one at a time, before DNS has their addresses",
  { replicas: [1, 1] },
  async (machines) => {
    const { bed } = machines;
    for (const name of bed.names) {
      bed.kill(name);
      machines.assign(name, machines.freshAddress(name));
      bed.restart(name);
      await bed.cluster.untilHealthy(NODE_TIMEOUT_MS);
    }
    await machines.untilRecovered(0);
  },
);

movingScenario(
  "a node finds a peer that it saved without an address",
  { replicas: [0, 0] },
  async (machines) => {
    const { bed } = machines;
    bed.sim.dns.records.clear();
    machines.moveAll((name) => machines.nextAddress(name)); // each node now connects to itself
    await bed.sim.sleep(CONFIG_SAVED_MS);
    expect(await bed.must("m0", "CLUSTER NODES")).toContain(`:0@${PORT + 10_000},m1.test master,noaddr`);
    machines.moveAll((name) => machines.freshAddress(name));
    machines.publish();
    await machines.untilRecovered(NODE_TIMEOUT_MS);
  },
);

movingScenario(
  "all nodes share a hostname with many addresses",
  { hostnameOf: () => "all.test" },
  async (machines) => {
    const { bed } = machines;
    const silent = Array.from({ length: 8 }, (_, i) => `127.0.8.${i + 1}`);
    for (const address of silent) bed.sim.network.powerOff(address);
    machines.moveAll((name) => machines.freshAddress(name));
    bed.sim.dns.records.set("all.test", [...silent, ...bed.names.map((name) => machines.addressOf(name))]);
    await machines.untilRecovered(60_000);
  },
);

movingScenario(
  "the address of a load balancer is never adopted",
  { hostnameOf: () => "lb.test" },
  async (machines) => {
    const { bed } = machines;
    const { network, dns, random } = bed.sim;
    let connections = 0;
    network.balancers.set(BALANCER, () => (connections++, random.pick(bed.cluster.servers).host));
    dns.records.set("lb.test", [BALANCER]);
    bed.kill("m0");
    await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
    expect(connections).toBeGreaterThan(2);
    expect(machines.seenAddress("m1", "m0")).toBe(machines.addressOf("m0"));
    // A node that is reached through the load balancer reports its own address.
    machines.moveAll((name) => machines.freshAddress(name));
    await machines.untilRecovered(60_000);
    expect(bed.sim.lines.filter((line) => line.includes(BALANCER))).toEqual([]);
  },
);

movingScenario(
  "a stalled node keeps its address if its name leads to another interface",
  {},
  async (machines) => {
    const { bed } = machines;
    const { network, dns } = bed.sim;
    for (const name of bed.names) {
      network.secondAddresses.set(machines.freshAddress(name), bed.server(name).host);
      dns.records.set(machines.hostnameOf(name), [machines.freshAddress(name)]);
    }
    for (const name of bed.names) {
      await whilePaused(bed.server(name), () => bed.sim.sleep(2 * NODE_TIMEOUT_MS));
      await bed.cluster.untilHealthy();
    }
    await machines.untilRecovered(0);
    expect(dns.lookups.length).toBeGreaterThan(0);
    expect(bed.sim.lines.filter((line) => line.includes("Address updated"))).toEqual([]);
  },
);

movingScenario(
  "lookups are repeated at a bounded rate, one per name at a time",
  { replicas: [0, 0] },
  async (machines) => {
    const { bed } = machines;
    const { dns } = bed.sim;
    const count = (): number => dns.lookups.filter(({ name }) => name === "m1.test").length;
    dns.records.clear();
    dns.delayMs = 5000;
    machines.moveAll((name) => machines.freshAddress(name));
    await bed.sim.sleep(4900);
    expect(count()).toBe(1);
    dns.delayMs = 2;
    await bed.sim.sleep(16_000);
    expect(count()).toBe(7); // after 0.25, 0.5, 1, 2, 4 and 5 seconds
    expect(machines.seenAddress("m0", "m1")).toBe(bed.server("m1").host);
    machines.publish();
    await machines.untilRecovered(5000 + 2 * NODE_TIMEOUT_MS);
    const total = dns.lookups.length;
    await bed.sim.sleep(6000);
    expect(dns.lookups).toHaveLength(total);
  },
);

movingScenario("gossip of an old address does not undo a recovery", {}, async (machines) => {
  const { bed } = machines;
  const isMarked = (): boolean =>
    bed.logged("m1", "as failing").length + bed.logged("m1", "FAIL message").length > 0;
  bed.kill("m0");
  await bed.until(isMarked, 3 * NODE_TIMEOUT_MS);
  // m2 restarts with the old address of m0, does not suspect m0, and cannot reach it.
  bed.kill("m2");
  for (const [from, to] of [
    ["m0", "m2"],
    ["m2", "m0"],
  ])
    bed.cut(from!, to!);
  machines.assign("m0", machines.freshAddress("m0"));
  bed.restart("m0", "m2");
  const hasNewAddress = (): boolean => machines.seenAddress("m1", "m0") === machines.addressOf("m0");
  await bed.until(hasNewAddress, 500);
  expect(await bed.sim.poll(() => !hasNewAddress(), 2 * NODE_TIMEOUT_MS, 1)).toBe(false);
  bed.heal();
  await machines.untilRecovered(3 * NODE_TIMEOUT_MS);
});
