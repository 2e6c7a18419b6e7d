// The entry point of `slotmesh config set`.
import { isSecret } from "../../admin/settings/directive.ts";
import { ifUnchangedFor } from "../../admin/settings/rollout.ts";
import { setEverywhere } from "../../admin/settings/set.ts";
import { canSetProcessTitle, exit, setProcessTitle } from "../../io/process.ts";
import { readEntry } from "../command-line/connection.ts";
import { Flags, usageError } from "../command-line/flags.ts";
import { readConfirmation, TerminalUi } from "../terminal-ui.ts";

/** Precedes a value such as `-1`, which would otherwise be parsed as a flag. No argument can contain it. */
const VALUE_MARK = "\0";

/** @param args the arguments after `config`, as byte strings (one character per byte) */
export async function runConfig(args: readonly string[]): Promise<void> {
  const flags = new Flags(
    "config",
    args.map((arg, i) => (args[i - 2] === "set" && /^-[^-]/.test(arg) ? VALUE_MARK + arg : arg)),
  );
  const [action, name, value, address, ...more] = flags.words.map((word) => word.replace(VALUE_MARK, ""));
  if (action !== "set" || name === undefined || value === undefined || more.length > 0)
    throw usageError(
      "config",
      "expected set, a name, one value (quoted if it has spaces) and at most one address",
    );
  if (isSecret(name.toLowerCase()) && canSetProcessTitle) setProcessTitle("slotmesh config"); // hides the value from ps
  if (address !== undefined && !/(^|:)\d+$/.test(address))
    throw usageError("config", "the word after the value is not an address: quote a value that has spaces");
  const options = readConfirmation(flags);
  const request = { name, value, ifUnchanged: ifUnchangedFor(options) };
  await setEverywhere(await readEntry(flags, address), request, new TerminalUi(options));
  exit(0); // standard input may still be open
}
