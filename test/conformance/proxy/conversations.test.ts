// Sends the same random conversations of several connections to redis-server, and through the proxy to a pinned
// database that moves.
import { afterEach, expect, test } from "bun:test";
import { Scope } from "../../support/cleanup.ts";
import { parseInfo } from "../../support/info.ts";
import { PinnedDeployment } from "../../support/proxy/pinned.ts";
import { pickSeeds, Random, seeded } from "../../support/random.ts";
import { longTest, repetitions } from "../../support/repetitions.ts";
import { type Server, startRedis, startSubject } from "../../support/servers.ts";
import { ConversationComparison } from "../harness/conversation-comparison.ts";
import { Conversation, DATABASE, type Endpoint } from "../harness/conversation.ts";
import { ConversationGenerator } from "./conversations.stream.ts";

const STEPS = Number(process.env["SLOTMESH_STEPS"] ?? repetitions(1500, 10_000));
const STEPS_BETWEEN_MOVES = 50;
/** With a high `hz`, a blocking command times out promptly. */
const CONFIG = { "notify-keyspace-events": "KEA", hz: 100 };
const SEEDS = pickSeeds(1);

const scope = new Scope();
afterEach(() => scope.close());

async function endpointOf(server: Server): Promise<Endpoint> {
  const client = await server.connect();
  return {
    connect: () => server.connect(),
    blockedCount: async () => Number(parseInfo(await client.text("INFO", "clients")).get("blocked_clients")),
  };
}

async function startProxied(random: Random): Promise<Endpoint & { move(): Promise<void> }> {
  const config = { ...CONFIG, "cluster-node-timeout": 60_000 };
  const deployment = await PinnedDeployment.start(scope, { config }, {}, DATABASE);
  return {
    connect: () => deployment.proxy.connect(),
    blockedCount: () => deployment.blockedCount(),
    move: () =>
      deployment.move(random.pick(deployment.cluster.nodes.filter((node) => node !== deployment.owner))),
  };
}

async function compare(random: Random, subject: Endpoint, move?: () => Promise<void>): Promise<void> {
  const redis = await endpointOf(await startRedis(scope, CONFIG));
  const comparison = new ConversationComparison(
    await Conversation.start(redis),
    await Conversation.start(subject),
  );
  // The number of steps during a move depends on timing, so the steps have their own random numbers.
  const generator = new ConversationGenerator(new Random(random.below(2 ** 31)));
  const runWhileMoving = async (): Promise<void> => {
    while (comparison.isMoving) await comparison.run(generator.next());
  };
  for (let step = 1; step <= STEPS; step++) {
    await comparison.run(generator.next());
    if (move === undefined || step % STEPS_BETWEEN_MOVES !== 0) continue;
    if (random.chance(0.3)) await comparison.move(move);
    else await Promise.all([comparison.move(move), runWhileMoving()]);
  }
  await comparison.run(generator.finish());
  for (const [what, count] of Object.entries(comparison.counts)) expect(count, what).toBeGreaterThan(0);
}

for (const seed of SEEDS) {
  longTest(`a single server answers as Redis does, seed ${seed}`, () =>
    seeded(async (random) => compare(random, await endpointOf(await startSubject(scope, CONFIG))), seed),
  );

  longTest(`a pinned database at rest answers as Redis does, seed ${seed}`, () =>
    seeded(async (random) => compare(random, await startProxied(random)), seed),
  );
}

test.each(SEEDS)("a pinned database that moves answers as Redis does, seed %d", (seed) =>
  seeded(async (random) => {
    const subject = await startProxied(random);
    await compare(random, subject, () => subject.move());
  }, seed),
);
