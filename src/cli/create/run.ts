// The entry point of `slotmesh create`.
import { connectionHint } from "../../admin/text/connection-hints.ts";
import { createCluster } from "../../admin/formation/create.ts";
import { OperatorError } from "../../client/errors.ts";
import { LinkPool } from "../../client/link-pool.ts";
import type { Target } from "../../client/resp-client.ts";
import { exit, printError } from "../../io/process.ts";
import { readEntries } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { profileOf } from "../command-line/profile.ts";
import { readConfirmation, TerminalUi } from "../terminal-ui.ts";

const REPLY_TIMEOUT_MS = 10_000;

/** @param args the arguments after `create`, as byte strings (one character per byte) */
export async function runCreate(args: readonly string[]): Promise<void> {
  let nodes: readonly Target[] = [];
  try {
    const flags = new Flags("create", args);
    const replicas = flags.text("replicas") ?? "1";
    if (flags.words.length === 0 && !profileOf(flags)?.addresses.length)
      throw usageError("create", "expected the addresses of the nodes");
    if (!/^\d{1,3}$/.test(replicas))
      throw usageError("create", `--replicas must be a count, not ${replicas}`);
    nodes =
      flags.words.length === 0 ? readEntries(flags) : flags.words.flatMap((word) => readEntries(flags, word));
    const { ask } = new LinkPool(() => nodes[0]!, REPLY_TIMEOUT_MS);
    const ui = new TerminalUi(readConfirmation(flags));
    await createCluster(ask, { nodes, replicas: Number(replicas) }, ui);
    exit(0); // standard input may still be open
  } catch (error) {
    if (!(error instanceof OperatorError)) throw error;
    const hint = nodes[0] === undefined ? "" : connectionHint(error.message, nodes[0]);
    printError(`slotmesh create: ${error.message}${hint}\n`);
    exit(1);
  }
}
