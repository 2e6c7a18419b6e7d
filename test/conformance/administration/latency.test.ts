// Compares the LATENCY command with redis-server: which events are recorded, and the format of the replies.
// Measured durations are ignored.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import type { Client } from "../../support/client.ts";
import { startSlotmesh, startRedis } from "../../support/servers.ts";

const scope = fileScope();
let clients: readonly [Client, Client];

beforeAll(async () => {
  const servers = await Promise.all([startRedis(scope), startSlotmesh(scope)]);
  clients = await Promise.all([servers[0].connect(), servers[1].connect()]);
}, 60_000);

/**
 * Sends a request to both servers and compares the replies, with all integers (timestamps and durations)
 * masked.
 */
async function expectAlike(...request: (string | number)[]): Promise<string> {
  const replies = await Promise.all(clients.map((client) => client.reply(...request)));
  const [expected, found] = replies.map(({ raw }) => raw.toString().replace(/^:\d+/gm, ":n"));
  expect({ request, reply: found }).toEqual({ request, reply: expected! });
  return found!;
}

test("an event that reaches latency-monitor-threshold is reported until LATENCY RESET", async () => {
  await expectAlike("LATENCY", "LATEST");
  await expectAlike("DEBUG", "SLEEP", 0.02); // the latency monitor is still disabled
  await expectAlike("LATENCY", "LATEST");
  await expectAlike("CONFIG", "SET", "latency-monitor-threshold", 1000); // longer than a preemption
  await expectAlike("DEBUG", "SLEEP", 1.01);
  await expectAlike("CONFIG", "SET", "latency-monitor-threshold", 0); // disable the monitor, so that a busy machine adds no events
  expect(await expectAlike("LATENCY", "LATEST")).toContain("command");
  await expectAlike("LATENCY", "HISTORY", "command");
  await expectAlike("LATENCY", "HISTORY", "COMMAND");
  await expectAlike("LATENCY", "HISTORY", "fork");
  await expectAlike("LATENCY", "GRAPH", "COMMAND");
  for (const client of clients) {
    expect(await client.text("LATENCY", "GRAPH", "command")).toMatch(
      /^command - high (\d+) ms, low \1 ms \(all time high \1 ms\)\n-{80}\n \n \n \n_\n \n\d\ns\n$/,
    );
    expect(await client.text("LATENCY", "DOCTOR")).toContain("command: 1 latency spikes");
  }
  await expectAlike("LATENCY", "RESET", "fork");
  await expectAlike("LATENCY", "RESET", "COMMAND", "command");
  await expectAlike("LATENCY", "LATEST");
});
