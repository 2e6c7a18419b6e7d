// Checks the JSON paths of a new index, which needs the engine's path compiler.
import type { Memory } from "../../engine/memory.ts";
import { isValidPath } from "../../engine/search/source.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { IndexDefinition } from "../definition/model.ts";

/**
 * Throws for the invalid paths that RediSearch refuses: that of a VECTOR field, and that of an indexed TEXT field
 * once the schema has used AS. Any other invalid path is accepted, and has no matches.
 */
export function checkPaths(memory: Memory, definition: IndexDefinition): void {
  if (definition.keyType !== "JSON") return;
  let hasAlias = false;
  for (const { identifier, name, type, isIndexed } of definition.fields) {
    hasAlias ||= name !== identifier;
    const isChecked = type === "VECTOR" || (type === "TEXT" && isIndexed && hasAlias);
    if (isChecked && !isValidPath(memory, identifier))
      throw new ReplyError(
        `Invalid JSONPath '${identifier}' in attribute '${name}' in index '${definition.name}'`,
      );
  }
}
