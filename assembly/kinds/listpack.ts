// Iterates over a listpack-encoded value: a small hash, set or sorted set, or a list node (see kind.ts).
import { TYPE_HASH, TYPE_ZSET } from "../abi";
import { parseDouble, parsedDouble } from "../base/double";
import { render } from "../base/integers";
import { Listpack } from "../formats/listpack";
import { elementInteger, elementLength, elementPtr, readElement, readText } from "../formats/listpackelement";
import { Element } from "./element";
import { tripleTime } from "../formats/listpackex";

const DIGITS: usize = memory.data(24);

/** Address of the next element. */
let at: usize = 0;

export abstract class ListpackKind {
  @inline static begin(lp: usize): void {
    at = Listpack.first(lp);
  }

  static next(type: u32): bool {
    if (Listpack.isEnd(at)) return false;
    at = loadElement(at);
    if (type != TYPE_HASH && type != TYPE_ZSET) return true;
    readText(at);
    at = Listpack.next(at);
    Element.value = elementPtr;
    Element.valueLength = elementLength;
    if (type == TYPE_ZSET && parseDouble(elementPtr, elementLength)) Element.score = parsedDouble;
    return true;
  }

  /** Like `next`, for a hash with expiry times. */
  static nextTriple(): bool {
    if (Listpack.isEnd(at)) return false;
    Element.expireAtMs = tripleTime(at);
    assert(ListpackKind.next(TYPE_HASH));
    at = Listpack.next(at);
    return true;
  }
}

/** Loads a listpack element into `Element.text`. Returns the address of the next element. */
export function loadElement(element: usize): usize {
  if (readElement(element)) {
    Element.text = DIGITS;
    Element.textLength = render(elementInteger, DIGITS);
  } else {
    Element.text = elementPtr;
    Element.textLength = elementLength;
  }
  return Listpack.next(element);
}
