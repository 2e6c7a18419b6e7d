// Keeps the first results of an order in a binary heap, whose root is the last of them. The heap grows with the
// results, not with the limit.
import { SEARCH_TEXT_FLAG } from "../../abi";
import { compare } from "../../base/bytes";
import { Scratch } from "../../heap/scratch";
import { Item } from "../../table/item";
import { DocumentRecord } from "../store/record";
import { Run } from "./run";

/** The host reads this layout (src/engine/search/hits.ts). */
@unmanaged
export class Hit {
  /** What the order compares first. NaN if the document has no sort value. */
  rank: f64;
  score: f64;
  /** The item of the document's key. */
  item: usize;
  /** The sort value (store/record.ts) if it is a text, of which `rank` has the first bytes. Otherwise 0. */
  text: usize;
  /** NaN if there is none. */
  distance: f32;
  record: DocumentRecord;
}

const DISPLACED = changetype<Hit>(memory.data(offsetof<Hit>(), 8));

function copyHit(to: Hit, from: Hit): void {
  v128.store(changetype<usize>(to), v128.load(changetype<usize>(from)));
  v128.store(changetype<usize>(to), v128.load(changetype<usize>(from), 16), 16);
}

/** Compares two hits of the same rank. */
function breakTie(run: Run, a: Hit, b: Hit): i32 {
  if (a.text != 0 && b.text != 0) {
    const length = load<u32>(a.text) - SEARCH_TEXT_FLAG;
    run.spend(length >> 6);
    const order = compare(a.text + 4, length, b.text + 4, load<u32>(b.text) - SEARCH_TEXT_FLAG);
    if (order != 0) return order;
  }
  run.spend(Item.keyLength(a.item) >> 6);
  return compare(Item.key(a.item), Item.keyLength(a.item), Item.key(b.item), Item.keyLength(b.item));
}

@unmanaged
export class Ranking {
  hits: Scratch;
  limit: u32;
  isDescending: bool;

  static over(address: usize, hits: Scratch): Ranking {
    const ranking = changetype<Ranking>(address);
    ranking.hits = hits;
    return ranking;
  }

  begin(limit: u32, isDescending: bool): void {
    this.hits.length = 0;
    this.limit = limit;
    this.isDescending = isDescending;
  }

  @inline count(): u32 {
    return this.hits.length / offsetof<Hit>();
  }

  @inline at(index: u32): Hit {
    return changetype<Hit>(this.hits.start + index * offsetof<Hit>());
  }

  /** Copies a hit to the end, for a list that is not a heap. */
  append(run: Run, hit: Hit): void {
    const last = run.extend(this.hits, offsetof<Hit>());
    if (last != 0) copyHit(changetype<Hit>(last), hit);
  }

  /** Copies a hit if it is among the first. */
  offer(run: Run, hit: Hit): void {
    let index = this.count();
    if (index == this.limit) {
      if (index != 0 && this.isAfter(run, this.at(0), hit)) this.replaceRoot(run, hit, index);
      return;
    }
    if (run.extend(this.hits, offsetof<Hit>()) == 0) return;
    for (; index != 0 && this.isAfter(run, hit, this.at((index - 1) >> 1)); index = (index - 1) >> 1)
      copyHit(this.at(index), this.at((index - 1) >> 1));
    copyHit(this.at(index), hit);
  }

  /** Puts the hits from `offset` on in their order. No hit may be offered afterwards. */
  sort(run: Run, offset: u32): void {
    for (let count = this.count(); count > max<u32>(offset, 1) && run.spend(16); count--) {
      copyHit(DISPLACED, this.at(count - 1));
      copyHit(this.at(count - 1), this.at(0));
      this.replaceRoot(run, DISPLACED, count - 1);
    }
  }

  /** Replaces the root of the heap that the first `count` hits form. */
  private replaceRoot(run: Run, hit: Hit, count: u32): void {
    let index: u32 = 0;
    for (let child: u32 = 1; child < count; child = 2 * index + 1) {
      if (child + 1 < count && this.isAfter(run, this.at(child + 1), this.at(child))) child++;
      if (!this.isAfter(run, this.at(child), hit)) break;
      copyHit(this.at(index), this.at(child));
      index = child;
    }
    copyHit(this.at(index), hit);
  }

  private isAfter(run: Run, a: Hit, b: Hit): bool {
    if (a.rank < b.rank) return this.isDescending;
    if (a.rank > b.rank) return !this.isDescending;
    if (isNaN(a.rank) != isNaN(b.rank)) return isNaN(a.rank);
    const order = breakTie(run, a, b);
    return this.isDescending ? order < 0 : order > 0;
  }
}
