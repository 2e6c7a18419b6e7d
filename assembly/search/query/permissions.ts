// Applies a query's key patterns and hidden slots. No result, score or limit may depend on a document that they exclude.
import { matchesGlob } from "../../base/glob";
import { Item } from "../../table/item";
import { Gap } from "../store/block";
import { Document } from "../store/index";
import { Run } from "./run";

export function isPermitted(run: Run, document: Document): bool {
  const request = run.request;
  if (request.hiddenSlotsAt != 0 && document.isInSlots(request.part(request.hiddenSlotsAt))) return false;
  if (request.keyPatternsAt == 0) return true;
  const item = document.item;
  const list = request.part(request.keyPatternsAt);
  let at = list + 4;
  for (let left = load<u32>(list); left != 0 && run.spend(1 + (Item.keyLength(item) >> 4)); left--) {
    const length = load<u32>(at);
    if (matchesGlob(at + 4, length, Item.key(item), Item.keyLength(item))) return true;
    at += 4 + ((length + 3) & ~3);
  }
  return false;
}

/** Returns the number of permitted documents that contain a term. May stop counting at `enough`. */
export function countPermitted(run: Run, term: u32, enough: u32): u32 {
  const index = run.index;
  const postings = index.dictionary().postings(term);
  if (run.permitted == index.searchable) return postings.count;
  if (postings.blocks == 0) return u32(isPermitted(run, index.document(<u32>postings.root)));
  let count: u32 = 0;
  for (let i: u32 = 0; i < postings.blocks && count < enough; i++) {
    const block = postings.block(i);
    if (!run.spend(1 + <u32>block.length)) break;
    let doc = block.first;
    count += u32(isPermitted(run, index.document(doc)));
    for (let at = block.gaps(); at < block.end() && count < enough;) {
      const gap = Gap.read(at);
      at += Gap.size(gap);
      doc += gap;
      count += u32(isPermitted(run, index.document(doc)));
    }
  }
  return count;
}
