// Reads the clients' data after a run.
import type { Argument, Plain } from "../../../support/resp.ts";
import type { Cluster } from "../cluster.ts";
import type { Connection } from "../connection.ts";
import {
  type Document,
  EMPTY_DOCUMENT,
  type FinalState,
  type Sample,
  type StoredValues,
  type TagHistory,
  type Write,
} from "./history.ts";
import { samplesOf } from "./series.ts";

export const numbersOf = (reply: Plain): number[] => (reply as Plain[]).map(Number);
export const documentOf = (reply: Plain): Document => JSON.parse(String(reply)) ?? EMPTY_DOCUMENT;

/** Reads all data of a hash tag from the owner of its slot. The cluster must be healthy. */
export async function readFinalState(cluster: Cluster, history: TagHistory): Promise<FinalState> {
  const owner = (await cluster.ownerOf(history.slot))!.connect();
  await owner.must("SELECT", history.database);
  return readFrom(owner, history).finally(() => owner.close());
}

/** Reads the elements and their attributes with a search, which is exact in so small a set. */
async function readVectors(owner: Connection, key: string): Promise<StoredValues> {
  const reply = (await owner.must("VSIM", key, "VALUES", 2, 1, 0, "COUNT", 1000, "WITHATTRIBS")) as string[];
  const entryAt = (i: number) => [Number(reply[2 * i]), { value: reply[2 * i + 1]!, ttlMs: -1 }] as const;
  return new Map(Array.from({ length: reply.length / 2 }, (_, i) => entryAt(i)));
}

async function readFrom(owner: Connection, history: TagHistory): Promise<FinalState> {
  const number = async (name: string): Promise<number> => Number(await owner.must("GET", history.key(name)));
  const list = async (name: string): Promise<number[]> =>
    numbersOf(await owner.must("LRANGE", history.key(name), 0, -1));
  /** Each name ends in an ID. `requestsOf` returns the requests for the value and for the time to live. */
  const values = async (names: Plain, requestsOf: (name: string) => Argument[][]): Promise<StoredValues> => {
    const stored = new Map<number, { value: string; ttlMs: number }>();
    const read = async (name: string): Promise<void> => {
      const [value, ttlMs] = await Promise.all(requestsOf(name).map((request) => owner.must(...request)));
      if (value !== null)
        stored.set(Number(name.split(":").at(-1)), { value: String(value), ttlMs: Number(ttlMs) });
    };
    await Promise.all((names as string[]).map(read));
    return stored;
  };
  const names = (await owner.must("KEYS", `*${history.tag}*:[0-9]*`)) as string[];
  const numbered = names.filter((name) => name === history.key(name.split(":").at(-1)!));
  const hash = history.key("hash");
  const members: Record<string, string> =
    JSON.parse(String(await owner.must("JSON.GET", history.key("members")))) ?? {};
  const [filter, cuckoo] = [history.key("filter"), history.key("cuckoo")];
  const presentIds = async (command: string, key: string, writes: readonly Write[]): Promise<number[]> => {
    const isPresent = await Promise.all(writes.map(({ id }) => owner.must(command, key, id)));
    return writes.filter((_, i) => isPresent[i] === 1).map(({ id }) => id);
  };
  const exists = async (key: string): Promise<boolean> => (await owner.must("EXISTS", key)) === 1;
  const cuckooCount = async (): Promise<number> => {
    const info = (await owner.must("CF.INFO", cuckoo)) as Plain[];
    return Number(info[info.indexOf("Number of items inserted") + 1]);
  };
  const samples = async (key: string): Promise<Sample[] | undefined> =>
    (await exists(key)) ? samplesOf(await owner.must("TS.RANGE", key, "-", "+")) : undefined;
  return {
    list: await list("list"),
    counter: await number("counter"),
    keys: await values(numbered, (key) => [
      ["GET", key],
      ["PTTL", key],
    ]),
    fields: await values(await owner.must("HKEYS", hash), (field) => [
      ["HGET", hash, field],
      ["HPTTL", hash, "FIELDS", 1, field],
    ]),
    from: await number("from"),
    to: await number("to"),
    ledger: await list("ledger"),
    queue: await list("queue"),
    jobs: (await Promise.all(history.jobs.map(({ id }) => list(`job${id}`)))).flat(),
    document: documentOf(await owner.must("JSON.GET", history.key("document"))),
    members: new Map(Object.entries(members).map(([id, value]) => [Number(id), { value, ttlMs: -1 }])),
    vectors: await readVectors(owner, history.key("vectors")),
    filter: {
      ids: await presentIds("BF.EXISTS", filter, history.additions),
      count: Number(await owner.must("BF.CARD", filter)),
    },
    cuckoo: {
      ids: await presentIds("CF.EXISTS", cuckoo, history.insertions),
      count: (await exists(cuckoo)) ? await cuckooCount() : 0,
    },
    series: {
      samples: (await samples(history.key("samples"))) ?? [],
      sums: await samples(history.key("sums")),
    },
  };
}
