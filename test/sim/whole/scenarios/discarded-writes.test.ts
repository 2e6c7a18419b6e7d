// A master with cluster-write-acks logs that a takeover may have discarded its acknowledged writes.
import { expect } from "bun:test";
import { SetWriter, withAcks } from "./support/set-writer.ts";
import { bedScenario, NODE_TIMEOUT_MS } from "./support/testbed.ts";

const WARNING = "has taken over although it was not in sync";

for (const isInSync of [true, false])
  bedScenario(
    `a takeover by a replica that is ${isInSync ? "in sync causes no" : "not in sync causes a"} warning`,
    withAcks(1, [2, 0, 0]),
    async (bed) => {
      const writer = await SetWriter.start(bed);
      if (!isInSync) bed.partition("r0b");
      await bed.sim.sleep(2 * NODE_TIMEOUT_MS);
      writer.stop();
      await bed.must("r0b", "CLUSTER FAILOVER TAKEOVER");
      bed.heal();
      await bed.until(() => !bed.isMaster("m0"), NODE_TIMEOUT_MS);
      expect(bed.logged("m0", WARNING)).toHaveLength(isInSync ? 0 : 1);
    },
  );
