// Compares the keyspace notifications of random commands with Redis 8.8.
import { describe, expect, test } from "bun:test";
import { seeded } from "../../support/random.ts";
import { repetitions } from "../../support/repetitions.ts";
import { plain, printRequest } from "../../support/resp.ts";
import type { Server } from "../../support/servers.ts";
import { useServerPair } from "../harness/server-pair.ts";
import { isProbe, type Request } from "../harness/step.ts";
import { mixedStep } from "../keyspace/mixed.stream.ts";
import { vectorSetRequest } from "../types/vector-sets.stream.ts";

const STEPS = repetitions(3000, 30_000);
/** A message on this channel follows the events of each request. */
const END = "end";

/** Returns one line per request, with the events that the request caused. */
async function eventsOf(server: Server, requests: readonly Request[]): Promise<string[]> {
  const [writer, listener] = [await server.connect(), await server.connect()];
  await writer.ok("FLUSHALL");
  await writer.ok("CONFIG", "SET", "notify-keyspace-events", "EAmn");
  await writer.ok("DEBUG", "SET-ACTIVE-EXPIRE", 0);
  await listener.must("PSUBSCRIBE", "*");
  void (await writer.pipeline(requests.flatMap(({ args }) => [args, ["PUBLISH", END, ""]]))); // random requests may fail
  const lines: string[] = [];
  for (const { args } of requests) {
    const events: string[] = [];
    for (;;) {
      const [, , channel, key] = plain((await listener.read()).value) as string[];
      if (channel === END) break;
      events.push(`${channel!.replace("__keyevent", "")} ${key}`);
    }
    lines.push(`${events.join(", ")} after ${printRequest(args)}`);
  }
  return lines;
}

describe("keyspace notifications", () => {
  const pair = useServerPair("alone");
  test.each([
    ["commands", mixedStep],
    ["vector set commands", vectorSetRequest],
  ])("random %s cause the same events as in Redis 8.8", (_, generate) =>
    seeded(async (random) => {
      const steps = Array.from({ length: STEPS }, () => generate(random, "alone"));
      const requests = steps.filter((step): step is Request => !isProbe(step));
      const theirs = await eventsOf(pair.servers.theirs, requests);
      const ours = await eventsOf(pair.servers.ours, requests);
      const differences = ours.flatMap((line, i) =>
        line === theirs[i] ? [] : [`theirs ${theirs[i]}`, `ours ${line}`],
      );
      expect(differences).toEqual([]);
    }),
  );
});
