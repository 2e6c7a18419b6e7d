// Rewrites AOFs, and runs `restore --before-flush` in the test's process, which is much cheaper than the command.
import { Flags } from "../../../src/cli/command-line/flags.ts";
import { readSelection } from "../../../src/cli/copy/command.ts";
import { readStopPoint } from "../../../src/cli/copy/stop-point.ts";
import { restore, type RestoreReport } from "../../../src/copy/restore/restore.ts";
import { info } from "../cluster.ts";
import { eventually } from "../eventually.ts";
import type { TestDeployment } from "./deployments.ts";
import { RecordingUi } from "./operator-ui.ts";

/** Removes the history from the AOF of each master. */
export async function rewriteAofs(deployment: TestDeployment): Promise<void> {
  await deployment.onMasters("BGREWRITEAOF");
  for (const { port } of deployment.masters)
    await eventually(async () => {
      const fields = await info(port, "persistence");
      return fields["aof_rewrite_in_progress"] === "0" && fields["aof_rewrite_scheduled"] === "0";
    });
}

/**
 * Restores the AOFs of the source's masters, and confirms the plan unless `line` has `--dry-run`.
 * @param line further flags of `restore`, separated by spaces
 * @param target Default: the source.
 */
export async function undoFlush(
  source: TestDeployment,
  line = "",
  target: { readonly port: number } = source,
  onPlan?: () => Promise<boolean>,
): Promise<RestoreReport & { readonly output: string }> {
  const flags = new Flags("restore", `--before-flush ${line}`.trim().split(" "));
  const [path, ...morePaths] = source.masters.map(({ dir }) => dir);
  const ui = new RecordingUi(onPlan ?? (() => !flags.has("dry-run")));
  const options = {
    path: path!,
    morePaths,
    stop: readStopPoint(flags, "restore"),
    entry: { host: "127.0.0.1", port: target.port },
    selection: readSelection(flags),
    replaces: flags.has("replace"),
    keepsExisting: flags.has("keep-existing"),
    conflictPrefix: flags.value("conflict-prefix"),
    allowsPartial: flags.has("allow-partial"),
  };
  const report = await restore(options, ui);
  if (!report.ok) throw new Error(`the restore failed:\n${ui.text}`);
  return { ...report, output: ui.text };
}
