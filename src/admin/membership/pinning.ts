// Turns pinned databases on for a node that `slotmesh add-node` adds to a cluster that has them.
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { decodeEntry } from "../../config/shared/entries.ts";
import type { LiveNode } from "../live-cluster.ts";
import type { OperatorUi } from "../operator-ui.ts";
import {
  readSettings,
  rewriteConfiguration,
  validateSettings,
  writeSettings,
} from "../settings/node-settings.ts";
import { readEntries } from "../settings/shared.ts";
import { ENABLE_PINNING, highestPinnedIn, PINNED_DIRECTIVE, readPinnedInfo } from "../pinned/databases.ts";

const PINNING = new Map([[PINNED_DIRECTIVE, "yes"]]);

/** Returns true if the node must get the directive. Rejects with an OperatorError if the node would reject it. */
export async function needsPinning(node: LiveNode, masters: readonly LiveNode[]): Promise<boolean> {
  const [own, ...others] = await Promise.all([node, ...masters].map(readPinnedInfo));
  const highest = Math.max(...others.map(highestPinnedIn));
  if (highest === 0 || highestPinnedIn(own) >= highest) return false;
  await validateSettings(node, PINNING).catch((error: unknown) => {
    if (!(error instanceof NodeReplyError)) throw error;
    throw new OperatorError(
      `the cluster has pinned databases, but ${node.address} rejects ${PINNED_DIRECTIVE} yes. Nothing was changed.\n` +
        `Start a slotmesh node with that directive. If no application uses these databases, you can instead run: slotmesh config set ${PINNED_DIRECTIVE} no`,
    );
  });
  const settings = await readSettings(node, "databases").catch(ignoreErrorReply);
  if (Number(settings?.get("databases")) <= highest)
    throw new OperatorError(
      `${node.address} cannot store all pinned databases of the cluster: start it with databases ${highest + 1}`,
    );
  return true;
}

/** Call it after the node has received the cluster state, which may contain the directive. */
export async function enablePinning(node: LiveNode, ui: OperatorUi): Promise<void> {
  await writeSettings(node, PINNING);
  if ((await readEntries(node)).some((entry) => decodeEntry(entry).name === PINNED_DIRECTIVE)) return;
  if ((await rewriteConfiguration(node).catch(ignoreErrorReply)) !== true)
    ui.printLine(
      `Warning: ${node.address} has no writable configuration file for ${PINNED_DIRECTIVE}. Before it restarts, run: ${ENABLE_PINNING}`,
    );
}
