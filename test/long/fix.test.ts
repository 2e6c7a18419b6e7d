// All half-done moves, those that take seconds too, in a cluster of ours and in mixed ones.
import { fileScope } from "../support/cleanup.ts";
import { describeFixCases } from "../support/cluster-fix/compare.ts";
import { FIX_CASES } from "../support/cluster-fix/cases.ts";

describeFixCases(
  fileScope(),
  [
    ["ours", "ours"],
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  FIX_CASES,
);
