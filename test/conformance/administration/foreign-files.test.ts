// Checks that slotmesh accepts the directives, configuration files and ACL rules of the peers.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileScope } from "../../support/cleanup.ts";
import { fromFile } from "../../support/config/configuration.ts";
import { hasPeer, peerProgram, PEERS, startPeer } from "../../support/peers.ts";
import { startSlotmesh } from "../../support/servers.ts";

const scope = fileScope();

test("the stock redis.conf of Redis 8.8 is accepted", () => {
  const text = readFileSync(join(peerProgram("redis", "server"), "../../etc/redis.conf"), "latin1");
  expect(fromFile(text).number("port")).toBe(6379);
});

for (const peer of PEERS)
  describe.skipIf(!hasPeer(peer))(peer, () => {
    test("a node starts on a rewritten file that has every directive and a rule for every command", async () => {
      const theirs = await startPeer(scope, peer, {}, { config: ["slowlog-max-len 7", "masterauth secret"] });
      const admin = await theirs.connect();
      const categories = ((await admin.ask("ACL", "CAT")) as string[]).map((name) => `+@${name}`);
      const commands = ((await admin.ask("COMMAND", "LIST")) as string[]).map((name) => `-${name}`);
      await admin.ok("ACL", "SETUSER", "app", ...categories, ...commands, "(+get ~a)");
      await admin.ok("DEBUG", "CONFIG-REWRITE-FORCE-ALL");
      const config = readFileSync(join(theirs.dir, "server.conf"), "latin1").split("\n");
      const client = await (await startSlotmesh(scope, {}, { config })).connect();
      expect(await client.ask("CONFIG", "GET", "slowlog-max-len", "masterauth")).toEqual([
        "slowlog-max-len",
        "7",
        "masterauth",
        "secret",
      ]);
      expect(await client.ask("ACL", "DRYRUN", "app", "GET", "a")).toBe("OK");
      expect(await client.ask("ACL", "DRYRUN", "app", "PING")).toContain("no permissions");
    });
  });
