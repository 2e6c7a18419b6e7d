// Runs `redis-cli --cluster fix` on every case of an unfinished slot migration, including the slow cases. The
// cases run in a slotmesh cluster and in clusters that mix slotmesh ("ours") with redis-server.
import { fileScope } from "../../support/cleanup.ts";
import { describeFixCases } from "../../support/cluster-fix/compare.ts";
import { FIX_CASES } from "../../support/cluster-fix/cases.ts";

describeFixCases(
  fileScope(),
  [
    ["ours", "ours"],
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  FIX_CASES,
);
