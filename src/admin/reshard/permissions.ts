// Finds missing permissions before the first slot moves, so that an operation does not stop halfway.
import { NodeReplyError, OperatorError } from "../../client/errors.ts";
import { ACCESS_DENIED } from "../../migration/slot-export.ts";
import type { LiveNode } from "../live-cluster.ts";
import type { Method, Pair } from "./transfer/dialect.ts";

/** Returns the error reply to a request, or "" if it succeeds. */
async function errorOf(node: LiveNode, ...words: readonly string[]): Promise<string> {
  try {
    await node.ask(...words);
    return "";
  } catch (error) {
    if (error instanceof NodeReplyError) return error.reply;
    throw error;
  }
}

/**
 * Rejects if the operator may not run a CLUSTER subcommand. ACL DRYRUN would itself need a permission.
 * @param invalidArguments make the request fail without any effect
 */
export function requireCommand(
  node: LiveNode,
  subcommand: string,
  ...invalidArguments: readonly string[]
): Promise<void> {
  return requireAccess(node, ["CLUSTER", subcommand], invalidArguments);
}

async function requireAccess(
  node: LiveNode,
  command: readonly string[],
  invalidArguments: readonly string[],
): Promise<void> {
  const error = await errorOf(node, ...command, ...invalidArguments);
  if (/^(NOPERM|ERR unknown command)/.test(error))
    throw new OperatorError(`${node.address} denies ${command.join(" ")}, so no slots were moved: ${error}`);
}

/** Rejects if the operator or the source lacks a permission that the method needs. */
export async function requireMoveAccess(pair: Pair, method: Method): Promise<void> {
  const [source, target] = [pair.source.node, pair.target.node];
  switch (method) {
    case "MIGRATESLOTS":
      await requireCommand(source, "MIGRATESLOTS", "SLOTSRANGE", "none", "none", "NODE", "none");
      if (pair.source.dialect === "slotmesh") await requirePeerAccess(source, target);
      return;
    case "MIGRATION IMPORT":
      return await requireCommand(target, "MIGRATION", "IMPORT", "none", "none");
    case "key by key":
      for (const node of [source, target]) {
        await requireCommand(node, "SETSLOT", "none", "STABLE");
        await requireCommand(node, "COUNTKEYSINSLOT", "none");
      }
      await requireCommand(source, "GETKEYSINSLOT", "none", "none");
      // A user with access to the empty key has access to all keys.
      await requireAccess(source, ["MIGRATE"], ["none", "none", "", "none", "none"]);
      await requireAccess(target, ["SELECT"], ["none"]);
      return await requireAccess(target, ["RESTORE-ASKING"], ["", "none", ""]);
    default:
      return method satisfies never;
  }
}

/** Rejects if the target denies migrations from a slotmesh source. An older source cannot check this. */
async function requirePeerAccess(source: LiveNode, target: LiveNode): Promise<void> {
  const error = await errorOf(source, "CLUSTER", "SYNCSLOTS", "CHECK", target.id);
  if (error.includes(ACCESS_DENIED))
    throw new OperatorError(
      `${source.address} cannot migrate to ${target.address}, so no slots were moved: ${error.replace(/^ERR /, "")}`,
    );
}
