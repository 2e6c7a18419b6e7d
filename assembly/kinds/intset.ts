// Iterates over an intset-encoded set (see kind.ts).
import { render } from "../base/integers";
import { Intset } from "../formats/intset";
import { Element } from "./element";

const DIGITS: usize = memory.data(24);

let set: usize = 0;
let index: u32 = 0;

export abstract class IntsetKind {
  @inline static begin(intset: usize): void {
    set = intset;
    index = 0;
  }

  static next(): bool {
    if (index == Intset.count(set)) return false;
    Element.text = DIGITS;
    Element.textLength = render(Intset.at(set, index++), DIGITS);
    return true;
  }
}
