// Finds out which module types a server stores, and which it cannot store.
import { errorReplyOf, ignoreErrorReply, OperatorError } from "../client/errors.ts";
import { readInfo } from "../client/info.ts";
import { type ModuleType, MODULE_TYPES, modulesText, typesText } from "../rdb/module-types.ts";
import { TYPES_IN_USE_FIELD } from "../replication/rdb-support.ts";
import type { CommandLink } from "../client/command-link.ts";
import { fieldOf, isError, itemsOf } from "../client/replies.ts";
import type { RawReply } from "../resp/reply-reader.ts";
import type { LiveNode } from "./live-cluster.ts";

/** Returns the types of which a server has values. Only slotmesh reports them, in INFO replication. */
export function typesInUse(info: ReadonlyMap<string, string> | undefined): ModuleType[] {
  const names = info?.get(TYPES_IN_USE_FIELD)?.split(" ") ?? [];
  return MODULE_TYPES.filter(({ name }) => names.includes(name));
}

/** Like `typesInUse`. Returns no types if the node denies INFO. */
export async function readTypesInUse(node: LiveNode): Promise<ModuleType[]> {
  return typesInUse(await readInfo(node, "replication").catch(ignoreErrorReply));
}

/**
 * Returns the types that the server cannot store. Sends one command per type, without arguments. A server checks
 * the name and the arity before the permissions, so any user can ask, and ACL LOG records nothing.
 */
export async function missingTypes(
  server: Pick<CommandLink, "ask">,
  types: readonly ModuleType[] = MODULE_TYPES,
): Promise<ModuleType[]> {
  const isUnknown = (error: unknown): boolean => {
    const reply = errorReplyOf(error);
    if (reply === undefined || /^(NOAUTH|DENIED) /.test(reply)) throw error;
    return reply.startsWith("ERR unknown command");
  };
  const isMissing = await Promise.all(
    types.map(({ probe }) => server.ask(probe).then(() => false, isUnknown)),
  );
  return types.filter((_, i) => isMissing[i]);
}

/** Returns false if a reply to TS.INFO shows that the key is neither the source nor the destination of a compaction rule. */
export function mayHaveRules(info: RawReply): boolean {
  if (isError(info)) return !info.message.includes("does not exist");
  return itemsOf(fieldOf(info, "rules")).length > 0 || fieldOf(info, "sourceKey") !== null;
}

/** Rejects with an OperatorError if promoting the replica would lose keys whose type it lacks. */
export async function requireTypesOf(master: LiveNode, replica: LiveNode): Promise<void> {
  const missing = await missingTypes(replica, await readTypesInUse(master));
  if (missing.length > 0)
    throw new OperatorError(
      `${replica.address} cannot store the ${typesText(missing)} of ${master.address}, so a failover would lose them. ` +
        `Promote another replica, or replace this one with slotmesh or a server with ${modulesText(missing)}.`,
    );
}
