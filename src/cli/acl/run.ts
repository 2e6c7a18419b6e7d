// The entry point of `slotmesh acl apply`.
import { LiveCluster } from "../../admin/live-cluster.ts";
import { ifUnchangedFor, ROLLOUT_TIMEOUT_MS } from "../../admin/settings/rollout.ts";
import { applyUsers } from "../../admin/users/apply.ts";
import { parseUsersFile } from "../../admin/users/definitions.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { exit, printError } from "../../io/process.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import { readEntry } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { readConfirmation, TerminalUi } from "../terminal-ui.ts";

/** @param args the arguments after `acl`, as byte strings (one character per byte) */
export async function runAcl(args: readonly string[]): Promise<void> {
  const flags = new Flags("acl", args);
  const [action, file, address, ...more] = flags.words;
  if (action !== "apply" || file === undefined || more.length > 0)
    throw usageError("acl", "expected apply, an ACL file and at most one address");
  const entry = await readEntry(flags, address);
  const path = toUnicode(file);
  const users = parseUsersFile(readEditedFile(path), path, (text) => printError(`Warning: ${text}\n`));
  const options = readConfirmation(flags);
  const ui = new TerminalUi(options);
  const cluster = await LiveCluster.connect(entry, ROLLOUT_TIMEOUT_MS);
  await applyUsers(cluster, users, ui, ifUnchangedFor(options));
  exit(0); // standard input may still be open
}
