// Refuses, before the first write, a target that cannot take the source. The probes have no effect: each either
// reads, or has invalid arguments.
import { count, sizeText } from "../../../base/numbers.ts";
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../../client/errors.ts";
import { readInfo } from "../../../client/info.ts";
import { librariesIn } from "../../../client/replies.ts";
import { keyText } from "../../../rdb/errors.ts";
import type { Part } from "../../../resp/encode.ts";
import { withoutArguments } from "../../../resp/errors.ts";
import { fieldsOf } from "../../../resp/reply-reader.ts";
import type { ConnectedMaster } from "../../connected-masters.ts";
import { rdbVersionOf } from "../../rdb-versions.ts";
import { WITHOUT_LIBRARIES } from "../libraries.ts";
import { MARKER_KEY, MARKER_NAME } from "../marker.ts";
import type { Needs } from "../needs.ts";
import { pinningAdvice } from "../routing/errors.ts";
import { readSetting } from "./contents.ts";

/** Returns the error reply to a request, or "" if it succeeds. */
async function errorOf(master: ConnectedMaster, ...request: readonly Part[]): Promise<string> {
  try {
    await master.ask(...request);
    return "";
  } catch (error) {
    if (error instanceof NodeReplyError) return withoutArguments(error.reply);
    throw error;
  }
}

const isDenial = (error: string): boolean => /^(NOPERM|ERR unknown (sub)?command)/.test(error);

export async function requireMaster(master: ConnectedMaster): Promise<void> {
  const hello = fieldsOf(await master.ask("HELLO", 2).catch(ignoreErrorReply));
  const replication = await readInfo(master, "replication").catch(ignoreErrorReply);
  if (hello.get("role") !== "replica" && replication?.get("role") !== "slave") return;
  const host = replication?.get("master_host");
  const named = host === undefined ? "" : ` (${host}:${replication?.get("master_port")})`;
  throw new OperatorError(`${master.address} is a replica. Name its master${named} as the target.`);
}

export async function requireDatabases(master: ConnectedMaster, { keysByDatabase }: Needs): Promise<void> {
  const missing: (readonly [number, number])[] = [];
  let reason = "";
  for (const [database, keys] of [...keysByDatabase].toSorted(([a], [b]) => a - b)) {
    if (database === 0 || keys === 0) continue;
    const error = await errorOf(master, "SELECT", database);
    if (error === "") await master.ask("SELECT", 0);
    else missing.push([database, keys]);
    reason ||= error;
  }
  if (missing.length === 0) return;
  const named = missing.map(([database, keys]) => `database ${database} (${count(keys, "key")})`).join(", ");
  const numbers = missing.map(([database]) => database);
  throw new OperatorError(
    `the source has keys in ${named}, which ${master.address} does not offer (${reason}). ` +
      `Pass ${numbers.map((database) => `--map-db ${database}=0`).join(" ")} to merge the keys into database 0, or --skip-db ${numbers.join(",")} to leave them out.${pinningAdvice(reason)}`,
  );
}

/**
 * A server checks permissions before it checks the slot, so any master can answer for any key.
 * @param needs default: only access to the marker is checked
 */
export async function requirePermissions(master: ConnectedMaster, needs?: Needs): Promise<void> {
  const probes: (readonly Part[])[] = [
    ["SET", MARKER_KEY, "", "INVALID"],
    ["GET", MARKER_KEY],
  ];
  // RESTORE is needed unless a first pass has shown that the source has no DUMP payloads.
  if (needs !== undefined && (needs.bySlot === undefined || needs.newestPayload !== undefined))
    probes.push(["RESTORE", MARKER_KEY, "invalid", ""]);
  if ((needs?.libraries?.size ?? 0) > 0) probes.push(["FUNCTION", "LOAD", "REPLACE", ""]);
  for (const probe of probes) {
    const error = await errorOf(master, ...probe);
    if (probe[0] === "FUNCTION" && master.proxyRemedy !== undefined && error.includes("proxy"))
      throw new OperatorError(
        `the source has function libraries, but ${master.proxyRemedy} Otherwise, ${WITHOUT_LIBRARIES}.`,
      );
    if (isDenial(error))
      throw new OperatorError(
        `${master.address} denies ${probe[0]}: ${error}. The user needs +@write, +get and access to the copied keys and to ${MARKER_NAME}, which marks an unfinished copy.`,
      );
  }
}

export async function requireValueSupport(master: ConnectedMaster, needs: Needs): Promise<void> {
  const { fieldExpiryKey, newestPayload, longestBulk } = needs;
  const server =
    master.product === undefined ? master.address : `${master.address} (${master.product} ${master.version})`;
  if (fieldExpiryKey !== undefined) {
    const error = await errorOf(master, "HPEXPIREAT", MARKER_KEY, "invalid", "FIELDS", 1, "");
    if (isDenial(error))
      throw new OperatorError(
        `key ${keyText(fieldExpiryKey)} is a hash with field expiries, which ${server} cannot store (${error}). Use slotmesh, Redis 7.4 or Valkey 9 as the target, or select only other keys with --match.`,
      );
  }
  if (
    master.product !== undefined &&
    newestPayload !== undefined &&
    newestPayload.value > rdbVersionOf(master)
  )
    throw new OperatorError(
      `key ${keyText(newestPayload.key)} needs RDB version ${newestPayload.value}, which ${server} cannot read. Use a newer target, or select only other keys with --match.`,
    );
  const name = "proto-max-bulk-len";
  const limit = await readSetting(master, name);
  if (longestBulk !== undefined && longestBulk.value > limit)
    throw new OperatorError(
      `key ${keyText(longestBulk.key)} has a value of ${sizeText(longestBulk.value)}, but the ${name} of ${master.address} is ${sizeText(limit)}. Raise that setting on the target.`,
    );
}

/** Returns the names of the source's libraries that the master has with other code. */
export async function differingLibraries(master: ConnectedMaster, { libraries }: Needs): Promise<string[]> {
  if (libraries === undefined || libraries.size === 0) return [];
  const reply = await master.askBytes("FUNCTION", "LIST", "WITHCODE").catch((error: unknown) => {
    const remedy = master.proxyRemedy === undefined ? "Grant it, or" : `${master.proxyRemedy} Otherwise,`;
    if (error instanceof NodeReplyError)
      error.message += `. The command shows whether a library would be overwritten. ${remedy} ${WITHOUT_LIBRARIES}.`;
    throw error;
  });
  const present = librariesIn(reply);
  return [...present.keys()].filter(
    (name) => libraries.has(name) && libraries.get(name) !== present.get(name),
  );
}
