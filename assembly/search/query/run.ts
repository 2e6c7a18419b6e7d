// One execution of a query: the host's request, and the state that the parts of the execution share.
import { SEARCH_NO_MEMORY, SEARCH_OVERDUE } from "../../abi";
import { isSearchOverdue } from "../../env";
import { Scratch } from "../../heap/scratch";
import { SearchIndex } from "../store/index";
import { Node, WithinNode } from "./filter";
import { Statistics } from "./statistics";

/** A step takes some tens of nanoseconds. */
const STEPS_PER_POLL: i32 = 16384;

/** The start of an encoded query. A field named `…At` is an offset from there, or 0 if the query has no such part. */
@unmanaged
export class Request {
  /** An ORDER_BY_ constant. */
  order: u32;
  orderField: u32;
  isDescending: u32;
  offset: u32;
  limit: u32;
  needsScores: u32;
  nearestField: u32;
  nearestCount: u32;
  efRuntime: u32;
  nearestVectorAt: u32;
  /** A bitmap of the visible slots. */
  slotsAt: u32;
  /** | count u32 |, then for each glob pattern: | length u32 | pattern, padded to a multiple of 4 bytes | */
  keyPatternsAt: u32;
  /** A bitmap of the slots whose documents are not permitted, whatever their keys. */
  hiddenSlotsAt: u32;
  filterAt: u32;
  /** If restricted: the number and the total length of the permitted documents. 0 if no score is needed. */
  documents: u32;
  /** A SCORER_ constant. */
  scorer: u32;
  totalLength: f64;
  statisticsAt: u32;
  ignoresFrequencies: u32;

  /** True if some documents may not be permitted. */
  @inline isRestricted(): bool {
    return (this.keyPatternsAt | this.hiddenSlotsAt) != 0;
  }

  @inline part(offset: u32): usize {
    return changetype<usize>(this) + offset;
  }

  @inline filter(): Node {
    return changetype<Node>(this.part(this.filterAt));
  }
}

@unmanaged
export class Run {
  index: SearchIndex;
  request: Request;
  /** 0, or the SEARCH_ constant for which the query has failed. */
  failure: i32;
  stepsLeft: i32;
  expansions: u32;
  /** The number of results. */
  total: u32;
  /** The sum of the results' lengths. */
  resultLength: f64;
  /** The filter's first WITHIN node outside a negation, which gives the hits their distance. */
  within: WithinNode | null;
  /** True if an AND node has a slop, and so needs `isMatch` of every alternative. */
  hasSlop: bool;
  /** The number of permitted documents, or 0 if it is unknown. */
  permitted: u32;
  statistics: Statistics | null;
  /** The number and the average length of the documents that scores refer to. */
  documents: u32;
  averageLength: f64;

  begin(index: SearchIndex, request: Request): void {
    memory.fill(changetype<usize>(this), 0, offsetof<Run>());
    this.index = index;
    this.request = request;
    this.stepsLeft = STEPS_PER_POLL;
    const isRestricted = request.isRestricted();
    let totalLength = isRestricted ? request.totalLength : index.totalLength;
    this.documents = this.permitted = isRestricted ? request.documents : index.searchable;
    if (request.statisticsAt != 0) {
      const statistics = changetype<Statistics>(request.part(request.statisticsAt));
      this.statistics = statistics;
      this.documents = max<u32>(statistics.documents, 1);
      totalLength = statistics.totalLength;
    }
    this.averageLength = totalLength / <f64>max<u32>(this.documents, 1);
  }

  /** Accounts for work. Returns false if the query has failed, so that the caller must stop. */
  @inline spend(steps: u32): bool {
    this.stepsLeft -= <i32>steps;
    return this.stepsLeft > 0 || this.poll();
  }

  /** Like `spend`, but always checks the deadline. */
  poll(): bool {
    if (this.failure == 0 && isSearchOverdue()) this.failure = SEARCH_OVERDUE;
    this.stepsLeft = this.failure == 0 ? STEPS_PER_POLL : 0;
    return this.failure == 0;
  }

  /** Returns false. */
  fail(reason: i32): bool {
    if (this.failure == 0) this.failure = reason;
    this.stepsLeft = 0;
    return false;
  }

  /** Adds `bytes` to a list and returns their address. If out of memory, fails the query and returns 0. */
  extend(list: Scratch, bytes: u32): usize {
    const address = list.extend(bytes);
    if (address == 0) this.fail(SEARCH_NO_MEMORY);
    return address;
  }
}
