// Tests pausing a fault domain: no callback runs during the pause, and postponed callbacks run on resume.
import { expect, test } from "bun:test";
import { after, every, pause, soon } from "../../../src/io/clock.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";

test("what comes to a paused domain runs when it goes on, in order, unless it was taken back", async () => {
  const domain = new FaultDomain(() => {});
  const told: string[] = [];
  const begin = (): void => {
    soon(() => {
      told.push("soon");
      taken.stop();
    });
    after(1, () => told.push("after"));
    every(1, () => told.push("every"));
  };
  domain.run(begin, undefined, undefined);
  const taken = domain.within(() => after(2, () => told.push("taken back")));
  domain.pause();
  domain.pause();
  domain.run((what) => told.push(what), "run", undefined);
  await pause(20);
  expect(told).toEqual([]);
  domain.resume();
  expect(told).toEqual(["run", "soon", "after"]);
  domain.resume();
  while (!told.includes("every")) await pause(1);
  domain.abort();
});

test("a domain that is ended while it is paused has missed nothing", () => {
  const domain = new FaultDomain(() => {});
  domain.pause();
  domain.run(() => expect.unreachable(), undefined, undefined);
  domain.abort();
  domain.resume();
  domain.run(() => expect.unreachable(), undefined, undefined);
  expect(domain.hasEnded).toBe(true);
});
