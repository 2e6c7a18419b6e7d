// Tests Sentinel with Debian's redis-py (python3-redis).
import { test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { spawn } from "../../support/process.ts";
import { hasRedisPy, PYTHON } from "../../support/libraries/python.ts";
import { MASTER, replaceMaster, startReplicated, watch } from "../../support/replication/sentinels.ts";

const scope = fileScope();

/** Writes continuously, and prints the master's port after every 100 successful writes. */
const SCRIPT = `
import sys, time
from redis.sentinel import Sentinel
sentinel = Sentinel([("127.0.0.1", int(port)) for port in sys.argv[2:]], socket_timeout=0.5)
master = sentinel.master_for(sys.argv[1], socket_timeout=0.5)
count = 0
while True:
    try:
        master.set("count", count)
        assert int(master.get("count")) == count
        count += 1
        if count % 100 == 0:
            print("wrote at", sentinel.discover_master(sys.argv[1])[1], flush=True)
    except Exception:
        time.sleep(0.05)
`;

test.skipIf(!hasRedisPy)(
  "redis-py resumes writing after a failover",
  async () => {
    const servers = await startReplicated(scope, ["slotmesh", "slotmesh"]);
    const sentinels = await watch(scope, servers, ["slotmesh", "slotmesh", "slotmesh"]);
    const ports = sentinels.map(({ port }) => String(port));
    const python = spawn(scope, [PYTHON, "-c", SCRIPT, MASTER, ...ports]);
    await python.waitForOutput(`wrote at ${servers[0]!.port}`);
    const port = await replaceMaster(sentinels, servers[0]!);
    await python.waitForOutput(`wrote at ${port}`);
  },
  60_000,
);
