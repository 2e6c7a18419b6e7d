// Benchmark: 10 000 clients that connect or send at the same time, compared with the best installed peer.
//
// Redis reads all ready sockets and then replies to the newest request first, whereas slotmesh replies in the order
// of arrival. A PING at the end of a burst therefore shows Redis's shortest wait and slotmesh's longest. The time
// until the last reply does not depend on the order.
import { allowOpenFiles } from "../src/io/open-files.ts";
import type { Scope } from "../test/support/cleanup.ts";
import { encodeRequest } from "../test/support/resp.ts";
import { ReplyCounter } from "./generator/reply-counter.ts";
import { Sockets, STALL_MS } from "./generator/sockets.ts";
import { processorMs, withScope } from "./load.ts";
import { deploy } from "./peers/index.ts";
import { installedProducts, startProduct } from "./peers/products.ts";
import { type BenchedServer, untilIdle } from "./peers/rounds.ts";
import { compareWithBest, rotate } from "./peers/statistics.ts";
import { compact, type Findings, median, type Options, times } from "./report.ts";

const CLIENTS = { full: 10_000, quick: 100 };
/** The descriptors that a process needs besides those of the clients. */
const OTHER_FILES = 128;
/** The pause before the first burst, in which a server finishes the work for the new connections. */
const IDLE_MS = { full: 1500, quick: 0 };
const REPEATED_BURSTS = 10;

const GET = encodeRequest(["GET", "key"]);
const INFO = encodeRequest(["INFO"]);
const PING = encodeRequest(["PING"]);

const LOADS = ["connect and INFO", "first burst", "repeated bursts"] as const;
const MEASURES = [
  { field: "pingMs", label: "wait of a PING that follows the other requests, ms" },
  { field: "totalMs", label: "time until the last reply, ms" },
  { field: "processorUs", label: "CPU time per client, µs" },
] as const;

type Burst = Record<(typeof MEASURES)[number]["field"], number>;
type Round = Record<(typeof LOADS)[number], readonly Burst[]>;

/** Sends `request` on `count` sockets and then PING on one more. Waits for all replies. */
function sendBurst(sockets: Sockets, count: number, request: Uint8Array): { pingMs: number } {
  const counters = Array.from({ length: count + 1 }, () => new ReplyCounter());
  for (let i = 0; i < count; i++) sockets.write(i, request);
  sockets.write(count, PING);
  const pingAtMs = performance.now();
  let pingMs: number | undefined;
  for (let missing = count + 1; missing > 0;) {
    const readable = sockets.wait(STALL_MS);
    if (readable === 0) throw new Error("the server stopped replying");
    // The PING must not wait for the generator's reads of the other replies.
    for (let n = 0; n < readable; n++)
      if (sockets.readableAt(n) === count) pingMs ??= performance.now() - pingAtMs;
    for (let n = 0; n < readable; n++) {
      const index = sockets.readableAt(n);
      missing -= counters[index]!.count(sockets.input, sockets.read(index));
    }
  }
  return { pingMs: pingMs! };
}

async function measureRound(
  scope: Scope,
  server: BenchedServer,
  count: number,
  idleMs: number,
): Promise<Round> {
  const pid = server.pids[0]!;
  let sockets: Sockets | undefined;
  const measureBurst = (request: Uint8Array): Burst => {
    const [beforeMs, startedAtMs] = [processorMs(pid), performance.now()];
    sockets ??= new Sockets(scope, server.port, count + 1);
    const { pingMs } = sendBurst(sockets, count, request);
    const totalMs = performance.now() - startedAtMs;
    return { pingMs, totalMs, processorUs: ((processorMs(pid) - beforeMs) * 1000) / count };
  };
  const connecting = measureBurst(INFO);
  await Bun.sleep(idleMs);
  return {
    "connect and INFO": [connecting],
    "first burst": [measureBurst(GET)],
    "repeated bursts": Array.from({ length: REPEATED_BURSTS }, () => measureBurst(GET)),
  };
}

function present(rounds: ReadonlyMap<string, readonly Round[]>, count: number): Findings {
  const figures: Record<string, number> = {};
  const tables = MEASURES.map(({ field, label }) => ({
    title: `${count} clients at once: ${label}`,
    note: "each client sends one request per burst; the first burst follows an idle time; medians of interleaved rounds",
    columns: ["load", ...rounds.keys(), "ratio"],
    rows: LOADS.map((load) => {
      const valueOf = (round: Round): number =>
        round[load].reduce((sum, burst) => sum + burst[field], 0) / round[load].length;
      const series = new Map(Array.from(rounds, ([name, own]) => [name, own.map(valueOf)]));
      const cells = Array.from(series, ([name, values]) =>
        compact((figures[`${load}: ${name}, ${label}`] = median(values))),
      );
      const ratio = compareWithBest(series, "lower")?.ratio;
      if (ratio !== undefined) figures[`${load}: ratio, ${label}`] = ratio;
      return [load, cells, ratio === undefined ? "" : times(ratio)].flat();
    }),
  }));
  return { tables, figures };
}

/** Uses fewer clients if the limit on open files is too low. The tables' titles show the number. */
export function run({ isQuick, rounds }: Options): Promise<Findings> {
  const size = isQuick ? "quick" : "full";
  const wantedFiles = CLIENTS[size] + OTHER_FILES;
  const count = Math.min(wantedFiles, allowOpenFiles(wantedFiles)?.now ?? wantedFiles) - OTHER_FILES;
  if (count < 1) throw new Error("raise the limit on open files (ulimit -n)");
  const flags = { "cluster-enabled": "no", maxclients: count + 16, "tcp-backlog": 4096 };
  return withScope(async (scope) => {
    const servers = await Promise.all(
      installedProducts().map((product) =>
        deploy(scope, async () => [await startProduct(scope, product, flags)], product),
      ),
    );
    const results = new Map(servers.map(({ name }): [string, Round[]] => [name, []]));
    for (let round = 0; round < rounds; round++) {
      for (const server of rotate(servers, round)) {
        results
          .get(server.name)!
          .push(await withScope((inner) => measureRound(inner, server, count, IDLE_MS[size])));
        await untilIdle(server);
      }
    }
    return present(results, count);
  });
}
