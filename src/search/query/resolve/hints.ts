// Refuses the conditions that NOOFFSETS and NOFIELDS rule out, because RediSearch cannot test them on such an index.
import { ALL_FIELDS, type FieldMask, type Filter } from "../../../engine/search/model.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { StorageHint } from "../../definition/model.ts";

const needsPositions = (filter: Filter): boolean =>
  filter.kind === "phrase" ||
  (filter.kind === "and" && (Number.isFinite(filter.slop) || filter.isInOrder === true));

export function checkPositions(hints: readonly StorageHint[], filter: Filter): void {
  if (!hints.includes("NOOFFSETS")) return;
  if (needsPositions(filter))
    throw new ReplyError("ERR phrases, SLOP and INORDER need an index without NOOFFSETS");
  if ("child" in filter) checkPositions(hints, filter.child);
  if ("children" in filter) for (const child of filter.children) checkPositions(hints, child);
}

/** Returns the TEXT fields to which a query limits its words. */
export function checkedFields(hints: readonly StorageHint[], fields: FieldMask): FieldMask {
  if (fields !== ALL_FIELDS && hints.includes("NOFIELDS"))
    throw new ReplyError("ERR a search in chosen TEXT fields needs an index without NOFIELDS");
  return fields;
}
