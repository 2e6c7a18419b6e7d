// Formats the output of the resharding commands: the plan table and the moves.
import { byNumber, count, grouped, percent, sizeText } from "../../base/numbers.ts";
import { rangesOf, slotsIn } from "../../base/slot-bitmap.ts";
import { columns } from "../../base/table.ts";
import { rangesText } from "../node-view.ts";
import { type Master, type SlotMove, slotsAfter, sumOf } from "./slot-plan.ts";

export function moveText({ source, target, slots }: SlotMove, keys: Float64Array, nameOf: NameOf): string {
  const keyCount = count(sumOf(slots, keys), "key");
  return `${count(slots.length, "slot")} with ${keyCount} from ${nameOf(source)} to ${nameOf(target)}: ${rangesText(rangesOf(slots))}`;
}

type NameOf = (id: string) => string;

interface OptionalColumns {
  readonly bytes?: Float64Array | undefined;
  /** Each slot's fraction of all requests. */
  readonly loads?: Float64Array | undefined;
}

/** Formats the lines of a table with each master's slots and keys before and after the moves. */
export function planTable(
  masters: readonly Master[],
  moves: readonly SlotMove[],
  keys: Float64Array,
  nameOf: NameOf,
  { bytes, loads }: OptionalColumns = {},
): string[] {
  const inOrder = masters.toSorted((a, b) => byNumber.compare(nameOf(a.id), nameOf(b.id)));
  const rows = inOrder.map((master) => {
    const states = [slotsIn(master.slots), slotsAfter(master, moves)];
    return [nameOf(master.id)].concat(
      states.map((slots) => grouped(slots.length)),
      states.map((slots) => grouped(sumOf(slots, keys))),
      bytes ? states.map((slots) => sizeText(sumOf(slots, bytes))) : [],
      loads ? states.map((slots) => percent(sumOf(slots, loads))) : [],
    );
  });
  const header = [
    "master",
    "slots",
    "after",
    "keys",
    "after",
    ...(bytes ? ["memory", "after"] : []),
    ...(loads ? ["load", "after"] : []),
  ];
  return columns([header, ...rows], 1);
}
