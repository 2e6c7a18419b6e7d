// The reads that a follower sends to a master.
import { byteText } from "../../../resp/byte-text.ts";
import type { ReplyError } from "../../../resp/errors.ts";
import { infoFields } from "../../../resp/info-fields.ts";
import { readReply, type ReplyValue } from "../../../resp/reply-reader.ts";
import { ReplyScanner } from "../../../resp/reply-scanner.ts";
import { nowMs } from "../../../io/clock.ts";
import { ignoreErrorReply } from "../../../admin/live-cluster.ts";
import { expireAtOf } from "../../source/live/key-server.ts";
import { MasterChanged, type MasterLink } from "../../source/master-link.ts";
import type { KeyName } from "./changes.ts";

const LF = 10;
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
export async function readTimeMs(master: MasterLink): Promise<number> {
  const reply = await master.ask("TIME").catch(ignoreErrorReply);
  return Array.isArray(reply)
    ? Number(reply[0]) * 1000 + Math.floor(Number(reply[1]) / 1000)
    : nowMs() + (master.shard.clock?.ms ?? 0);
}

export const readOffset = async (master: MasterLink, replId: string): Promise<number> =>
  offsetIn(await master.ask("INFO", "replication"), master, replId);

/** An offset is meaningful only in the history that the follower reads. */
function offsetIn(info: ReplyValue, { shard }: MasterLink, replId: string): number {
  const fields = infoFields(String(info));
  if (fields.get("master_replid") !== replId)
    throw new MasterChanged(`the replication ID of ${shard.address} has changed`);
  return Number(fields.get("master_repl_offset"));
}

/** Selects a database for the requests that `ask` sends at once. Calls can be pipelined. */
export async function inDatabase<T>(master: MasterLink, database: number, ask: () => Promise<T>): Promise<T> {
  if (database === 0) return ask();
  return (
    await Promise.all([master.askEncoded("SELECT", database), ask(), master.askEncoded("SELECT", 0)])
  )[1];
}

/** Estimates the memory of a value. Returns undefined if MEMORY USAGE is denied. Calls can be pipelined. */
export async function readSizeBytes(
  master: MasterLink,
  { database, key }: KeyName,
): Promise<number | undefined> {
  const ask = (): Promise<ReplyValue> => master.ask("MEMORY", "USAGE", key, "SAMPLES", SIZE_SAMPLES);
  return await inDatabase(master, database, ask).then(Number, ignoreErrorReply);
}

/** Reads a key and the replication offset in one transaction. Calls can be pipelined. */
export async function readKey(
  master: MasterLink,
  replId: string,
  { database, key }: KeyName,
): Promise<KeyState> {
  const { product, version = "" } = master.shard;
  const expiryCommand = product === "Redis" && Number.parseInt(version) < 7 ? "PTTL" : "PEXPIRETIME";
  const replies = await inDatabase(master, database, () =>
    Promise.all([
      master.askEncoded("MULTI"),
      master.askEncoded("INFO", "replication"),
      master.askEncoded(expiryCommand, key),
      master.askEncoded("DUMP", key),
      master.askEncoded("EXEC"),
    ]),
  );
  const [info, expiry, dump] = itemsOf(replies[4], master);
  const isMissing = byteText(dump!, 0, 3) === "$-1";
  return {
    payload: isMissing ? undefined : dump!.subarray(dump!.indexOf(LF) + 1, -2),
    expireAtMs: expireAtOf(expiryCommand, Number(readReply(expiry!)), master.shard.clock?.ms),
    offset: offsetIn(readReply(info!), master, replId),
  };
}

/** Splits an encoded array without copying its items. Throws if an item is an error. */
function itemsOf(array: Uint8Array, master: MasterLink): Uint8Array[] {
  const scanner = new ReplyScanner();
  const items: Uint8Array[] = [];
  for (let at = array.indexOf(LF) + 1; at < array.length; at += items.at(-1)!.length) {
    const item = array.subarray(at, scanner.next(array, at));
    if (byteText(item, 0, 1) === "-") throw master.errorOf("DUMP", readReply(item) as ReplyError);
    items.push(item);
  }
  return items;
}
