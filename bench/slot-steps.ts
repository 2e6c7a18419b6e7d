// Measures the fixed cost per slot of a redis-cli reshard: CLUSTER SETSLOT on the source, the target and the
// other masters, and CLUSTER GETKEYSINSLOT. The slots are empty, so no time is spent on keys.
import type { Scope } from "../test/support/cleanup.ts";
import type { Client } from "../test/support/client.ts";
import type { Argument } from "../test/support/resp.ts";
import { Masters, type Start } from "./masters.ts";
import { processorMs } from "./load.ts";
import { median } from "./report.ts";

export const STEPS = [
  "importing",
  "migrating",
  "get keys",
  "node, target",
  "node, source",
  "node, others",
] as const;

interface StepCosts {
  /** Median latency of each of `STEPS`, in microseconds. */
  readonly microseconds: readonly number[];
  /** CPU time per slot in microseconds: on the source, on the target and on one other master. */
  readonly processor: readonly number[];
}

/** Moves empty slots from the first master to the fourth, with the same requests as redis-cli. */
export async function stepCosts(scope: Scope, start: Start, slots: number): Promise<StepCosts> {
  const masters = await Masters.start(scope, start);
  const clients = await Promise.all(masters.servers.map((server) => server.connect()));
  const [source, second, third, target] = clients;
  const [from, to] = [masters.nodes[0]!.id, masters.nodes[3]!.id];
  const took = STEPS.map((): number[] => []);
  const time = async (
    step: (typeof STEPS)[number],
    client: Client,
    ...words: readonly Argument[]
  ): Promise<void> => {
    const beginMs = performance.now();
    const reply = await client.ask("CLUSTER", ...words);
    took[STEPS.indexOf(step)]!.push((performance.now() - beginMs) * 1000);
    if (typeof reply === "string" && reply !== "OK") throw new Error(`${words.join(" ")}: ${reply}`);
  };
  const pids = [masters.source, masters.target, masters.servers[1]!].map(({ child }) => child.pid);
  const before = pids.map(processorMs);
  for (let slot = 0; slot < slots; slot++) {
    await time("importing", target!, "SETSLOT", slot, "IMPORTING", from);
    await time("migrating", source!, "SETSLOT", slot, "MIGRATING", to);
    await time("get keys", source!, "GETKEYSINSLOT", slot, 10);
    await time("node, target", target!, "SETSLOT", slot, "NODE", to);
    await time("node, source", source!, "SETSLOT", slot, "NODE", to);
    for (const other of [second!, third!]) await time("node, others", other, "SETSLOT", slot, "NODE", to);
  }
  const processor = pids.map((pid, i) => ((processorMs(pid) - before[i]!) * 1000) / slots);
  return { microseconds: took.map(median), processor };
}
