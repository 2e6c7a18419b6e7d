// Three simulated hosts with keys and a backup, of which two are lost, and an operator who runs `slotmesh recover`.
import { expect } from "bun:test";
import { exclusively } from "../../../../src/admin/host/operation-lock.ts";
import { LiveCluster } from "../../../../src/admin/live-cluster.ts";
import { type NodeLine, parseView } from "../../../../src/admin/node-view.ts";
import { type PrepareFill, recover } from "../../../../src/admin/recovery/recover.ts";
import { slotOf } from "../../../../src/client/slots.ts";
import { prepareFill } from "../../../../src/copy/restore/fill.ts";
import { takeBackup } from "../../../support/copy/backups.ts";
import { RecordingUi } from "../../../support/copy/operator-ui.ts";
import type { Plain } from "../../../support/resp.ts";
import { Process } from "../../io/scheduler.ts";
import { rootOf, type Simulation } from "../../io/simulation.ts";
import { NODE_TIMEOUT_MS } from "../cluster.ts";
import { Connection, isError } from "../connection.ts";
import { HostsClient } from "./client.ts";
import { FIRST_PORT, type HostsOptions, type SimHost, SimHosts } from "./hosts.ts";

const OPERATOR = "127.0.9.9";
export const BACKUP = `${rootOf(OPERATOR)}/backup`;
const KEYS = Array.from({ length: 90 }, (_, i) => `key:${i}`);

export const slotOfKey = (key: string): number => slotOf(Buffer.from(key), 0, key.length);
export const hasKey = ({ slots }: NodeLine, key: string): boolean =>
  slots.some(({ start, end }) => start <= slotOfKey(key) && slotOfKey(key) <= end);

export interface RunOptions {
  /** Default: BACKUP. Null for no backup. */
  readonly path?: string | null;
  readonly ui?: RecordingUi;
  /** Called after each request that changes a node, and whenever time has passed. True kills the tool. */
  readonly isKilled?: (changes: number) => boolean;
}

export class Disaster {
  readonly client: HostsClient;
  readonly survivor: SimHost;
  readonly lost: readonly SimHost[];
  /** The value that each key must have after the recovery. */
  readonly expected = new Map<string, Plain>();
  /** The keys of which the survivor has no copy. */
  lostKeys: string[] = [];

  private constructor(readonly group: SimHosts) {
    this.client = new HostsClient(group);
    this.survivor = group.sim.random.pick(group.hosts);
    this.lost = group.hosts.filter((host) => host !== this.survivor);
  }

  /** Takes the backup, and then changes or deletes every key. */
  static async prepare(sim: Simulation, options: Partial<HostsOptions> = {}): Promise<Disaster> {
    const disaster = new Disaster(await SimHosts.start(sim, { hosts: 3, nodes: 2, replicas: 1, ...options }));
    const { survivor, expected } = disaster;
    for (const key of KEYS) await disaster.must("SET", key, "old");
    sim.disk.volume(rootOf(OPERATOR));
    await takeBackup({ host: survivor.ip, port: FIRST_PORT }, BACKUP);
    const lines = await disaster.lines();
    const own = lines.filter(({ ip }) => ip === survivor.ip);
    const shards = lines.filter((line) => own.some(({ id, masterId }) => (masterId ?? id) === line.id));
    disaster.lostKeys = KEYS.filter((key) => !shards.some((line) => hasKey(line, key)));
    for (const [i, key] of KEYS.entries()) {
      await (i % 3 === 0 ? disaster.must("DEL", key) : disaster.must("SET", key, "new"));
      expected.set(key, disaster.lostKeys.includes(key) ? "old" : i % 3 === 0 ? null : "new");
    }
    await sim.sleep(100); // for the replicas
    return disaster;
  }

  async lines(host = this.survivor, index = 0): Promise<readonly NodeLine[]> {
    return parseView(String(await host.call(index, "CLUSTER", "NODES"))).nodes;
  }

  /** Repeats a command until it succeeds. */
  async must(...request: Parameters<HostsClient["call"]>): Promise<Plain> {
    let reply: Plain = null;
    const hasSucceeded = async (): Promise<boolean> => !isError((reply = await this.client.call(...request)));
    await this.group.sim.until(`${request[0]} ${request[1]} succeeds`, hasSucceeded);
    return reply;
  }

  async strike(): Promise<void> {
    for (const host of this.lost) host.kill(true);
    await this.group.sim.sleep(3 * NODE_TIMEOUT_MS);
  }

  /** Runs the command in a process of its own. Returns its output or its error, or undefined if it was killed. */
  async recover({ path = BACKUP, ui = new RecordingUi(), isKilled }: RunOptions = {}): Promise<
    string | undefined
  > {
    const { sim } = this.group;
    const process = new Process(sim.scheduler, OPERATOR);
    const fill: PrepareFill | undefined =
      path === null ? undefined : (...plan) => prepareFill({ path }, ...plan, ui);
    let changes = 0;
    let result: string | undefined;
    const run = async (): Promise<string> => {
      const cluster = await LiveCluster.connect({ host: this.survivor.ip, port: FIRST_PORT }, 1000);
      const counted = new WeakSet<object>();
      const nodeOf = cluster.node.bind(cluster);
      cluster.node = (id) => {
        const node = nodeOf(id);
        if (counted.has(node)) return node;
        counted.add(node);
        const ask = node.ask.bind(node);
        node.ask = async (...request) => {
          if (isKilled?.(changes) === true) await new Promise(() => {});
          if (/^CLUSTER (RECOVER (CLAIM|FINISH)|FORGET|SETSLOT|REPLICATE)/.test(request.join(" "))) changes++;
          return await ask(...request);
        };
        return node;
      };
      await exclusively(cluster, ui, () => recover(cluster, fill, ui));
      return ui.text;
    };
    process.post(
      () =>
        void run()
          .catch(String)
          .then((text) => (result = text)),
    );
    await sim.until(
      "recover has ended",
      () => result !== undefined || isKilled?.(changes) === true,
      60_000,
      1,
    );
    process.isAlive = false;
    process.within(() => sim.network.onExit(process));
    return result;
  }

  /** Leaves the state of a run that was killed in the middle of its fill. */
  async fillHalf(): Promise<void> {
    const ui = new RecordingUi();
    expect(await this.recover({ ui, isKilled: () => ui.text.includes("Restored") })).toBeUndefined();
    const deletions = this.lostKeys.filter((_, i) => i % 2 === 0).map((key) => ["DEL", key]);
    let deleted = 0;
    for (const { servers } of this.group.running)
      for (const [i, { host }] of servers.entries()) {
        const connection = new Connection(this.group.sim, host, FIRST_PORT + i);
        await connection.must("CLUSTER", "RECOVER", "FILL");
        deleted += (await connection.pipeline(deletions)).filter((reply) => reply === 1).length;
        connection.close();
      }
    expect(deleted).toBe(deletions.length);
  }

  async verify(): Promise<void> {
    const found = new Map<string, Plain>();
    for (const key of this.expected.keys()) found.set(key, await this.must("GET", key));
    expect(found).toEqual(this.expected);
  }

  /** Starts the lost hosts with empty disks, and verifies the keys in the healthy cluster. */
  async rebuild(): Promise<void> {
    for (const host of this.lost) {
      host.kill();
      host.wipe();
    }
    for (const host of this.lost) host.start();
    await this.group.untilSafe();
    await this.verify();
  }
}
