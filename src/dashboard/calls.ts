// Executes the page's calls. protocol.ts describes them.
import { pinnedSlotOf } from "../engine/pinned-slots.ts";
import { HttpError } from "../http/http-error.ts";
import { nodeWithId } from "./actions/operations.ts";
import type { ActionRunner } from "./actions/runner.ts";
import { commandHelp } from "./console/command-line.ts";
import { runLine } from "./console/console.ts";
import { findBigKeys } from "./keys/big-keys.ts";
import { countDatabases } from "./keys/databases.ts";
import { describeClusterKey, describeStandaloneKey } from "./keys/details.ts";
import { readHotKeys, trackHotKeys } from "./keys/hot-keys.ts";
import type { NamedNode } from "./keys/node-queries.ts";
import { scanKeys } from "./keys/scan.ts";
import { readSlowLog } from "./keys/slow-log.ts";
import type { ConnectableNode, Monitor } from "./polling/monitor.ts";
import { ReportCache } from "./polling/report-cache.ts";
import { SlotValueReader } from "./polling/slot-values.ts";
import { isHealthy, servesKeys, pinnedOwnerOf } from "./polling/snapshot.ts";
import type { Api, FaultRequest, Permissions } from "./protocol.ts";
import { parseRequest, type RequestOf } from "./requests.ts";

/** Each call may open a connection to every node. */
const MAX_CONCURRENT_CALLS = 16;
const READ_ONLY_CALLS = new Set<keyof Api>([
  "slots",
  "key",
  "scan",
  "bigKeys",
  "databases",
  "hotKeys",
  "slowLog",
  "doctor",
  "commands",
  "command", // the console checks each line
]);

/** Applies a fault to nodes that this process launched, and returns a one-line result. */
export type FaultInjector = (kind: FaultRequest["kind"], ports: readonly number[]) => Promise<string>;

export interface CallOptions {
  readonly canChange: boolean;
  readonly injectFault?: FaultInjector;
  readonly excludedFaults?: Permissions["excludedFaults"];
}

type Handlers = {
  readonly [Name in keyof Api]: (
    request: RequestOf<Name>,
    signal: AbortSignal,
  ) => Promise<ReturnType<Api[Name]>>;
};

export class Calls {
  readonly #slotValues: SlotValueReader;
  readonly #reports: ReportCache;
  readonly #stopping = new AbortController();
  #running = 0;

  constructor(
    private readonly monitor: Monitor,
    private readonly actions: ActionRunner,
    private readonly options: CallOptions,
  ) {
    this.#slotValues = new SlotValueReader(monitor);
    this.#reports = new ReportCache(monitor);
  }

  /** @param signal aborts when the caller has disconnected */
  async execute<Name extends keyof Api>(name: Name, body: unknown, signal: AbortSignal): Promise<unknown> {
    if (!this.options.canChange && !READ_ONLY_CALLS.has(name))
      throw new HttpError(403, "this dashboard is read-only: start it with --allow-changes");
    const request = parseRequest(name, body);
    const isExempt = name === "answer" || name === "interrupt"; // slow reads must not block these
    if (this.#running >= MAX_CONCURRENT_CALLS && !isExempt)
      throw new HttpError(429, "too many requests are in progress");
    this.#running++;
    return await this.#handlers[name](request, signal).finally(() => this.#running--);
  }

  /** Ends the calls that wait. */
  stop(): void {
    this.#stopping.abort();
    this.#reports.stop();
  }

  readonly #handlers: Handlers = {
    slots: ({ by }) => this.#slotValues.read(by),
    key: async ({ key, node, database }) => {
      const masters = await this.#masters(database);
      const isSolo = masters.length === 1 && masters[0]!.slots.length > 0;
      const pinnedSlot = pinnedOwnerOf(masters, database) && pinnedSlotOf(database!);
      if (this.monitor.kind === "cluster" || isSolo) return describeClusterKey(masters, key, pinnedSlot);
      const chosen = masters.filter(({ name }) => name === node); // empty after a failover
      return describeStandaloneKey(chosen.length > 0 ? chosen : masters, key);
    },
    scan: async ({ pattern, cursor, database }) =>
      scanKeys(await this.#mastersToScan(database), pattern, cursor),
    bigKeys: async ({ cursor, database }) => findBigKeys(await this.#mastersToScan(database), cursor),
    databases: async () => {
      const servers = await this.#servers();
      const count = await countDatabases(servers.find(isHealthy), this.monitor.kind === "cluster");
      return { count: Math.max(count, 1 + Math.max(...servers.flatMap(({ databases = [] }) => databases))) };
    },
    hotKeys: async (query) => readHotKeys(await this.#servers(), query),
    slowLog: async () => readSlowLog(await this.#servers()),
    doctor: async () => {
      if (this.monitor.kind === "sentinel") throw new HttpError(400, "a Sentinel set has no findings");
      return await this.#reports.read();
    },
    commands: () => Promise.resolve({ commands: commandHelp(this.monitor.kind === "sentinel") }),
    command: (request, signal) =>
      runLine(this.monitor, request, { canChange: this.options.canChange, signal }),
    trackHotKeys: async (query) =>
      trackHotKeys(await this.#servers(), { ...query, signal: this.#stopping.signal }),
    plan: async (request) => ({ id: await this.actions.plan(request) }),
    answer: async ({ id, isConfirmed }) => {
      this.actions.answer(id, isConfirmed);
      return {};
    },
    interrupt: ({ id }) => this.actions.interrupt(id).then(() => ({})),
    fault: async (request) => ({ message: await this.#injectFault(request) }),
  };

  async #masters(database: number | undefined): Promise<(ConnectableNode & NamedNode)[]> {
    return (await this.monitor.nodes()).filter(servesKeys).map((node) => Object.assign(node, { database }));
  }

  async #mastersToScan(database: number | undefined): Promise<NamedNode[]> {
    const masters = await this.#masters(database);
    const owner = pinnedOwnerOf(masters, database);
    return owner === undefined ? masters : [owner];
  }

  async #servers(): Promise<ConnectableNode[]> {
    return (await this.monitor.nodes()).filter(({ role }) => role !== "sentinel");
  }

  async #injectFault(request: FaultRequest): Promise<string> {
    const { injectFault } = this.options;
    if (injectFault === undefined)
      throw new HttpError(403, "only a dashboard that was started with its cluster can inject faults");
    const nodes = await this.monitor.nodes();
    const ports = request.kind === "heal" ? [] : request.nodeIds.map((id) => nodeWithId(nodes, id).port);
    const shared = ports.find((port) => nodes.filter((node) => node.port === port).length > 1);
    if (shared !== undefined) throw new HttpError(409, `several nodes use port ${shared}`);
    return await injectFault(request.kind, [...new Set(ports)]);
  }
}
