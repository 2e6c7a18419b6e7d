// A search index in which whole slots can be hidden from every query.
import { EngineIndex } from "./index.ts";
import type { Hits, Query, Visibility } from "./model.ts";

export class IndexEntries extends EngineIndex {
  #hiddenSlots: Uint8Array | undefined;

  /** @param slots a bitmap, or undefined for none */
  hide(slots: Uint8Array | undefined): void {
    this.#hiddenSlots = slots;
  }

  override search(query: Query, visibility: Visibility, isOverdue: () => boolean): Hits {
    const slots = this.#hiddenSlots?.map((bits, i) => ~bits & (visibility.slots?.[i] ?? 255));
    return super.search(query, slots === undefined ? visibility : { ...visibility, slots }, isOverdue);
  }
}
