// Tests `redis-cli --cluster fix` on interrupted slot migrations in mixed clusters: the source is a
// redis-server and the other nodes are slotmesh, and the reverse.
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
