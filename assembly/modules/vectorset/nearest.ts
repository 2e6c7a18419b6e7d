// Finds the elements that are nearest to a vector, and that satisfy a filter.
import { Candidate, Candidates, Queue } from "../../heap/queue";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";
import { VECTOR_DONE, VECTOR_NO_MEMORY, VECTOR_OVERDUE, scanStore } from "../../vector/query";
import { matchesFilter } from "./filter/index";
import { Work } from "./filter/work";
import { VectorSet } from "./set";

/** The complements of the nearest elements, so that the farthest is the least item. */
const results = changetype<Queue>(Scratch.at(memory.data(256, 8), 256));
/** The current search. The callbacks of an index have no closures. */
const current = changetype<NearestSearch>(memory.data(offsetof<NearestSearch>(), 8));

@unmanaged
export class NearestSearch {
  set: VectorSet;
  count: u32;
  /** The width of the walk through the graph. 0 compares the query with every element. */
  ef: u32;
  maxDissimilarity: f32;
  /** A compiled filter, or 0. */
  filter: usize;
  private isOutOfMemory: bool;

  /** Returns the only search, for the caller to fill. Call `end` afterwards. */
  static begin(set: VectorSet): NearestSearch {
    memory.fill(changetype<usize>(current), 0, offsetof<NearestSearch>());
    current.set = set;
    return current;
  }

  /** Searches for a vector in its stored form. Returns a status of vector/query.ts. */
  run(query: usize): i32 {
    const accepts = (id: u32): bool => current.accepts(id);
    const offer = (id: u32, distance: f32): void => current.offer(id, distance);
    const spend = (_steps: u32): bool => !current.isOverdue();
    const index = this.set.index();
    const status =
      this.ef == 0
        ? scanStore(index.store, query, accepts, offer, spend)
        : index.search(query, max(this.ef, this.count), accepts, offer, spend);
    results.sort();
    if (status != VECTOR_DONE) return status;
    if (this.isOverdue()) return VECTOR_OVERDUE;
    return this.isOutOfMemory ? VECTOR_NO_MEMORY : VECTOR_DONE;
  }

  resultCount(): u32 {
    return results.count();
  }

  /** The results are element ids, nearest first. */
  result(index: u32): Candidate {
    return ~results.item(index);
  }

  end(): void {
    results.clear();
  }

  accepts(id: u32): bool {
    if (this.filter == 0) return true;
    const attributes = this.set.element(id).attributes;
    return attributes != 0 && matchesFilter(this.filter, Item.key(attributes), Item.keyLength(attributes));
  }

  isOverdue(): bool {
    return this.filter != 0 && Work.isExhausted();
  }

  offer(id: u32, distance: f32): void {
    if (!isFinite(distance) || this.set.dissimilarity(distance) > this.maxDissimilarity) return;
    const item = ~Candidates.of(distance, id);
    if (results.count() == this.count) {
      if (item > results.item(0)) results.replaceLeast(item);
    } else if (!results.insert(item)) this.isOutOfMemory = true;
  }
}
