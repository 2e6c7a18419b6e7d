// Parses the command lines of `slotmesh rebalance`, `add-node` and `drain`.
import { environment } from "../../io/process.ts";
import { bytesOf, fromUnicode, toUnicode } from "../../resp/byte-text.ts";
import type { Target } from "../../client/resp-client.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { MEASURES, type Options } from "../../admin/reshard/operation.ts";
import type { Operation } from "../command-line/commands.ts";
import { OperatorError } from "../../admin/operator-error.ts";
import { parseAddress } from "../../admin/live-cluster.ts";

export interface CommandOptions extends Options {
  /** The node to connect to first. Any node of the cluster will do. */
  readonly entry: Target;
  /** True with `--yes`: do not ask for confirmation. */
  readonly skipsConfirmation: boolean;
  /** True with `--dry-run`: only show the plan. */
  readonly isDryRun: boolean;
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
  const replicaOf = flags.value("replica-of");
  return {
    entry: readEntry(flags),
    node: toUnicode(node),
    by: MEASURES.find((known) => known === flags.value("by")) ?? "slots",
    weights: new Map(flags.all("weight").map(readWeight)),
    replicaOf: replicaOf === undefined ? undefined : toUnicode(replicaOf),
    skipsConfirmation: flags.has("yes"),
    isDryRun: flags.has("dry-run"),
  };
}

/** Returns the first node's address and credentials. Throws an OperatorError if the port is invalid. */
export function readEntry(flags: Flags): Target {
  const host = toUnicode(flags.value("host") ?? "127.0.0.1");
  const password = flags.value("pass") ?? fromUnicode(environment("REDISCLI_AUTH"));
  return {
    ...parseAddress(toUnicode(flags.value("port") ?? "8001"), host),
    username: flags.value("user"),
    password: password === "" ? undefined : bytesOf(password),
  };
}

function readWeight(text: string): [node: string, weight: number] {
  const [, node, weight] = /^(.+)=(\d+(?:\.\d+)?)$/.exec(toUnicode(text)) ?? [];
  if (node === undefined)
    throw new OperatorError(`--weight must have the form node=number, not ${toUnicode(text)}`);
  return [node, Number(weight)];
}
