// Half-done moves in mixed clusters: the source is a redis-server and all others are ours, and the other way round.
import { fileScope } from "../support/cleanup.ts";
import { describeFixCases } from "../support/cluster-fix/compare.ts";
import { FIX_CASES } from "../support/cluster-fix/cases.ts";

describeFixCases(
  fileScope(),
  [
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  FIX_CASES.filter(({ mixed }) => mixed === true),
);
