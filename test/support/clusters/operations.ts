// Runs `rebalance`, `add-node` and `drain` in the test's process, which is much cheaper than starting the command.
import { addNode } from "../../../src/admin/membership/add-node.ts";
import { drain } from "../../../src/admin/membership/drain.ts";
import { rebalance } from "../../../src/admin/reshard/rebalance.ts";
import { connectCluster } from "../../../src/cli/command-line/connection.ts";
import { readOptions } from "../../../src/cli/reshard/options.ts";
import { RecordingUi } from "../copy/operator-ui.ts";

const OPERATIONS = { rebalance, "add-node": addNode, drain };

/**
 * Confirms the plan unless the line has `--dry-run`, and returns the output.
 * @param line the subcommand and its arguments, separated by spaces
 */
export async function operate(port: number, line: string): Promise<string> {
  const [name, ...args] = line.split(" ") as [keyof typeof OPERATIONS, ...string[]];
  const options = readOptions(name, [...args, "--port", String(port)]);
  const ui = new RecordingUi(() => !options.isDryRun);
  const cluster = await connectCluster(options.entry);
  await OPERATIONS[name](cluster, options, ui).finally(() => cluster.close());
  return ui.text;
}

/** Like `operate`, but returns the message with which the operation fails. Throws if the operation succeeds. */
export const refusalOf = (port: number, line: string): Promise<string> =>
  operate(port, line).then((output) => {
    throw new Error(`${line} succeeded:\n${output}`);
  }, String);
