// Moves data of every type between deployments of different sizes with the command line, under each runtime.
import { beforeAll, expect, test } from "bun:test";
import { fileScope } from "../../support/cleanup.ts";
import { mustRunCli } from "../../support/copy/cli.ts";
import { type Contents, differences, readContents } from "../../support/copy/compare.ts";
import { fillDeployment } from "../../support/copy/data.ts";
import {
  hasProduct,
  PRODUCTS,
  startDeployment,
  type TestDeployment,
} from "../../support/copy/deployments.ts";
import { passThrough } from "../../support/copy/round-trip.ts";
import { IS_LONG_RUN, longTest, repetitions, variants } from "../../support/repetitions.ts";
import { tempDir } from "../../support/temp.ts";

const scope = fileScope();
let smaller: TestDeployment;
let larger: TestDeployment;
let single: TestDeployment;

beforeAll(async () => {
  [smaller, larger, single] = await Promise.all([
    startDeployment(scope, { masters: repetitions(2, 3) }),
    startDeployment(scope, { masters: repetitions(3, 5) }),
    startDeployment(scope),
  ]);
});

async function refill(deployment: TestDeployment, hasFieldExpiries = true): Promise<Contents> {
  await deployment.empty();
  await fillDeployment(deployment, { copies: repetitions(3, 30), hasFieldExpiries });
  return readContents(deployment);
}

// Outside a soak, manual.test.ts runs the commands under Bun.
longTest("data goes to a larger cluster, to one server and back", async () => {
  await passThrough([smaller, larger, single, smaller], await refill(smaller), tempDir(scope), mustRunCli);
});

test.each(variants(["node", "deno"] as const, 0))("all four commands run under %s", async (runtime) => {
  const run = (args: readonly string[]) => mustRunCli(args, { runtime });
  const contents = await refill(smaller);
  await passThrough([smaller, larger], contents, tempDir(scope), run);
  for (const method of variants(["psync", "scan"], 0)) {
    await single.empty();
    await run(["import", larger.url, single.address, "--method", method, "--yes"]);
    expect(await differences(contents, single)).toEqual([]);
  }
});

for (const product of IS_LONG_RUN ? PRODUCTS.slice(1) : [])
  test.skipIf(!hasProduct(product))(`data goes to a ${product} cluster and back`, async () => {
    const peer = await startDeployment(scope, { product, masters: 3 });
    const contents = await refill(single, product !== "redis-7.0");
    await passThrough([single, peer, larger], contents, tempDir(scope), mustRunCli);
  });
