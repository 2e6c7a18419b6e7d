// Asks the source for the keys of commands that are not in the command table, so that these keys can be recopied.
import { bytesOf } from "../../../base/byte-text.ts";
import { ignoreNodeFailure, OperatorError } from "../../../client/errors.ts";
import type { SourceMaster } from "../../source/source-master.ts";
import type { Change, Unit } from "./changes.ts";
import { commandText, type Translator, viewsOf } from "./translator.ts";

const hasUnknown = ({ changes }: Unit): boolean => changes.some(({ type }) => type === "unknown");

/** Even a lost connection ends the import, because the translator has passed the commands and cannot go back. */
export async function resolveUnknown(
  units: readonly Unit[],
  master: SourceMaster,
  translator: Translator,
): Promise<readonly Unit[]> {
  if (!units.some(hasUnknown)) return units;
  const resolve = async (change: Change): Promise<Change> => {
    if (change.type !== "unknown") return change;
    const { database, args } = change;
    const reply = await master.ask("COMMAND", "GETKEYS", ...viewsOf(args)).catch(ignoreNodeFailure);
    if (!Array.isArray(reply) || reply.length === 0)
      throw new OperatorError(
        `${master.shard.address} ran ${commandText(args, 2)}, which slotmesh does not know, and COMMAND GETKEYS there returned no keys to copy instead. Avoid that command, then run the import again.`,
      );
    const keys = reply.map((key) => bytesOf(String(key)));
    return { type: "recopy", keys: translator.selectWritten(database, keys) };
  };
  return Promise.all(
    units.map(async (unit) => ({ ...unit, changes: await Promise.all(unit.changes.map(resolve)) })),
  );
}
