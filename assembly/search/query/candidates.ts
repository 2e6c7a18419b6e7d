// Lists the documents that may match a filter, each once. An intersection takes them from its rarest part alone, and
// leaves its other parts to the test of each candidate (evaluate.ts). So a query costs about as much as that part,
// however large the others are.
import {
  FILTER_ALL,
  FILTER_AND,
  FILTER_DOCUMENTS,
  FILTER_OR,
  FILTER_PHRASE,
  FILTER_RADIUS,
  FILTER_RANGE,
  FILTER_TERMS,
} from "../../abi";
import { readId } from "../../columns/ids";
import { Gap } from "../store/block";
import { Cursor } from "../store/cursor";
import { Document } from "../store/index";
import { Postings } from "../store/postings";
import { isVisible } from "./evaluate";
import { ALL_FIELDS, Node } from "./filter";
import { Run } from "./run";
import { spanOf } from "./spans";
import { termOf } from "./terms";

export type Visitor = (run: Run, document: Document) => void;

/** Visits the visible candidates of the query's filter. */
export function visitCandidates(run: Run, visit: Visitor): void {
  run.index.beginPass();
  visitNode(run, run.request.filter(), visit);
}

/** Returns true if every candidate of a filter matches it. */
export function hasExactCandidates(run: Run, filter: Node): bool {
  if (filter.kind == FILTER_TERMS) return filter.field == ALL_FIELDS;
  return filter.kind == FILTER_ALL || (filter.kind == FILTER_RANGE && !isWide(run, filter));
}

/** A tree lists documents in no order of their memory, which makes each cost several times as much as in a scan. */
function isWide(run: Run, node: Node): bool {
  return node.estimate > run.index.searchable >> 2;
}

function visitNode(run: Run, node: Node, visit: Visitor): void {
  if (node.estimate == 0) return;
  const kind = node.kind;
  if (kind == FILTER_TERMS) {
    for (let i: u32 = 0; i < node.count && run.spend(1); i++)
      visitPostings(run, run.index.dictionary().postings(termOf(node, i).id), visit);
  } else if (kind == FILTER_RANGE ? !isWide(run, node) : kind == FILTER_RADIUS) {
    visitSpans(run, node, visit);
  } else if (kind == FILTER_DOCUMENTS) {
    for (let at = node.body(); at < node.end() && run.spend(1); at += 4) {
      const document = run.index.document(load<u32>(at));
      if (document.isSearchable) offer(run, document, visit);
    }
  } else if (kind == FILTER_AND || kind == FILTER_PHRASE) {
    let rarest = node.child();
    while (rarest.estimate != node.estimate) rarest = rarest.sibling();
    visitNode(run, rarest, visit);
  } else if (kind == FILTER_OR && node.estimate < run.index.searchable) {
    for (let child = node.child(); node.contains(child); child = child.sibling())
      visitNode(run, child, visit);
  } else {
    visitAll(run, visit);
  }
}

function visitAll(run: Run, visit: Visitor): void {
  for (let doc: u32 = 0; doc < run.index.documents().end && run.spend(1); doc++) {
    const document = run.index.document(doc);
    if (document.isSearchable) offer(run, document, visit);
  }
}

function visitPostings(run: Run, postings: Postings, visit: Visitor): void {
  if (postings.blocks == 0) offer(run, run.index.document(<u32>postings.root), visit);
  for (let i: u32 = 0; i < postings.blocks; i++) {
    const block = postings.block(i);
    if (!run.spend(1 + <u32>block.length)) return;
    let doc = block.first;
    offer(run, run.index.document(doc), visit);
    for (let at = block.gaps(); at < block.end();) {
      const gap = Gap.read(at);
      at += Gap.size(gap);
      doc += gap;
      offer(run, run.index.document(doc), visit);
    }
  }
}

function visitSpans(run: Run, node: Node, visit: Visitor): void {
  for (let i: u32 = 0; i < node.count; i++) {
    let at = Cursor.at(run.index.field(node.field).tree(), spanOf(node, i).rank);
    for (let left = spanOf(node, i).count; left != 0 && run.spend(1); left--, at = Cursor.next(at))
      offer(run, run.index.document(readId(Cursor.item(at))), visit);
  }
}

function offer(run: Run, document: Document, visit: Visitor): void {
  if (document.pass == run.index.pass) return;
  document.pass = run.index.pass;
  if (isVisible(run, document)) visit(run, document);
}
