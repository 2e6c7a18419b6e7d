// The entry point of `slotmesh rebalance`, `add-node`, `drain` and `failover`, which act on a running cluster.
import { ConnectionError } from "../../client/errors.ts";
import { exit } from "../../io/process.ts";
import { onOutputClosed } from "../../io/terminal.ts";
import { addNode } from "../../admin/membership/add-node.ts";
import { TerminalUi } from "../terminal-ui.ts";
import { drain } from "../../admin/membership/drain.ts";
import { failover } from "../../admin/failover.ts";
import { exclusively } from "../../admin/host/operation-lock.ts";
import { connectCluster } from "../command-line/connection.ts";
import { chooseEntry } from "../command-line/entry-choice.ts";
import type { Operation } from "../command-line/commands.ts";
import { readOptions } from "./options.ts";
import { rebalance } from "../../admin/reshard/rebalance.ts";
import { rebalancePlacement } from "../../admin/placement/repair.ts";
import { watchLoad } from "../../admin/reshard/watch.ts";
import { moveDatabases } from "../../admin/reshard/database-moves.ts";

const RUN = { rebalance, "add-node": addNode, drain, failover } as const satisfies Record<Operation, unknown>;

/** @param args the arguments after the subcommand, as byte strings (one character per byte) */
export async function runOperation(operation: Operation, args: readonly string[]): Promise<void> {
  const options = readOptions(operation, args);
  const ui = new TerminalUi(options);
  if (options.isWatching) onOutputClosed(() => ui.interrupt());
  const entry = await chooseEntry([options.entry, ...options.otherEntries]);
  const cluster = await connectCluster(entry).catch((error: unknown) =>
    error instanceof ConnectionError && options.fallback
      ? connectCluster(options.fallback)
      : Promise.reject(error),
  );
  const variant = options.isPlacement ? rebalancePlacement : options.databases && moveDatabases;
  const run = (): Promise<void> => (variant ?? RUN[operation])(cluster, options, ui);
  if (options.isWatching) await watchLoad(cluster, options, ui, (work) => exclusively(cluster, ui, work));
  else if (operation === "failover" || options.isDryRun)
    await run(); // a failover may be urgent
  else await exclusively(cluster, ui, run);
  exit(0); // standard input may still be open
}
