// All half-done moves, those that take seconds too, in a cluster of ours and in mixed ones.
import { fileScope } from "../support/cleanup.ts";
import { describeFixCases } from "../support/half-done/judge.ts";
import { FIX_CASES } from "../support/half-done/kinds.ts";

describeFixCases(
  fileScope(),
  [
    ["ours", "ours"],
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  FIX_CASES,
);
