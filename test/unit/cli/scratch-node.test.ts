// The warm-up's requests on their scratch node.
import { expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { VARIANTS } from "../../../src/cli/warm-up/requests.ts";
import { ScratchNode } from "../../../src/cli/warm-up/scratch-node.ts";
import { configure } from "../../../src/config/start.ts";
import { untilSoon } from "../../../src/io/clock.ts";
import { fileScope } from "../../support/cleanup.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("the requests succeed and leave nothing behind", async () => {
  const dir = tempDir(scope);
  const scratch = new ScratchNode(configure(["--dir", dir, "--appendonly", "yes"]));
  const { clients, domain, layers, memory } = scratch.node;
  scope.defer(() => domain.abort());
  const runRounds = async (count: number): Promise<number> => {
    for (let round = 0; round < count; round++) for (const _ of scratch.runRound(3)) await untilSoon();
    return memory.usedBytes;
  };
  const firstBytes = await runRounds(VARIANTS);
  // A capped stream takes a few kilobytes.
  expect((await runRounds(10 * VARIANTS)) - firstBytes).toBeLessThan(16_384);
  const { stats, table } = layers.base;
  expect(stats.totals.errorReplies).toBe(0);
  expect(stats.calls[table.named("publish")!.id]).toBe(3 * 11 * VARIANTS);
  expect(clients.count).toBe(0);
  expect(readdirSync(dir)).toEqual([]);
});
