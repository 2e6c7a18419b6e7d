// Tests pausing a fault domain, which owns the timers, sockets and callbacks of one node. No callback runs
// during the pause, and postponed callbacks run on resume.
import { expect, test } from "bun:test";
import { after, every, pause, soon } from "../../../src/io/clock.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";

test("callbacks postponed by a pause run in order on resume, unless they were cancelled", async () => {
  const domain = new FaultDomain(() => {});
  const calls: string[] = [];
  const begin = (): void => {
    soon(() => {
      calls.push("soon");
      cancelled.stop();
    });
    after(1, () => calls.push("after"));
    every(1, () => calls.push("every"));
  };
  domain.run(begin, undefined, undefined);
  const cancelled = domain.within(() => after(2, () => calls.push("cancelled")));
  domain.pause();
  domain.pause();
  domain.run((what) => calls.push(what), "run", undefined);
  await pause(20);
  expect(calls).toEqual([]);
  domain.resume();
  expect(calls).toEqual(["run", "soon", "after"]);
  domain.resume();
  while (!calls.includes("every")) await pause(1);
  domain.abort();
});

test("a domain that is aborted while paused drops its postponed callbacks", () => {
  const domain = new FaultDomain(() => {});
  domain.pause();
  domain.run(() => expect.unreachable(), undefined, undefined);
  domain.abort();
  domain.resume();
  domain.run(() => expect.unreachable(), undefined, undefined);
  expect(domain.hasEnded).toBe(true);
});
