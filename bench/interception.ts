// Benchmark: what `slotmesh/intercept` costs a test under Node, when it is used and when it is not. It needs dist/.
import { execFileSync } from "node:child_process";
import type { Scope } from "../test/support/cleanup.ts";
import { ROOT, startRedis7 } from "../test/support/servers.ts";
import { withScope } from "./load.ts";
import { median, type Options, pairedRatio, type Table, times } from "./report.ts";

const PAIRS = 20_000;
/** One load is short and noisy, so a round has several. */
const LOADS_PER_ROUND = 3;

/** Runs a function body in a new process, and returns its result. */
function evaluate(type: string, body: string): number {
  const program = `(async () => { ${body} })().then((result) => console.log(String(result)));`;
  return Number(
    execFileSync("node", [`--input-type=${type}`, "--eval", program], { cwd: ROOT, encoding: "utf8" }),
  );
}

/** Returns the microseconds for one SET and one GET, after as many for warming up. */
const measureRequests = (setup: string): number =>
  evaluate(
    "commonjs",
    `${setup}
    let startedAtMs;
    for (let i = -${PAIRS}; i < ${PAIRS}; i++) {
      if (i === 0) startedAtMs = performance.now();
      await redis.set("key:" + (i & 1023), "value");
      if ((await redis.get("key:" + (i & 1023))) !== "value") throw new Error("wrong reply");
    }
    redis.disconnect();
    return ((performance.now() - startedAtMs) * 1000) / ${PAIRS};`,
  );

async function compareRequests(
  scope: Scope,
  rounds: number,
  figures: Record<string, number>,
): Promise<Table> {
  const { port } = await startRedis7(scope);
  const setups = Object.entries({
    "redis-server on loopback": `const redis = new (require("ioredis"))(${port}, "127.0.0.1");`,
    "slotmesh/intercept": `require("slotmesh/intercept"); const redis = new (require("ioredis"))();`,
    "ioredis-mock": `const redis = new (require("ioredis-mock"))();`,
  });
  const samples = Array.from({ length: rounds }, () => setups.map(([, setup]) => measureRequests(setup)));
  const valuesOf = (subject: number): number[] => samples.map((round) => round[subject]!);
  const rows = setups.map(([name], i) => {
    const us = (figures[`${name}: awaited SET and GET, µs`] = median(valuesOf(i)));
    return [name, us.toFixed(1), times(pairedRatio(valuesOf(0), valuesOf(i)))];
  });
  return {
    title: "an awaited SET and GET with ioredis under Node",
    note: `medians of ${rounds} alternating rounds of ${PAIRS} pairs`,
    columns: ["", "µs", "speed against redis-server"],
    rows,
  };
}

function measureUnusedLine(count: number, figures: Record<string, number>): Table {
  const rows = Object.entries({ module: "await import", commonjs: "require" }).map(([type, load]) => {
    const body = `const atS = process.uptime(); ${load}("slotmesh/intercept"); return (process.uptime() - atS) * 1000;`;
    const ms = median(Array.from({ length: count }, () => evaluate(type, body)));
    figures[`unused slotmesh/intercept, ${type}, ms`] = ms;
    return [type, ms.toFixed(1)];
  });
  const note = `medians of ${count} new processes`;
  return {
    title: "loading slotmesh/intercept under Node, without a connection",
    note,
    columns: ["", "ms"],
    rows,
  };
}

export async function compareInterception(
  { rounds }: Options,
  figures: Record<string, number>,
): Promise<Table[]> {
  return [
    await withScope((scope) => compareRequests(scope, rounds, figures)),
    measureUnusedLine(rounds * LOADS_PER_ROUND, figures),
  ];
}
