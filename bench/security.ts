// Benchmark: the CPU time that a restricted ACL user and TLS add to SET and GET, compared with redis-server.
import { Scope } from "../test/support/cleanup.ts";
import { ask } from "../test/support/client.ts";
import { freePort } from "../test/support/ports.ts";
import type { Flags } from "../test/support/servers.ts";
import { tempDir } from "../test/support/temp.ts";
import { TestCa, type TestCertificate } from "../test/support/tls.ts";
import { benchmarkArgs, fill, type Load, measure, ourTarget, redisTarget, type Target } from "./load.ts";
import { type Findings, median, type Options, pairedRatio, times } from "./report.ts";

const RULES = "on >secret ~key:* +@read +@write +config|get";

/** One way to connect to a server. */
interface Variant {
  readonly target: Target;
  readonly args: readonly string[];
}

/** Starts a server. Returns its variants: plain, as a restricted user, and over TLS. */
async function variantsOf(
  start: (flags: Flags) => Promise<Target>,
  tls: TestCertificate,
  keys: number,
): Promise<readonly Variant[]> {
  const port = await freePort();
  const target = await start({ ...tls.flags, "tls-port": port });
  await fill(target, keys);
  await ask(target, "ACL", "SETUSER", "app", ...RULES.split(" "));
  return [
    { target, args: [] },
    { target, args: ["--user", "app", "-a", "secret"] },
    { target: { ...target, port }, args: tls.cliArgs },
  ];
}

/** Returns the CPU microseconds per request of each variant in each round. A first round warms up the JIT. */
async function measureAll(variants: readonly Variant[], load: Load, rounds: number): Promise<number[][]> {
  const results = variants.map((): number[] => []);
  for (let round = 0; round <= rounds; round++) {
    for (const [i, { target, args }] of variants.entries()) {
      const { processorUs } = await measure(target, [...benchmarkArgs(load), ...args], load.command);
      if (round > 0) results[i]!.push(processorUs);
    }
  }
  return results;
}

export async function run({ isQuick, rounds }: Options): Promise<Findings> {
  const keys = isQuick ? 20_000 : 1_000_000;
  const loads = (["set", "get"] as const).flatMap((command) =>
    [1, 16].map((pipeline) => ({ command, pipeline, keys, requests: pipeline * (isQuick ? 5000 : 100_000) })),
  );
  const scope = new Scope();
  try {
    const tls = new TestCa(tempDir(scope)).issue();
    const ours = await variantsOf((flags) => ourTarget(scope, "bun", "slotmesh", flags), tls, keys);
    const theirs = await variantsOf((flags) => redisTarget(scope, flags), tls, keys);
    const figures: Record<string, number> = {};
    const rows: string[][] = [];
    for (const load of loads) {
      const results = await measureAll([...ours, theirs.at(-1)!], load, rounds);
      const [plain = [], restricted = [], secure = [], secureRedis = []] = results;
      const ratios = [pairedRatio(plain, restricted), pairedRatio(secureRedis, secure)] as const;
      const name = `${load.command.toUpperCase()} pipeline ${load.pipeline}`;
      figures[`${name}: CPU ratio of a restricted user`] = ratios[0];
      figures[`${name}: CPU ratio over TLS`] = ratios[1];
      rows.push([name, ...results.map((us) => median(us).toFixed(2)), ...ratios.map(times)]);
    }
    const columns = [
      "CPU us per request",
      "plain",
      "restricted",
      "TLS",
      "redis TLS",
      "plain/restricted",
      "redis TLS/TLS",
    ];
    const note = `medians of ${rounds} interleaved runs and of their ratios; the restricted user is "${RULES}"`;
    return { tables: [{ title: "ACL and TLS", note, columns, rows }], figures };
  } finally {
    await scope.close();
  }
}
