// Reads a slot number from a request.
import { BAD_SLOT, parseSlot } from "../../cluster/requests/request.ts";
import type { Args } from "../../engine/args.ts";
import { ReplyError } from "../../resp/errors.ts";

export function slotAt(args: Args, index: number): number {
  const slot = parseSlot(args.latin1(index));
  if (slot === undefined) throw new ReplyError(BAD_SLOT.error);
  return slot;
}
