// The reads that a replicator sends to a master.
import { ignoreErrorReply } from "../../../client/errors.ts";
import { bulkOf, itemsOf, textOf, timeMsIn } from "../../../client/replies.ts";
import { requestName } from "../../../client/command-link.ts";
import { readInfo } from "../../../client/info.ts";
import { type Info, infoFields } from "../../../resp/info-fields.ts";
import { nowMs } from "../../../io/clock.ts";
import { expireAtOf } from "../../source/live/key-server.ts";
import { MasterChanged, type SourceMaster } from "../../source/source-master.ts";
import type { KeyName } from "./changes.ts";

/** The default of 5 samples can overlook the large elements of a collection. */
const SIZE_SAMPLES = 100;

export interface KeyState {
  /** The DUMP payload. Undefined if the key does not exist. */
  readonly payload: Uint8Array | undefined;
  readonly expireAtMs: number | undefined;
  /** The state includes exactly the commands up to this replication offset. */
  readonly offset: number;
}

/** Estimates the time if TIME is denied. */
export async function readTimeMs(master: SourceMaster): Promise<number> {
  const timeMs = timeMsIn(await master.ask("TIME").catch(ignoreErrorReply));
  return Number.isNaN(timeMs) ? nowMs() + (master.shard.clock?.ms ?? 0) : Math.floor(timeMs);
}

export const readOffset = async (master: SourceMaster, replId: string): Promise<number> =>
  offsetIn(await readInfo(master, "replication"), master, replId);

/** An offset is meaningful only in the history that the replicator reads. */
function offsetIn(fields: Info, { shard }: SourceMaster, replId: string): number {
  if (fields.get("master_replid") !== replId)
    throw new MasterChanged(`the replication ID of ${shard.address} has changed`);
  return Number(fields.get("master_repl_offset"));
}

/** Estimates the memory of a value. Returns undefined if MEMORY USAGE is denied. Calls can be pipelined. */
export async function readSizeBytes(
  master: SourceMaster,
  { database, key }: KeyName,
): Promise<number | undefined> {
  return await master
    .askIn(database, "MEMORY", "USAGE", key, "SAMPLES", SIZE_SAMPLES)
    .then(Number, ignoreErrorReply);
}

/** Reads a key and the replication offset in one transaction. Calls can be pipelined. */
export async function readKey(
  master: SourceMaster,
  replId: string,
  { database, key }: KeyName,
): Promise<KeyState> {
  const { product, version = "" } = master.shard;
  const expiryCommand = product === "Redis" && Number.parseInt(version) < 7 ? "PTTL" : "PEXPIRETIME";
  const requests = [["MULTI"], ["INFO", "replication"], [expiryCommand, key], ["DUMP", key], ["EXEC"]];
  const [info, expiry, dump] = await master.query(async (link) => {
    const replies = await link.pipeline(requests, database);
    const results = replies.map((reply, i) => link.checked(requestName(requests[i]!), reply)).at(-1);
    return itemsOf(results).map((result) => link.checked("DUMP", result));
  });
  return {
    payload: dump === null ? undefined : bulkOf(dump),
    expireAtMs: expireAtOf(expiryCommand, Number(expiry), master.shard.clock?.ms),
    offset: offsetIn(infoFields(textOf(info)), master, replId),
  };
}
