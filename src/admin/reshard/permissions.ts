// Finds missing permissions before the first slot moves, so that an operation does not stop halfway.
import { ACCESS_DENIED } from "../../migration/slot-export.ts";
import { type LiveNode, NodeReplyError } from "../live-cluster.ts";
import { OperatorError } from "../operator-error.ts";

/** Returns the error reply to a CLUSTER request, or "" if it succeeds. */
async function errorOf(node: LiveNode, ...words: readonly string[]): Promise<string> {
  try {
    await node.ask("CLUSTER", ...words);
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
export async function requireCommand(
  node: LiveNode,
  subcommand: string,
  ...invalidArguments: readonly string[]
): Promise<void> {
  const error = await errorOf(node, subcommand, ...invalidArguments);
  if (error.startsWith("NOPERM"))
    throw new OperatorError(`${node.address} denies CLUSTER ${subcommand}, so no slots were moved: ${error}`);
}

/** Rejects if the target denies migrations from a slotmesh source. An older source cannot check this. */
export async function requirePeerAccess(source: LiveNode, target: LiveNode): Promise<void> {
  const error = await errorOf(source, "SYNCSLOTS", "CHECK", target.id);
  if (error.includes(ACCESS_DENIED))
    throw new OperatorError(
      `${source.address} cannot migrate to ${target.address}, so no slots were moved: ${error.replace(/^ERR /, "")}`,
    );
}
