// Half-done moves in mixed clusters: the source is a redis-server and all others are ours, and the other way round.
import { fileScope } from "../support/cleanup.ts";
import { describeFixCases } from "../support/half-done/judge.ts";
import { FIX_CASES } from "../support/half-done/kinds.ts";

describeFixCases(
  fileScope(),
  [
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  FIX_CASES.filter(({ mixed }) => mixed === true),
);
