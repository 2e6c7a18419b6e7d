// Limits the work that the paths of one command can cause. The unit is a step: roughly the time to visit one
// value. The count depends only on the paths and on the documents' values, so it is the same on every node.
//
// The limits grow with the largest document of the command, so that a path can scan any document once.
// They do not apply to a replayed write: the master has executed it, and a refusal would make this node diverge.
import { isReplayed } from "../../base/replay";
import { Refusal } from "../../wire/refusal";
import { MAX_COMMAND_BYTES, refuseCommandSize } from "./limits";
import { Document } from "./tree/document";
import { MAX_UNINDEXED } from "./tree/nodes";

const BASE_STEPS: u64 = 20_000_000;
const STEPS_PER_TEXT_BYTE: u64 = 2;
const BASE_MATCHES: u32 = 1_000_000;
/** A value takes at least two bytes of text: a digit and a comma. */
const TEXT_BYTES_PER_MATCH: u32 = 2;
/** The number of bytes that one step compares or hashes. */
const BYTES_PER_STEP: u32 = 16;
/** An operation with more steps is costly (see `noteRepeated`). */
const CHEAP_STEPS: u64 = 256;

let spentSteps: u64 = 0;
let allowedSteps: u64 = BASE_STEPS;
let maxSteps: u64 = u64.MAX_VALUE;
let costlySteps: u64 = 0;
let chargedBytes: u64 = 0;

export abstract class Budget {
  /** Raises the limit for a document on which the command evaluates a path. */
  @inline static allowFor(document: Document): void {
    allowedSteps = min(max(allowedSteps, BASE_STEPS + STEPS_PER_TEXT_BYTE * document.textBytes), maxSteps);
  }

  /** Caps the limit that `allowFor` sets, until `reset`. */
  @inline static restrict(steps: u64): void {
    maxSteps = steps;
  }

  /** Counts steps. Returns false if the command must stop with `refuseWork`. */
  @inline static spend(steps: u64): bool {
    spentSteps += steps;
    return spentSteps <= allowedSteps || isReplayed();
  }

  @inline static spent(): u64 {
    return spentSteps;
  }

  /**
   * Notes the steps of an operation that a filter repeats for each value: a `$` operand, a comparison with a list,
   * or `=~`. The costly ones share BASE_STEPS in a document of any size, so that a quadratic filter is refused
   * quickly. The steps must also be spent.
   */
  @inline static noteRepeated(steps: u64): void {
    if (steps <= CHEAP_STEPS) return;
    costlySteps += steps;
    if (costlySteps > BASE_STEPS) allowedSteps = min(BASE_STEPS, maxSteps);
  }

  /** Returns the steps for comparing `length` bytes. */
  @inline static forBytes(length: u32): u64 {
    return 1 + length / BYTES_PER_STEP;
  }

  /** Returns the steps for finding a key in an object. Any object counts as scanned: an index is a matter of layout. */
  @inline static forLookup(members: u32, keyLength: u32): u64 {
    return Budget.forBytes(keyLength) * (1 + min(members, MAX_UNINDEXED) / 8);
  }

  /** Returns 0 if a path may have `count` matches in a document, and otherwise a refusal. */
  @inline static checkMatches(document: Document, count: u32): i32 {
    const limit = BASE_MATCHES + document.textBytes / TEXT_BYTES_PER_MATCH;
    return count <= limit || isReplayed() ? 0 : refuseMatches(limit);
  }

  /**
   * Counts bytes that the command copies, scans or replies with after it has found its matches, which can be the
   * same value many times. Returns 0 or a refusal.
   */
  @inline static charge(bytes: u32): i32 {
    chargedBytes += bytes;
    return chargedBytes <= MAX_COMMAND_BYTES || isReplayed() ? 0 : refuseCommandSize();
  }

  @inline static reset(): void {
    chargedBytes = 0;
    spentSteps = costlySteps = 0;
    maxSteps = u64.MAX_VALUE;
    allowedSteps = BASE_STEPS;
  }
}

export function refuseWork(): i32 {
  return Refusal.begin("ERR JSON path evaluation exceeds the limit of ")
    .integer(allowedSteps)
    .text(" steps")
    .status();
}

function refuseMatches(limit: u32): i32 {
  return Refusal.begin("ERR JSON path exceeds the limit of ").integer(limit).text(" matches").status();
}
