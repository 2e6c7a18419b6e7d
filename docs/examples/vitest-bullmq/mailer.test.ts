import { Cluster } from "ioredis";
import { createTest } from "slotmesh/vitest";
import { expect, onTestFinished, vi } from "vitest";
import { startMailer } from "./mailer.ts";

const HOUR_MS = 3_600_000;
const WAIT = { timeout: 45_000 };

const test = createTest();

test("mails are sent before and after a master dies", async ({ cluster }) => {
  // With the ready check, a worker that reconnects during the outage never takes a job again.
  const redis = new Cluster(cluster.ports, { ...cluster.ioredisOptions, enableReadyCheck: false });
  onTestFinished(() => redis.disconnect());
  const send = vi.fn();
  const mailer = startMailer(redis, send);
  onTestFinished(mailer.close);

  await mailer.schedule("ann@example.com");
  await expect.poll(mailer.countSent, WAIT).toBe(1);

  await cluster.until("ok"); // the replica has every write
  await cluster.ownerOf("{mails}").kill();
  await cluster.clock.advance(20_000); // the nodes detect a dead master after 15 seconds

  await mailer.schedule("bob@example.com"); // waits until the client has found the new master
  await expect.poll(mailer.countSent, WAIT).toBe(2);
  expect(send.mock.calls).toEqual([["ann@example.com"], ["bob@example.com"]]);
});

test("a delayed mail is sent an hour later", async ({ server }) => {
  const send = vi.fn();
  const mailer = startMailer(server.ioredisOptions, send);
  onTestFinished(mailer.close);

  await mailer.schedule("ann@example.com", HOUR_MS);
  expect(await server.command("ZCARD", "{mails}:mails:delayed")).toBe(1);

  // BullMQ compares a job's time with the application's Date, and waits in a blocking command on the server.
  vi.setSystemTime(Date.now() + HOUR_MS);
  onTestFinished(() => void vi.useRealTimers());
  await server.clock.advance(HOUR_MS);

  await expect.poll(mailer.countSent, WAIT).toBe(1);
  expect(send.mock.calls).toEqual([["ann@example.com"]]);
});
