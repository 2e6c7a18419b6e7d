// A check for the debug engine: a command that modifies a key must report a change. Otherwise the write would reach
// neither the AOF nor the replicas.
import { flagBit } from "../../commands/flags.ts";
import type { Checks } from "../../engine/checked.ts";
import type { Exports } from "../../engine/exports.ts";
import type { Parts } from "./parts.ts";

/** @param idOf returns the command that `run` has run last */
export function withPropagationCheck<Args extends unknown[], Result>(
  { changes, memory, table }: Parts<"changes" | "memory" | "table">,
  run: (...args: Args) => Result,
  idOf: (...args: Args) => number,
): (...args: Args) => Result {
  const { modificationCount } = memory.wasm as Exports & Checks;
  return (...args) => {
    const modifications = modificationCount();
    const reported = changes.sinceSave;
    const result = run(...args);
    if (modificationCount() === modifications || changes.sinceSave !== reported) return result;
    const id = idOf(...args);
    const { command, fullName } = table.rows[id]!;
    // DEBUG POPULATE and its like are local by design. A script's commands are checked one by one.
    if ((table.flags[id]! & flagBit.admin) !== 0 || command.runs !== undefined) return result;
    throw new Error(
      `'${fullName}' modified a key without propagating: a handler must call ctx.changed() or ctx.propagate(), and an engine command must return its number of changes`,
    );
  };
}
