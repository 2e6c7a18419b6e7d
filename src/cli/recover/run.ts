// The entry point of `slotmesh recover`.
import { exclusively } from "../../admin/host/operation-lock.ts";
import { type PrepareFill, recover } from "../../admin/recovery/recover.ts";
import { prepareFill } from "../../copy/restore/fill.ts";
import { exitWhenFlushed } from "../../io/process.ts";
import { connectCluster, readEntry } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { limitGarbage } from "../copy/command.ts";
import { provideEngine } from "../engine-build.ts";
import { readConfirmation, TerminalUi } from "../terminal-ui.ts";

/** A node that takes longer counts as lost, if the other nodes cannot reach it either. */
const REPLY_TIMEOUT_MS = 10_000;

/** @param args the arguments after `recover`, as byte strings (one character per byte) */
export async function runRecover(args: readonly string[]): Promise<void> {
  const flags = new Flags("recover", args);
  if (flags.words.length > 1) throw usageError("recover", "expected the address of one surviving node");
  const confirmation = readConfirmation(flags);
  const ui = new TerminalUi(confirmation);
  const path = flags.text("backup");
  if (path === "") throw usageError("recover", "--backup needs a directory");
  const cluster = await connectCluster(await readEntry(flags, flags.words[0]), REPLY_TIMEOUT_MS);
  const fill: PrepareFill | undefined =
    path === undefined
      ? undefined
      : (...plan) => {
          provideEngine("release");
          limitGarbage();
          const options = {
            path,
            skipsMemoryCheck: flags.has("skip-memory-check"),
            skipsUnsupported: flags.has("skip-unsupported"),
            allowsPartial: flags.has("allow-partial"),
          };
          return prepareFill(options, ...plan, ui);
        };
  const run = (): Promise<void> => recover(cluster, fill, ui);
  await (confirmation.isDryRun ? run() : exclusively(cluster, ui, run)).finally(() => ui.endProgress());
  if (confirmation.isDryRun) ui.printLine("Dry run: nothing was changed.");
  exitWhenFlushed(0);
}
