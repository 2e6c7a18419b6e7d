// The effective command flags of a request. A script's shebang or a function's flags declare whether it
// writes, allocates or accepts stale data. Without a declaration, the command's own flags apply.
import { flagBit } from "../../../commands/flags.ts";
import type { CommandSpec } from "../../../commands/row.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Catalogue } from "../../../scripting/functions/catalogue.ts";
import type { Script } from "../../../scripting/scripts.ts";
import { readShebang, type ScriptFlag } from "../../../scripting/shebang.ts";
import type { Parts } from "../parts.ts";

const DECLARABLE_FLAGS = flagBit.stale | flagBit.denyoom | flagBit.write | flagBit.may_replicate;

interface DeclaredFlagsParts extends Parts<"args" | "table"> {
  readonly functions: { readonly catalogue: Catalogue };
  readonly scripting: { find(sha: Uint8Array): Script | undefined };
}

export class DeclaredFlags {
  /** By command id. Rows have many different shapes, which makes reading their properties slow. */
  readonly #runs: readonly CommandSpec["runs"][];

  constructor(private readonly parts: DeclaredFlagsParts) {
    this.#runs = parts.table.rows.map(({ command }) => command.runs);
  }

  /** Returns the flag bits of the current request. */
  of(id: number): number {
    const { table } = this.parts;
    const flags = table.flags[id]!;
    const runs = this.#runs[id];
    const declared = runs === undefined ? undefined : this.#declared(runs);
    if (declared === undefined) return flags;
    const writes = !declared.has("no-writes");
    return (
      (flags & ~DECLARABLE_FLAGS) |
      (writes ? flagBit.write : 0) |
      (writes && !declared.has("allow-oom") ? flagBit.denyoom : 0) |
      (declared.has("allow-stale") ? flagBit.stale : 0)
    );
  }

  #declared(runs: NonNullable<CommandSpec["runs"]>): ReadonlySet<ScriptFlag> | undefined {
    const { args, functions, scripting } = this.parts;
    if (runs === "digest") return scripting.find(args.view(1))?.flags;
    if (runs === "function") return functions.catalogue.find(args.latin1(1))?.flags;
    try {
      return readShebang(args.view(1)).flags;
    } catch (error) {
      if (error instanceof ReplyError) return undefined; // reported when the script runs
      throw error;
    }
  }
}
