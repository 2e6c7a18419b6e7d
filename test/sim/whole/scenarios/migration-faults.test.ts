// Injects one fault in a chosen phase of an atomic migration from m0 to m1. The cluster must then become
// consistent without `redis-cli --cluster fix`. A soak covers all faults, and other runs a few.
import { describe, expect } from "bun:test";
import { variants } from "../../../support/repetitions.ts";
import { PORT } from "../connection.ts";
import { migrateSlot, scenario, startCluster } from "../steps.ts";
import { Export, requireUniqueEpochs, SLOTS, verifyConvergence } from "./support/atomic-migration.ts";
import { SetWriter } from "./support/set-writer.ts";
import { DURABLE, bedScenario, type Testbed } from "./support/testbed.ts";

/** In "taken", the target owns the slots, but no other node knows of the new owner yet. */
const PHASES = ["connecting", "snapshot", "streaming", "transferring", "taken", "done"] as const;
type Phase = (typeof PHASES)[number];

/** Injects a fault, and resolves when the fault has ended. */
type Fault = (bed: Testbed) => Promise<unknown>;
type Duration = readonly [minMs: number, maxMs: number];

const SHORT: Duration = [10, 900];
const LONG: Duration = [2100, 9000];
const ANY: Duration = [50, 8000];

const lasting =
  (duration: Duration, begin: (bed: Testbed) => void, end: (bed: Testbed) => void): Fault =>
  async (bed) => {
    begin(bed);
    await bed.sim.sleep(bed.sim.random.between(...duration));
    end(bed);
  };

const both =
  (...faults: readonly Fault[]): Fault =>
  (bed) =>
    Promise.all(faults.map((fault) => fault(bed)));

const heal = (bed: Testbed): void => bed.heal();

const crash = (name: string, duration: Duration): Fault =>
  lasting(
    duration,
    (bed) => (bed.sim.random.chance(0.5) ? bed.kill(name) : bed.server(name).losePower()),
    (bed) => bed.restart(name),
  );

const pause = (name: string, duration: Duration): Fault =>
  lasting(
    duration,
    (bed) => bed.pause(name),
    (bed) => bed.resume(name),
  );

const isolate = (...side: readonly string[]): Fault => lasting(ANY, (bed) => bed.partition(...side), heal);
const cut = (from: string, to: string): Fault => lasting(ANY, (bed) => bed.cut(from, to), heal);

const command =
  (name: string, line: string): Fault =>
  (bed) =>
    bed.must(name, line);

/** A node with `appendfsync always` exits when it cannot write. */
const fullDisk = (name: string): Fault =>
  lasting(
    ANY,
    (bed) => {
      bed.server(name).mayFailOnDisk = true;
      bed.fillDisk(name);
    },
    (bed) => bed.freeDisk(name),
  );

const jumpClock =
  (name: string, byMs: number): Fault =>
  async (bed) =>
    bed.sim.clockOffsetsMs.set(bed.server(name).host, byMs);

const breakMigrationLink =
  (how: "reset" | "drop"): Fault =>
  async (bed) => {
    for (const socket of bed.sim.network.sockets) {
      const { localAddress, remoteAddress, remotePort } = socket;
      if (localAddress !== bed.server("m0").host || remoteAddress !== bed.server("m1").host) continue;
      if (remotePort !== PORT) continue;
      if (how === "reset") socket.reset();
      else for (const end of [socket, socket.peer]) end.pause();
    }
  };

const FAULTS: Readonly<Record<string, Fault>> = {
  "m0 and m1 crash and restart after the node timeout": both(crash("m0", LONG), crash("m1", LONG)),
  "m0 and m1 crash and restart within the node timeout": both(crash("m0", SHORT), crash("m1", SHORT)),
  "m0 crashes briefly and m1 is isolated": both(crash("m0", SHORT), isolate("m1")),
  "m1 crashes briefly and m0 is isolated": both(crash("m1", SHORT), isolate("m0")),
  "m0 and m1 are isolated together": isolate("m0", "m1"),
  "the migration's connection is reset": breakMigrationLink("reset"),
  "the migration's connection is dropped silently": breakMigrationLink("drop"),
  "r0a runs CLUSTER FAILOVER": command("r0a", "CLUSTER FAILOVER"),
  "r1a runs CLUSTER FAILOVER": command("r1a", "CLUSTER FAILOVER"),
  "r0a runs CLUSTER FAILOVER FORCE": command("r0a", "CLUSTER FAILOVER FORCE"),
  "r1a runs CLUSTER FAILOVER FORCE": command("r1a", "CLUSTER FAILOVER FORCE"),
  "r0a runs CLUSTER FAILOVER while m1 is paused briefly": both(
    pause("m1", SHORT),
    command("r0a", "CLUSTER FAILOVER"),
  ),
  "the disk of m0 is full": fullDisk("m0"),
  "the disk of m1 is full": fullDisk("m1"),
  "m0 has a long pause and its clock jumps back": both(pause("m0", LONG), jumpClock("m0", -20_000)),
  "m1 has a long pause and its clock jumps back": both(pause("m1", LONG), jumpClock("m1", -20_000)),
  "the clock of m0 jumps forward": jumpClock("m0", 20_000),
  ...Object.fromEntries(
    ["m0", "m1", "r0a", "r1a", "m2"].flatMap((name) => [
      [`${name} crashes and restarts within the node timeout`, crash(name, SHORT)],
      [`${name} crashes and restarts after the node timeout`, crash(name, LONG)],
      [`${name} is paused briefly`, pause(name, SHORT)],
      [`${name} is paused for longer than the node timeout`, pause(name, LONG)],
      [`${name} is isolated`, isolate(name)],
    ]),
  ),
  ...Object.fromEntries(
    ["m0 m1", "m0 r0a", "m1 r1a", "m0 m2", "m1 m2", "r0a m1", "r1a m0"]
      .map((pair) => pair.split(" "))
      .map(([a = "", b = ""]) => [`${a} and ${b} cannot reach each other`, both(cut(a, b), cut(b, a))]),
  ),
};

async function migrateWithFault(bed: Testbed, phase: Phase, fault: Fault): Promise<void> {
  const { sim } = bed;
  requireUniqueEpochs(bed);
  await bed.fill("m0", SLOTS[1]!, 3);
  const writer = await SetWriter.start(bed, SLOTS[0], 200);
  await bed.cluster.untilHealthy();
  const move = await Export.start(bed, "m0", "m1");
  const reached = (): number => PHASES.findIndex((one) => one === move.job.phase);
  await bed.until(
    () => (phase === "taken" ? bed.claims("m1", SLOTS[0]!) : reached() >= PHASES.indexOf(phase)),
    10_000,
  );
  if (phase !== "taken" && sim.random.chance(0.5)) await sim.sleep(sim.random.below(20));
  await fault(bed);
  await sim.sleep(500);
  writer.stop();
  await verifyConvergence(bed);
  await writer.verify(bed.ownerOf(SLOTS[0]!)!, writer.acked);
  expect(bed.keyCount(bed.ownerOf(SLOTS[1]!)!, SLOTS[1]!)).toBe(3);
}

const LAYOUT = { replicas: [1, 1, 0], directives: DURABLE };

describe("a migration ends consistently when", () => {
  for (const [name, fault] of variants(Object.entries(FAULTS), 0, 3))
    bedScenario(`${name} just as the target takes the slots`, LAYOUT, (bed) =>
      migrateWithFault(bed, "taken", fault),
    );

  for (const [name, fault] of variants(Object.entries(FAULTS), 2, 7))
    bedScenario(`${name} in a random phase`, LAYOUT, (bed) =>
      migrateWithFault(bed, bed.sim.random.pick(PHASES.filter((phase) => phase !== "taken")), fault),
    );
});

scenario("a migration fails, and names the cause, if the target cannot write its AOF", async (sim) => {
  const { servers } = await startCluster(sim, { directives: { appendonly: "yes", appendfsync: "everysec" } });
  const [source, target] = [servers[0]!, servers[1]!];
  const slot = Number(await source.must("CLUSTER", "KEYSLOT", "b"));
  await source.must("SET", "b", 1);
  target.volume.capacityBytes = 0;
  expect(await migrateSlot(sim, source, target, slot).catch(String)).toContain("cannot write its AOF");
  expect(await source.call("GET", "b")).toBe("1");
});
