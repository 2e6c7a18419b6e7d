// A quiet phase does not count towards the period of faults.
import { expect } from "bun:test";
import { scenario } from "../steps.ts";
import { CHAOS_MS, Pace } from "./pace.ts";

scenario("a quiet phase postpones actions and the end of the faults", async (sim) => {
  const pace = new Pace(sim);
  pace.start();
  void pace.keepQuiet(() => sim.sleep(2 * CHAOS_MS));
  expect([pace.isActive, pace.isOver]).toEqual([false, false]);
  await pace.sleep(1);
  expect(sim.nowMs).toBeGreaterThanOrEqual(2 * CHAOS_MS);
  expect(pace.isActive).toBe(true);
  await sim.sleep(CHAOS_MS);
  expect(pace.isOver).toBe(true);
});
