// The terms of an index in byte order, each with an id and a posting list. Words, derived terms and the tags of each
// field are separate ranges, because the host starts every term with the number of its range (SEARCH_RANGE_BYTES).
import { Names } from "../../columns/names";
import { Postings } from "./postings";

@unmanaged
export class Dictionary extends Names {
  /** The result is valid until the next term is added. */
  @inline postings(id: u32): Postings {
    return changetype<Postings>(this.at(id));
  }

  /** Removes a term if no document contains it. */
  prune(id: u32): void {
    if (this.postings(id).count == 0) this.remove(id);
  }

  relocateTerm(id: u32): void {
    this.postings(id).relocate();
    this.relocateName(id);
  }
}
