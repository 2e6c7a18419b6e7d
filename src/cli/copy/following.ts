// The terminal side of `slotmesh import --follow` after the first copy: status lines, and Ctrl-C.
import { count, sizeText } from "../../base/numbers.ts";
import type { FollowStatus, LoopOptions } from "../../copy/follow/loop.ts";
import { monotonicMs } from "../../io/clock.ts";
import { SAME_SIGNAL_MS } from "../../io/process.ts";
import { terminalWidth } from "../../io/terminal.ts";
import type { TerminalUi } from "../terminal-ui.ts";
import { printJson } from "./command.ts";

/** The interval between status lines while the state stays the same. */
const STATUS_INTERVAL_MS = 10_000;

export function startFollowing(ui: TerminalUi, isJson: boolean): LoopOptions {
  const stopped = takeOverSignals(ui);
  // A script may wait for the words "safe to switch", so only a terminal gets them in advance.
  const signal =
    terminalWidth() === undefined ? "until switching is reported as safe" : 'for "safe to switch"';
  ui.printLine(`Following the source. To switch, first stop its writers, then wait ${signal}.`);
  let last: { readonly state: FollowStatus["state"]; readonly atMs: number } | undefined;
  const onStatus = (status: FollowStatus): void => {
    const { state, behind, unit } = status;
    const hasChanged = state !== last?.state;
    if (hasChanged && state === "safe")
      ui.printLine(
        "It is safe to switch if the writers are stopped: the target has every write. Press Ctrl-C to finish, then start the clients on the target.",
      );
    else if (hasChanged && last !== undefined)
      ui.printLine("Do not switch yet: the source is receiving writes again, or the import has stalled.");
    const isDue = hasChanged || monotonicMs() - last!.atMs >= STATUS_INTERVAL_MS;
    if (!ui.showOnTerminal(statusText(status)) && isDue) ui.printLine(statusText(status));
    if (!isDue) return;
    last = { state, atMs: monotonicMs() };
    if (isJson) printJson({ state, safeToSwitch: state === "safe", lag: behind, lagUnit: unit });
  };
  return { onStatus, stopped };
}

function statusText({ state, behind, unit }: FollowStatus): string {
  const lag = unit === "keys" ? count(behind, "key") : sizeText(behind);
  return `lag: ${lag}, ${state === "safe" ? "safe to switch" : "waiting for the source to be idle"}`;
}

/** Resolves at the first SIGINT or SIGTERM. A later one interrupts the command as usual. */
function takeOverSignals(ui: TerminalUi): Promise<void> {
  let firstAtMs: number | undefined;
  return new Promise((resolve) => {
    ui.onStopSignal = () => {
      if (firstAtMs === undefined) {
        firstAtMs = monotonicMs();
        ui.printLine("Copying the remaining writes. Press Ctrl-C again to abort.");
        resolve();
      } else if (monotonicMs() - firstAtMs >= SAME_SIGNAL_MS) ui.interrupt();
    };
  });
}
