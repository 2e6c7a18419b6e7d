// A check for the debug engine: a command that modifies a key must report a change. Otherwise the write would reach
// neither the AOF nor the replicas.
import { flagBit } from "../../commands/flags.ts";
import type { Checks } from "../../engine/checked.ts";
import type { Exports } from "../../engine/exports.ts";
import type { Decoder } from "../../resp/decoder.ts";
import type { ClientConnection } from "../connections/client.ts";
import type { Parts } from "./parts.ts";

type Run = (client: ClientConnection, id: number, source: Decoder) => void;

export function withPropagationCheck(
  { changes, requests, table }: Parts<"changes" | "requests" | "table">,
  run: Run,
): Run {
  const { modificationCount } = requests.memory.wasm as Exports & Checks;
  return (client, id, source) => {
    const modifications = modificationCount();
    const reported = changes.sinceSave;
    run(client, id, source);
    if (modificationCount() === modifications || changes.sinceSave !== reported) return;
    const { command, fullName } = table.rows[id]!;
    // DEBUG POPULATE and its like are local by design. A script's commands are checked one by one.
    if ((table.flags[id]! & flagBit.admin) !== 0 || command.runs !== undefined) return;
    throw new Error(
      `'${fullName}' modified a key without propagating: a handler must call ctx.changed() or ctx.propagate(), and an engine command must return its number of changes`,
    );
  };
}
