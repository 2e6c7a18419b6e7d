// `slotmesh backup`: saves one RDB file per master and a manifest, and repeats an attempt that a failover or a slot
// migration has invalidated.
import { isLoadingError } from "../../admin/live-cluster.ts";
import type { OperatorUi } from "../../admin/operator-ui.ts";
import { count, sum } from "../../base/numbers.ts";
import { BucketError } from "../../bucket/store.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { monotonicMs, nowMs, pause } from "../../io/clock.ts";
import { DiskError, pathAndReasonOf } from "../../io/disk.ts";
import { randomFraction } from "../../io/random.ts";
import { isBucketUrl, openBucket } from "../bucket-url.ts";
import { localClockWarnings, withClocks } from "../clocks.ts";
import { type Deployment, proxyRemedyOf, surveyDeployment } from "../deployment.ts";
import { warningLine } from "../model.ts";
import { AWAITING_SNAPSHOT, blendedFraction, type Position, rateText, withProgress } from "../progress.ts";
import { LinkLost } from "../source/link-input.ts";
import { PsyncPostponed, PsyncRefused } from "../source/replica-link.ts";
import type { Guarantee, Manifest } from "../source/stored/manifest.ts";
import type { ValueDecoder } from "../source/values.ts";
import { UNFINISHED_SOURCE } from "../target/marker.ts";
import { BackupDirectory, type BackupOutput } from "./directory.ts";
import { Downloader } from "./download.ts";
import { type BackupPlan, guaranteeText, planBackup } from "./plan.ts";
import { BackupPrefix } from "./prefix.ts";
import { MasterLinks, SnapshotStarter } from "./snapshots.ts";
import { TopologyChanged } from "./topology.ts";

/** How long attempts to start the snapshots may fail. Such an attempt costs the servers little. */
const START_TIMEOUT_MS = 60_000;
/** How many attempts may fail after their snapshots have started. */
const MAX_TRANSFERS = 3;
const FIRST_RETRY_MS = 20;
const MAX_RETRY_MS = 2000;

export interface BackupOptions {
  readonly entry: Target;
  /** A path or an `s3://` URL. */
  readonly directory: string;
  readonly decoder: ValueDecoder;
  /** True to show only the plan. Default: false. */
  readonly isDryRun?: boolean;
}

export interface BackupReport {
  readonly ok: true;
  readonly dryRun: boolean;
  readonly directory: string;
  readonly guarantee: Guarantee;
  readonly keys: number;
  readonly sizeBytes: number;
  readonly files: readonly string[];
  /** An upper bound for the longest time that a master held its writes. 0 without a write hold. */
  readonly pauseMs: number;
  readonly attempts: number;
  readonly warnings: readonly string[];
  readonly elapsedMs: number;
}

/** Rejects with an OperatorError, a DiskError or a BucketError, and then leaves no file behind. */
export async function backUp(options: BackupOptions, ui: OperatorUi): Promise<BackupReport> {
  try {
    const { directory } = options;
    const output = isBucketUrl(directory)
      ? new BackupPrefix(await openBucket(directory))
      : new BackupDirectory(directory);
    await output.requireUnused();
    const deployment = await survey(options);
    const proxyRemedy = proxyRemedyOf(deployment);
    if (proxyRemedy !== undefined) throw new OperatorError(`a backup needs PSYNC, but ${proxyRemedy}`);
    const plan = await planBackup(deployment, directory);
    ui.printLine(plan.text);
    const warnings = localClockWarnings(
      await withClocks(deployment),
      "The backup's expiry times refer to the server's clock, so a restore elsewhere changes the remaining times.",
    );
    for (const warning of warnings) ui.printLine(warningLine(warning));
    if (options.isDryRun !== true) {
      const report = await new Backup(options, output, plan, ui).run(deployment);
      return { ...report, warnings: [...warnings, ...report.warnings] };
    }
    const nothing = { sizeBytes: 0, files: [], pauseMs: 0, attempts: 0, warnings, elapsedMs: 0 };
    return {
      ok: true,
      dryRun: true,
      directory,
      guarantee: plan.guarantee,
      keys: plan.expectedKeys,
      ...nothing,
    };
  } catch (error) {
    if (!(error instanceof PsyncRefused)) throw error;
    throw new OperatorError(
      `${error.message}\nA backup needs the permissions +psync +replconf, and +cluster|nodes in a cluster. Name a node, not the proxy. If the server does not allow PSYNC, copy its data to a slotmesh server with slotmesh import.`,
    );
  }
}

const survey = ({ entry }: BackupOptions): Promise<Deployment> =>
  surveyDeployment(entry, { allowsUnassigned: true });

class Backup {
  readonly #downloader: Downloader;
  readonly #starter = new SnapshotStarter();
  #attempts = 0;
  #transfers = 0;

  constructor(
    private readonly options: BackupOptions,
    private readonly output: BackupOutput,
    private readonly plan: BackupPlan,
    private readonly ui: OperatorUi,
  ) {
    this.#downloader = new Downloader(output, options.decoder);
  }

  async run(deployment: Deployment): Promise<BackupReport> {
    const { output, ui } = this;
    const startedAtMs = monotonicMs();
    ui.interruptMessage = () => "The backup was interrupted, and its files are removed.";
    const discard = async (): Promise<boolean> => {
      if (await output.discard()) return true;
      ui.printLine(
        warningLine(`Objects or multipart uploads of this backup may remain in ${this.options.directory}.`),
      );
      return false;
    };
    ui.cleanUp = async () => void (await discard());
    const position = (): Position => {
      const { keys, bytes } = this.#downloader;
      const { expectedKeys, datasetBytes } = this.plan;
      const fraction = blendedFraction(keys / (expectedKeys || Infinity), { keys, bytes }, datasetBytes);
      return { keys, bytes, fraction, obstacle: bytes === 0 ? AWAITING_SNAPSHOT : undefined };
    };
    try {
      await output.create();
      const manifest = await withProgress(ui, "backing up", position, () => this.#retry(deployment));
      await output.commit(manifest);
      ui.interruptMessage = undefined;
      return this.#report(manifest, monotonicMs() - startedAtMs);
    } catch (error) {
      const outcome = (await discard()) ? ", and its files are removed" : "";
      if (!(error instanceof DiskError || error instanceof BucketError)) throw error;
      throw new OperatorError(`${pathAndReasonOf(error).replace(/\.$/, "")}. The backup failed${outcome}.`);
    }
  }

  async #retry(first: Deployment): Promise<Manifest> {
    let deadlineMs = monotonicMs() + START_TIMEOUT_MS;
    for (;;) {
      const transfers = this.#transfers;
      try {
        return await this.#attempt(this.#attempts++ === 0 ? first : await survey(this.options));
      } catch (error) {
        if (!isTransient(error)) throw error;
        const hasTransferred = this.#transfers > transfers;
        if (hasTransferred) deadlineMs = monotonicMs() + START_TIMEOUT_MS;
        if (this.#transfers === MAX_TRANSFERS || monotonicMs() > deadlineMs)
          throw new OperatorError(
            `no backup after ${count(this.#attempts, "attempt")}. The last one failed: ${error.message}`,
          );
        this.ui.printLine(`Trying again: ${withoutAdvice(error.message)}`);
      }
      await this.output.clear();
      // Random delays separate two backups that have each held some of the masters.
      await pause(Math.min(MAX_RETRY_MS, FIRST_RETRY_MS * 1.5 ** this.#attempts) * (0.5 + randomFraction()));
    }
  }

  async #attempt(deployment: Deployment): Promise<Manifest> {
    const masters = await MasterLinks.open(deployment);
    try {
      const snapshots = await this.#starter.start(masters);
      const createdAt = new Date(nowMs()).toISOString();
      this.#transfers++;
      const files = await this.#downloader.run(masters, snapshots);
      const { entry, isCluster, shards } = deployment;
      const { product, version } = shards[0]!;
      const layout = this.#downloader.hasPinnedKeys && ({ pinsDatabases: true } as const);
      const source = { address: `${entry.host}:${entry.port}`, isCluster, product, version, ...layout };
      return { createdAt, source, guarantee: masters.guarantee, files };
    } finally {
      masters.close();
    }
  }

  #report({ files, guarantee }: Manifest, elapsedMs: number): BackupReport {
    const { directory } = this.options;
    const keys = sum(files.flatMap((file) => Object.values(file.keys)));
    const sizeBytes = sum(files.map((file) => file.sizeBytes));
    const pauseMs = Math.ceil(this.#starter.pauseMs * 10) / 10;
    const paused = pauseMs === 0 ? "Writes were not paused" : `Writes paused for at most ${pauseMs} ms`;
    const warnings = this.#downloader.isUnfinished ? [UNFINISHED_SOURCE] : [];
    const lines = [
      `Backed up ${rateText({ keys, bytes: sizeBytes }, elapsedMs)}.`,
      `The backup is in ${directory}. ${paused}.`,
      // A later attempt can meet other masters than the plan did.
      ...(guarantee === this.plan.guarantee
        ? []
        : [`The guarantee has changed: ${guaranteeText(guarantee, files.length)}.`]),
      ...warnings.map(warningLine),
    ];
    for (const line of lines) this.ui.printLine(line);
    const effort = { pauseMs, attempts: this.#attempts, elapsedMs: Math.round(elapsedMs) };
    const names = files.map(({ name }) => name);
    return {
      ok: true,
      dryRun: false,
      directory,
      guarantee,
      keys,
      sizeBytes,
      files: names,
      warnings,
      ...effort,
    };
  }
}

/** Advice follows the cause, as further sentences or as a connection hint in parentheses. */
export const withoutAdvice = (message: string): string =>
  message.replace(/(\. [A-Z]| \((if|check) the ).*/s, "");

/** After a failover, the former master may be loading its successor's data. */
const isTransient = (error: unknown): error is OperatorError =>
  isLoadingError(error) ||
  error instanceof PsyncPostponed ||
  error instanceof TopologyChanged ||
  error instanceof LinkLost;
