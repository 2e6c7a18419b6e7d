// The proxies of embedded clusters share one process, and each has its own fault domain.
import { expect, test } from "bun:test";
import { untilSoon } from "../../../src/io/clock.ts";
import { FaultDomain } from "../../../src/io/fault-domain.ts";
import { Outbox } from "../../../src/proxy/upstream/outbox.ts";

test("an outbox whose domain ends before the write does not affect other outboxes", async () => {
  const written: string[] = [];
  const [stopped, failing, running] = ["stopped", "failing", "running"].map((name) => {
    const domain = new FaultDomain(() => {});
    const write = () => {
      if (name === "failing") throw new Error("injected");
      written.push(name);
    };
    const outbox = domain.within(() => new Outbox({ write }, () => false));
    return { domain, send: () => domain.within(() => outbox.put(Uint8Array.of(1), 0, 1)) };
  });
  for (const each of [stopped, failing, running]) each!.send();
  stopped!.domain.abort();
  await untilSoon();
  running!.send();
  await untilSoon();
  expect(written).toEqual(["running", "running"]);
  expect([failing!.domain.hasEnded, running!.domain.hasEnded]).toEqual([true, false]);
});
