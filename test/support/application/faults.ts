// The faults of the application scenario. Each returns once all hosts are running and connected again.
import { join } from "node:path";
import { pinnedSlotOf } from "../../../src/engine/pinned-slots.ts";
import { Scope } from "../cleanup.ts";
import { eventually } from "../eventually.ts";
import { type Host, type HostGroup, SETTLE_MS } from "../hosts/host-group.ts";
import type { Relay } from "../hosts/relay.ts";
import { run } from "../process.ts";
import type { Random } from "../random.ts";
import { MAIN, startSlotmesh } from "../servers.ts";
import { tempDir } from "../temp.ts";
import { type Period, SlotOwners } from "./period.ts";
import { RoutedClient } from "./routed-client.ts";
import { silenceReplicationLink } from "./silent-link.ts";
import { PINNED_DATABASE, type Workload } from "./workload.ts";

export interface FaultContext {
  readonly group: HostGroup;
  readonly relay: Relay;
  readonly random: Random;
  readonly period: Period;
  readonly workloads: readonly Workload[];
  /** From now on, every period ends with a check that no node and no proxy accepts the contractor. */
  markRevoked(): void;
  /** Waits until every workload succeeds again although the victim is away. */
  untilServedWithoutVictim(): Promise<void>;
}

const PINNED_SLOT = pinnedSlotOf(PINNED_DATABASE)!;
/** The cache fills every master, so a target must evict. */
const REBALANCE_FLAGS = ["--allow-eviction", "--yes"];

export const BACKUP_USER = "user backup on >backup-password +psync +replconf +cluster|nodes +info";

/** Stays in the hosts' files after its revocation. */
export const CONTRACTOR = "user contractor on >contractor-password ~* &* +@all";

export type Fault = (context: FaultContext) => Promise<void>;

export const FAULTS = {
  async "kill the host of the pinned database"(context) {
    const { group, period } = context;
    const host = group.hosts.find(({ site }) => site.address === period.owners.ofSlot(PINNED_SLOT).host)!;
    period.victims.add(host);
    await host.site.kill();
    await context.untilServedWithoutVictim();
    await host.start().untilReady();
  },

  async "cut a host off"(context) {
    const { group, relay, random } = context;
    const { site } = pickVictim(context);
    // Clients that still reach the host keep writing to a master that is being replaced.
    await relay.cutOff(site, random.chance(0.5));
    const viewer = group.hosts.find((host) => host.site !== site)!;
    const isUnreachable = async (): Promise<boolean> =>
      (await group.nodes(viewer)).every(
        ({ host, flags }) => host !== site.address || /fail/.test(flags.join()),
      );
    await eventually(isUnreachable, SETTLE_MS, `${viewer.site.name} has lost ${site.name}`);
    await context.untilServedWithoutVictim();
    relay.heal();
  },

  "silence a replication link": silenceReplicationLink,

  async "replace a host"(context) {
    const host = pickVictim(context);
    await host.site.kill();
    host.wipe();
    await host.start().untilReady();
  },

  async "restart a host"(context) {
    const host = pickVictim(context);
    await host.stop();
    await host.start().untilReady();
  },

  async "revoke a user while a host is down"(context) {
    const { group } = context;
    await operate(() => group.applyUsers((text) => text));
    const host = pickVictim(context);
    await host.stop();
    const isStored = async (): Promise<boolean> =>
      (await group.applyUsers((text) => text.replace(CONTRACTOR, ""))).output.includes(
        "A majority of the masters has",
      );
    await eventually(isStored, SETTLE_MS, "a majority has stored the users");
    context.markRevoked();
    await host.start().untilReady();
  },

  "move slots": moveSlots,

  "move the pinned database": movePinnedDatabase,

  "back up and restore": backUpAndRestore,
} satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
export const ALL_FAULTS = Object.keys(FAULTS) as readonly FaultName[];

function pickVictim({ group, random, period }: FaultContext): Host {
  const host = random.pick(group.hosts);
  period.victims.add(host);
  return host;
}

/**
 * Runs an operator's command until it succeeds, as the docs advise. A node that stalls, or that has only just
 * rejoined, can fail an attempt.
 */
async function operate(attempt: () => ReturnType<typeof run>): Promise<void> {
  const succeeds = async (): Promise<boolean> => {
    const { code, output } = await attempt();
    if (code === 0) return true;
    console.log(`  an attempt exited with ${code}:\n${output}`);
    throw new Error(output);
  };
  await eventually(succeeds, SETTLE_MS, "the command succeeds");
}

/** The largest shard becomes the smallest, so slots move in every round. */
async function moveSlots({ group, random, period }: FaultContext): Promise<void> {
  const [largest, ...others] = period.owners.masters.toSorted((a, b) => b.slots.length - a.slots.length);
  const shards = [largest!, ...random.shuffle(others)];
  await operate(async () => {
    const nodes = await group.nodes();
    const weights = shards.flatMap(({ id }, i) => {
      const masterId = nodes.find((node) => node.id === id)!.masterId ?? id;
      return ["--weight", `${masterId}=${i + 2}`];
    });
    return await group.cli("rebalance", ...weights, ...REBALANCE_FLAGS);
  });
  const sizesOf = ({ masters }: SlotOwners): number[] => masters.map(({ slots }) => slots.length);
  const after = await SlotOwners.read(group);
  const stayed = after.masters.some(({ slots }) => Bun.deepEquals(slots, largest!.slots));
  if (stayed)
    throw new Error(`no slot has left the largest shard; the shards have ${sizesOf(after).join(", ")}`);
}

async function movePinnedDatabase({ group, random, period: { owners } }: FaultContext): Promise<void> {
  const others = owners.masters.filter((each) => each !== owners.ofSlot(PINNED_SLOT));
  // A slot identifies the target shard even after an unplanned failover.
  const targetSlot = random.pick(others).slots[0]!;
  await operate(async () => {
    const { host, port } = (await SlotOwners.read(group)).ofSlot(targetSlot);
    return await group.cli(
      "rebalance",
      "--database",
      `${PINNED_DATABASE}=${host}:${port}`,
      ...REBALANCE_FLAGS,
    );
  });
  const after = await SlotOwners.read(group);
  if (after.ofSlot(PINNED_SLOT) !== after.ofSlot(targetSlot)) throw new Error("the database has not moved");
}

/** Takes a backup under load, restores it into a single server, and has each workload check that server. */
async function backUpAndRestore({ group, random, workloads }: FaultContext): Promise<void> {
  const scope = new Scope();
  try {
    const dir = join(tempDir(scope), "backup");
    const checks = workloads.map((workload) => workload.expectInBackup?.());
    const source = `${random.pick(group.hosts).site.address}:${group.port}`;
    const login = ["--tls", "--cacert", group.certificate!.files.caCertFile, "--user", "backup"];
    const env = { REDISCLI_AUTH: "backup-password" };
    await operate(() => run([process.execPath, MAIN, "backup", source, dir, ...login], { env }));

    const server = await startSlotmesh(scope);
    const { code, output } = await run([process.execPath, MAIN, "restore", dir, server.address, "--yes"]);
    if (code !== 0) throw new Error(`restore exited with ${code}:\n${output}`);
    const restored = new RoutedClient([{ host: "127.0.0.1", port: server.port }], {}, SETTLE_MS);
    scope.defer(() => restored.close());
    for (const check of checks) await check?.(restored);
  } finally {
    await scope.close();
  }
}
