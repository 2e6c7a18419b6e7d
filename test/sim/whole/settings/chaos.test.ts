// Operators with wrong clocks apply users concurrently while nodes fail and the network splits. Each run's file has
// one user of its own, so a run that a majority has stored revokes the users of all runs that had ended before it.
import { expect } from "bun:test";
import type { Simulation } from "../../io/simulation.ts";
import type { Server } from "../server.ts";
import { cut, scenario } from "../steps.ts";
import { SettingsBed, tryLogin, usersFile } from "./bed.ts";

const FAULT_COUNT = 8;

class History {
  /** The users of the runs that have ended. */
  readonly #ended = ["revoked"];
  readonly revoked = new Set<string>();
  agreedCount = 0;
  #runCount = 0;

  constructor(private readonly bed: SettingsBed) {}

  async apply(entry: Server, operator: string): Promise<void> {
    const user = `user${++this.#runCount}`;
    const earlier = [...this.#ended];
    const output = await this.bed.apply(usersFile(user), entry, operator);
    this.#ended.push(user);
    if (!output.startsWith("The users now match") || output.includes("not cluster state")) return;
    this.agreedCount++;
    for (const name of earlier) this.revoked.add(name);
  }
}

/** A restarted node must never read keys for a user that was revoked before its start. */
async function restart(sim: Simulation, server: Server, history: History): Promise<void> {
  const revoked = [...history.revoked];
  server.start();
  for (const endAtMs = sim.nowMs + 3000; sim.nowMs < endAtMs && revoked.length > 0; await sim.sleep(50)) {
    const user = sim.random.chance(0.5) ? revoked.at(-1)! : sim.random.pick(revoked);
    const [login, size] = await tryLogin(server, user);
    if (login === "OK" && typeof size === "number") throw new Error(`${server.name} serves ${user}`);
  }
}

for (const isWritable of [false, true])
  scenario(
    `no fault undoes a revocation, with a ${isWritable ? "writable" : "read-only"} file`,
    async (sim) => {
      const { random } = sim;
      const bed = await SettingsBed.start(sim, { masters: random.pick([3, 4]), isWritable });
      const history = new History(bed);
      const operators = Array.from({ length: 3 }, () => bed.newOperator());
      for (const host of operators) sim.clockOffsetsMs.set(host, random.below(120_000) - 60_000);
      const applyConcurrently = () =>
        Promise.all(
          operators.map(async (operator) => {
            await sim.sleep(random.pick([0, random.below(5), random.below(1500)]));
            await history.apply(random.pick(bed.servers), operator);
          }),
        );
      await history.apply(bed.servers[0]!, operators[0]!);
      for (let i = 0; i < FAULT_COUNT; i++) {
        const side = random.shuffle([...bed.servers]).slice(0, 1 + random.below(4));
        const rest = bed.servers.filter((server) => !side.includes(server));
        const applying = applyConcurrently();
        await sim.sleep(random.below(8));
        const heals = [cut(sim, side, rest), cut(sim, rest, side)];
        for (const operator of operators)
          for (const { host } of random.pick([side, side, rest, []]))
            heals.push(sim.network.route(operator, host).cut());
        const victims = side.filter(() => random.chance(0.5));
        for (const server of victims) server.losePower();
        await applying;
        const restarts = Promise.all(victims.map((server) => restart(sim, server, history)));
        await sim.sleep(random.pick([0, 2500]));
        for (const heal of heals) heal();
        await restarts;
        await bed.cluster.untilHealthy(60_000);
        const names = (await bed.usersByNode()).flatMap((users) => users.split(" "));
        expect(names.filter((name) => history.revoked.has(name))).toEqual([]);
      }
      expect(history.agreedCount).toBeGreaterThan(1);
      await applyConcurrently();
      const [users] = await bed.usersByNode();
      await bed.restartAll();
      expect(new Set(await bed.usersByNode())).toEqual(new Set([users!]));
    },
  );
