// Hosts form one cluster, once, whatever their start order and whenever they crash.
import { expect, test } from "bun:test";
import { pickSeed, pickSeeds } from "../../../support/random.ts";
import { IS_LONG_RUN, repetitions, untilSoakEnds } from "../../../support/repetitions.ts";
import { TEST_TIMEOUT_MS } from "../../../support/timeouts.ts";
import { type Simulation, simulate } from "../../io/simulation.ts";
import { scenario } from "../steps.ts";
import { type HostsOptions, type SimHost, SimHosts } from "./hosts.ts";
import { Writes } from "./writes.ts";

const THREE_HOSTS: HostsOptions = { hosts: 3, nodes: 2, replicas: 1 };

/** Kills a host right after its step, and starts it again a little later. */
function crash(sim: Simulation, host: SimHost, whileDown = (): void => {}): void {
  if (!host.isRunning) return;
  host.kill(sim.random.chance(0.5));
  const restart = (): void => {
    whileDown();
    host.start();
  };
  void sim.spawn(sim.sleep(sim.random.between(1, 1500)).then(restart));
}

async function startInRandomOrder(group: SimHosts): Promise<void> {
  const { sim } = group;
  for (const host of sim.random.shuffle(group.hosts)) {
    host.start();
    await sim.sleep(sim.random.pick([0, 20, 700]));
  }
}

async function untilAllAreSafe(group: SimHosts): Promise<void> {
  do await group.untilSafe();
  while (
    group.running.length < group.hosts.length ||
    group.hosts.some(({ problem }) => problem !== undefined)
  );
}

test(
  "the formation resumes after a crash at each of its steps",
  () => {
    const crashedAfter = new Set<string>();
    for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt++) {
      hasCrashed = false;
      simulate(pickSeed() + crashAt, async (sim) => {
        const group = new SimHosts(sim, THREE_HOSTS);
        const steps: string[] = [];
        group.onStep = (host, what) => {
          // Only a soak crashes after each repetition of a request.
          if (!IS_LONG_RUN && what !== "record" && steps.includes(what)) return;
          if (steps.push(what) !== crashAt) return;
          hasCrashed = true;
          crashedAfter.add(what);
          crash(sim, host);
        };
        await startInRandomOrder(group);
        await sim.until(
          "all hosts are ready",
          () => group.hosts.every(({ problem }) => problem === undefined),
          60_000,
        );
        await untilAllAreSafe(group);
        expect(steps).not.toContain("CLUSTER RESET");
      });
    }
    const requests = ["SET-CONFIG-EPOCH", "MEET", "REPLICATE", "ADDSLOTSRANGE"].map(
      (name) => `CLUSTER ${name}`,
    );
    expect([...crashedAfter]).toEqual([...requests, "record"]);
  },
  TEST_TIMEOUT_MS,
);

test(
  "random hosts form one cluster and keep its writes through random crashes, and a lost disk before the slots",
  () => {
    for (const seed of untilSoakEnds(pickSeeds(repetitions(1, 12))))
      simulate(seed, async (sim) => {
        const { random } = sim;
        const replicas = random.between(1, 2);
        const options = {
          hosts: random.between(3, 4),
          nodes: 1 + replicas,
          replicas,
          hasNames: random.chance(0.5),
        };
        const group = new SimHosts(sim, { ...options, directives: { "cluster-write-acks": 1 } });
        const writes = new Writes(group);
        let [crashes, mayWipe] = [3, true];
        group.onStep = (_, what) => {
          if (what === "CLUSTER ADDSLOTSRANGE") mayWipe = false;
          if (!random.chance(0.1) || crashes-- <= 0) return;
          const host = random.pick(group.hosts);
          crash(sim, host, () => void (mayWipe && random.chance(0.5) && host.wipe()));
        };
        await startInRandomOrder(group);
        await sim.until(
          "all hosts are ready",
          () => group.hosts.every(({ problem }) => problem === undefined),
          90_000,
        );
        crashes = 0;
        await untilAllAreSafe(group);
        await writes.verify();
      });
  },
  TEST_TIMEOUT_MS,
);

scenario(
  "hosts with empty disks form no second cluster, while the host with the data is down or after",
  async (sim) => {
    const group = await SimHosts.start(sim, THREE_HOSTS);
    const [first, second, third] = group.hosts as [SimHost, SimHost, SimHost];
    const steps: string[] = [];
    for (const host of group.hosts) host.kill();
    group.onStep = (_, what) => void steps.push(what);
    for (const host of [first, second]) host.wipe();
    for (const host of [first, second]) host.start();
    await sim.sleep(5000);
    expect(first.problem).toStartWith(`waiting for ${third.ip}:7000`);
    third.start();
    await sim.sleep(10_000);
    for (const host of [first, second]) expect(host.problem).toContain("lost master");
    expect(new Set(steps)).toEqual(new Set(["record", "CLUSTER MEET"]));
  },
);

scenario("hosts with different lists of peers form no cluster", async (sim) => {
  const group = new SimHosts(sim, THREE_HOSTS);
  group.hosts[2]!.peers = group.hosts.slice(1);
  group.onStep = (host, what) => sim.fail(new Error(`${host.name} sent ${what}`));
  for (const host of group.hosts) host.start();
  await sim.sleep(3000);
  for (const { problem } of group.hosts)
    expect(problem).toEndWith("was started with other --peers or --replicas");
});

scenario("a host does not merge two clusters", async (sim) => {
  const group = new SimHosts(sim, { hosts: 3, nodes: 1, replicas: 0 });
  const [first, second, third] = group.hosts as [SimHost, SimHost, SimHost];
  for (const host of [first, second]) {
    host.peers = [];
    await host.start().untilReady();
    await host.stop();
    host.peers = undefined;
  }
  for (const host of group.hosts) host.start();
  await sim.sleep(5000);
  expect(third.problem).toContain("belong to different clusters");
  for (const host of group.hosts)
    expect(await host.call(0, "CLUSTER", "INFO")).toContain("cluster_known_nodes:1\r");
});

scenario("a new host warns when it joins a cluster that lacks its other peers", async (sim) => {
  const group = new SimHosts(sim, { hosts: 3, nodes: 1, replicas: 0 });
  const [foreign, joining] = group.hosts as [SimHost, SimHost];
  foreign.peers = [];
  await foreign.start().untilReady();
  await joining.start().untilReady();
  expect(sim.lines.filter((line) => line.includes("no other host in --peers"))).toHaveLength(1);
});
