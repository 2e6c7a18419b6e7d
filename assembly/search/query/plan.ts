// Prepares a filter for execution: finds the terms and spans of its leaves, and estimates each node's matches. The
// estimates decide where the candidates come from (candidates.ts).
import {
  FILTER_AND,
  FILTER_DOCUMENTS,
  FILTER_NOT,
  FILTER_OPTIONAL,
  FILTER_OR,
  FILTER_PHRASE,
  FILTER_RADIUS,
  FILTER_RANGE,
  FILTER_TERMS,
  FILTER_WITHIN,
} from "../../abi";
import { Node, RadiusNode, RangeNode, WithinNode } from "./filter";
import { Run } from "./run";
import { coverCircle, coverRange } from "./spans";
import { expand } from "./terms";

export function plan(run: Run, node: Node): void {
  if (run.spend(1)) node.estimate = <u32>min<u64>(prepare(run, node), run.index.searchable);
}

/** Returns an upper bound on the number of matches. */
function prepare(run: Run, node: Node): u64 {
  let matches: u64 = run.index.searchable;
  switch (<i32>node.kind) {
    case FILTER_TERMS:
      return expand(run, node);
    case FILTER_RANGE:
      return coverRange(run, changetype<RangeNode>(node));
    case FILTER_RADIUS:
      return coverCircle(run, changetype<RadiusNode>(node));
    case FILTER_DOCUMENTS:
      return (node.end() - node.body()) >> 2;
    case FILTER_WITHIN:
      run.index.field(node.field).vectors().prepareQuery(changetype<WithinNode>(node).vector());
      if (run.within == null) run.within = changetype<WithinNode>(node);
      break;
    case FILTER_AND:
    case FILTER_PHRASE:
      if (node.kind == FILTER_AND && node.hasSlop()) run.hasSlop = true;
      for (let child = node.child(); node.contains(child); child = child.sibling()) {
        plan(run, child);
        matches = min<u64>(matches, child.estimate);
      }
      break;
    case FILTER_OR:
      matches = 0;
      for (let child = node.child(); node.contains(child); child = child.sibling()) {
        plan(run, child);
        matches += child.estimate;
      }
      break;
    case FILTER_NOT: {
      const within = run.within;
      plan(run, node.child());
      run.within = within;
      break;
    }
    case FILTER_OPTIONAL:
      plan(run, node.child());
      break;
  }
  return matches;
}
