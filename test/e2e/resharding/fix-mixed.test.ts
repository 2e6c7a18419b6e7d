// Tests `redis-cli --cluster fix` on interrupted slot migrations in two mixed clusters. In the first, the
// source is a redis-server and the other nodes are slotmesh. In the second, the source is slotmesh and the
// other nodes are redis-servers.
import { fileScope } from "../../support/cleanup.ts";
import { variants } from "../../support/repetitions.ts";
import { describeFixCases } from "../../support/cluster-fix/compare.ts";
import { FIX_CASES } from "../../support/cluster-fix/cases.ts";

describeFixCases(
  fileScope(),
  [
    ["redis", "ours"],
    ["ours", "redis"],
  ],
  variants(
    FIX_CASES.filter(({ mixed }) => mixed === true),
    1,
    3,
  ),
);
