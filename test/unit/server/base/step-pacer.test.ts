// Tests StepPacer, which schedules the steps of a long background task. The pacer pauses between steps while
// clients are active, limits how often it pauses, and sends pending replies before each step.
import { expect, test } from "bun:test";
import { untilSoon } from "../../../../src/io/clock.ts";
import type { Outlet } from "../../../../src/io/output/gathered-output.ts";
import { writeBatch } from "../../../../src/io/output/write-batch.ts";
import { Stats } from "../../../../src/server/base/stats.ts";
import { StepPacer } from "../../../../src/server/base/step-pacer.ts";

/** Waits for the next step, and returns true if the pacer paused before that step. */
async function pausesBeforeStep(pacer: StepPacer, meanwhile: () => void = () => {}): Promise<boolean> {
  const next = Promise.withResolvers<void>();
  let hasBegun = false;
  setImmediate(meanwhile);
  pacer.next(() => {
    hasBegun = true;
    next.resolve();
  });
  await untilSoon();
  const hasPaused = !hasBegun;
  await next.promise;
  return hasPaused;
}

test("the pacer pauses when clients have sent data", async () => {
  const stats = new Stats(0);
  const pacer = new StepPacer(stats, 0);
  const ask = (): void => void stats.totals.inputBytes++;
  const found = [
    await pausesBeforeStep(pacer),
    await pausesBeforeStep(pacer, ask),
    await pausesBeforeStep(pacer),
    await pausesBeforeStep(pacer, ask),
  ];
  expect(found).toEqual([false, true, false, true]);
});

test("the pacer runs for a minimum time between pauses, even if clients are always active", async () => {
  const stats = new Stats(0);
  const pacer = new StepPacer(stats, Infinity);
  const ask = (): void => void stats.totals.inputBytes++;
  expect([
    await pausesBeforeStep(pacer, ask),
    await pausesBeforeStep(pacer, ask),
    await pausesBeforeStep(pacer, ask),
  ]).toEqual([true, false, false]);
});

test("pending replies are sent before the next step", async () => {
  const written: string[] = [];
  const client: Outlet = {
    write: (bytes, from, to) => void written.push(Buffer.from(bytes.subarray(from, to)).toString()),
  };
  const pong = Buffer.from("+PONG");
  const atStep = Promise.withResolvers<readonly string[]>();
  new StepPacer(new Stats(0), Infinity).next(() => atStep.resolve([...written]));
  if (!writeBatch.take(client, pong, 0, pong.length)) client.write(pong, 0, pong.length);
  expect(await atStep.promise).toEqual(["+PONG"]);
});
