// Part of the `drops` benchmark: the worst latency of another client during CLUSTER FLUSHSLOT, a group's first
// XREADGROUP CLAIM, and trims under DELREF or ACKED, beside the peer that has the command.
import type { Scope } from "../test/support/cleanup.ts";
import { Client } from "../test/support/client.ts";
import { slotOf } from "../test/support/load/slots.ts";
import { hasPeer, type PeerName } from "../test/support/peers.ts";
import { ourTarget, peerTarget, type Target, withScope } from "./load.ts";
import { waitsDuring } from "./probe.ts";
import { type Findings, type Options, selectRows } from "./report.ts";

const ELEMENTS = 2_000_000;
const PER_SCRIPT = 10_000;
/** The measurement continues this long after the reply, to include freeing memory in the background. */
const AFTER_MS = 500;
const KEY = "{t}big";

/** Each runs for the numbers `i` of all elements. Entries are delivered and acknowledged a hundred at a time. */
const SET = "redis.call('SET', '{t}' .. i, 'value')";
const deliverAndAcknowledge = (condition: string): string => `
  local id = redis.call('XADD', KEYS[1], i, 'field', 'value')
  if ${condition} then ids[#ids + 1] = id end
  if i % 100 == 0 then
    redis.call('XREADGROUP', 'GROUP', 'g', 'c' .. i % 700, 'STREAMS', KEYS[1], '>')
    if #ids > 0 then redis.call('XACK', KEYS[1], 'g', unpack(ids)) end
    ids = {}
  end`;
const DELIVER = deliverAndAcknowledge("false");

interface Row {
  readonly name: string;
  readonly peer: PeerName;
  /** Lua code. */
  readonly fill: string;
  readonly request: string;
}

const ROWS: readonly Row[] = [
  { name: "FLUSHSLOT", peer: "valkey", fill: SET, request: `CLUSTER FLUSHSLOT ${slotOf(KEY)} ASYNC` },
  {
    name: "first CLAIM",
    peer: "redis",
    fill: DELIVER,
    request: `XREADGROUP GROUP g c COUNT 10 CLAIM 0 STREAMS ${KEY} >`,
  },
  {
    name: "XTRIM DELREF, all pending",
    peer: "redis",
    fill: DELIVER,
    request: `XTRIM ${KEY} MAXLEN 1 DELREF`,
  },
  {
    name: "XADD ACKED, oldest pending",
    peer: "redis",
    fill: deliverAndAcknowledge("i > 1"),
    request: `XADD ${KEY} ACKED MAXLEN 10 * field value`,
  },
  {
    name: "XTRIM ACKED, 1 % pending",
    peer: "redis",
    fill: deliverAndAcknowledge("i % 100 ~= 1"),
    request: `XTRIM ${KEY} MAXLEN 1 ACKED`,
  },
];

/** Returns the worst latency and the request's own duration. */
async function measureRow(
  scope: Scope,
  { port }: Target,
  row: Row,
  elements: number,
): Promise<[number, number]> {
  const client = await Client.open(port);
  scope.defer(() => client.close());
  await client.must("XGROUP", "CREATE", KEY, "g", 0, "MKSTREAM");
  const script = `local ids = {} for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do ${row.fill} end`;
  for (let i = 0; i < elements; i += PER_SCRIPT)
    await client.must("EVAL", script, 1, KEY, i + 1, i + PER_SCRIPT);
  await client.must(
    "CONFIG",
    "SET",
    "auto-aof-rewrite-percentage",
    0,
    "appendfsync",
    "everysec",
    "appendonly",
    "yes",
  );
  while (/aof_rewrite_(in_progress|scheduled):1/.test(String(await client.must("INFO", "persistence"))))
    await Bun.sleep(50);
  let durationMs = 0;
  const { worstMs } = await waitsDuring(port, async () => {
    const startMs = performance.now();
    await client.must(...row.request.split(" "));
    durationMs = performance.now() - startMs;
    await Bun.sleep(AFTER_MS);
  });
  return [worstMs, durationMs];
}

export async function measureSlowCommands(options: Options): Promise<Findings> {
  const elements = options.isQuick ? ELEMENTS / 50 : ELEMENTS;
  const rows: string[][] = [];
  const figures: Record<string, number> = {};
  for (const row of selectRows(ROWS, options)) {
    const theirs = hasPeer(row.peer)
      ? await withScope(async (scope) => measureRow(scope, await peerTarget(scope, row.peer), row, elements))
      : undefined;
    const ours = await withScope(async (scope) => measureRow(scope, await ourTarget(scope), row, elements));
    const cells = [0, 1].flatMap((i) => [theirs?.[i]?.toFixed(1) ?? "-", ours[i]!.toFixed(1)]);
    rows.push([row.name, row.peer, ...cells]);
    figures[`worst ms: ${row.name}`] = ours[0];
  }
  const table = {
    title: "worst latency during slow commands",
    note: `${elements} keys of one slot or entries of one stream, with an AOF; worst PING latency and the command's duration in ms`,
    columns: ["what", "peer", "worst, peer", "worst, slotmesh", "duration, peer", "duration, slotmesh"],
    rows,
  };
  return { tables: [table], figures };
}
