import { expect, spyOn, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Member } from "../../../src/cli/cluster/formation.ts";
import { ProxyProcess } from "../../../src/cli/cluster/proxy-process.ts";
import { SupervisedProcess } from "../../../src/cli/supervised-process.ts";
import type { LinkPool } from "../../../src/client/link-pool.ts";
import { fileScope } from "../../support/cleanup.ts";
import { eventually } from "../../support/eventually.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();

test("a proxy that starts during a password rotation gets the new password", async () => {
  const dir = tempDir(scope);
  writeFileSync(join(dir, "redis.conf"), "");
  writeFileSync(join(dir, "proxy.acl"), "user default on >old\n");
  const run = spyOn(SupervisedProcess.prototype, "run").mockImplementation(async function (
    this: SupervisedProcess,
  ) {
    this.problem = undefined;
  });
  scope.defer(() => run.mockRestore());
  const [listen, node] = [
    { host: "127.0.0.1", port: 1 },
    { host: "127.0.0.1", port: 2 },
  ];
  const hasNewPassword = () => readFileSync(join(dir, "proxy.acl"), "utf8").includes(">new");
  let [probeCount, updateCount] = [0, 0];
  const pool = {
    async linkTo({ port }: { port: number }) {
      if (port === node.port) updateCount++;
      else if (++probeCount < 10) throw new Error("Connection refused");
      if (port === listen.port && !hasNewPassword()) throw new Error("WRONGPASS");
      return { askBytes: async () => ["user default on >new"], close() {} };
    },
  };
  const member = {
    dir,
    args: () => ["server", join(dir, "redis.conf")],
    login: () => ({ name: "default", password: "new" }),
  };
  const proxy = new ProxyProcess({
    dir,
    listen,
    nodes: [node],
    member: member as unknown as Member,
    pool: pool as unknown as LinkPool,
    log: { notice() {}, warn() {} },
    onChange() {},
  });
  scope.defer(() => proxy.stop("SIGKILL"));
  proxy.start();
  await eventually(() => proxy.problem === undefined, "the proxy accepts the supervisor's login");
  expect(readFileSync(join(dir, "proxy.yml"), "utf8")).toContain("new");
  expect(updateCount).toBeLessThan(probeCount);
});
