// Parses the command lines of `slotmesh rebalance`, `add-node`, `drain` and `failover`.
import { toUnicode } from "../../resp/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { MEASURES, type Options } from "../../admin/reshard/operation.ts";
import type { Operation } from "../command-line/commands.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import { readEntry } from "../command-line/connection.ts";
import { type Confirmation, readConfirmation } from "../dialogue.ts";

export interface CommandOptions extends Options, Confirmation {
  /** The node to connect to first. Any node of the cluster will do. */
  readonly entry: Target;
}

/**
 * Throws an OperatorError if the command line is invalid.
 * @param args the arguments after the subcommand, as byte strings (one character per byte)
 */
export function readOptions(operation: Operation, args: readonly string[]): CommandOptions {
  const flags = new Flags(operation, args);
  const [node = "", ...more] = flags.words;
  const wantsNode = operation !== "rebalance";
  if (wantsNode !== (node !== "") || more.length > 0)
    throw usageError(
      operation,
      wantsNode ? "expected exactly one node" : `unexpected argument ${toUnicode(flags.words[0]!)}`,
    );
  return {
    entry: readEntry(flags),
    node: toUnicode(node),
    by: MEASURES.find((known) => known === flags.value("by")) ?? "slots",
    weights: new Map(flags.all("weight").map(readWeight)),
    replicaOf: flags.text("replica-of"),
    ...readConfirmation(flags),
  };
}

function readWeight(text: string): [node: string, weight: number] {
  const [, node, weight] = /^(.+)=(\d+(?:\.\d+)?)$/.exec(toUnicode(text)) ?? [];
  if (node === undefined)
    throw new OperatorError(`--weight must have the form node=number, not ${toUnicode(text)}`);
  return [node, Number(weight)];
}
