// Runs imports in the test's process.
import type { FollowStatus } from "../../../src/copy/follow/loop.ts";
import type { ImportOptions, ImportReport } from "../../../src/copy/import/model.ts";
import { importData } from "../../../src/copy/import/operation.ts";
import { eventually } from "../eventually.ts";
import type { TestDeployment } from "./deployments.ts";
import { RecordingUi } from "./operator-ui.ts";

/** The ACL rules of a typical managed server. */
export const MANAGED_RULES = "~* &* +@all -psync -sync -migrate -config";
/** Denies INFO. */
export const READ_ONLY_RULES = "~* +@read +@connection";
/** The options with which an import accepts a source that denies INFO. */
export const WITHOUT_INFO = { allowsLiveSource: true, allowsPartial: true } as const;

export async function runImport(
  source: TestDeployment,
  target: TestDeployment,
  options: Partial<ImportOptions> = {},
  ui = new RecordingUi(),
): Promise<ImportReport> {
  return (await importData({ source: source.target, target: target.target, ...options }, ui)) as ImportReport;
}

/** Returns the option with which an import reads the source as a new user. */
export async function asUser(source: TestDeployment, rules: string): Promise<Pick<ImportOptions, "source">> {
  return { source: { ...source.target, ...(await source.addUser("importer", rules)) } };
}

/** An `import --follow` that is running. */
export class Following {
  readonly ui = new RecordingUi();
  readonly report: Promise<ImportReport>;
  #state: FollowStatus["state"] | undefined;
  readonly #stop = Promise.withResolvers<void>();

  /** @param quietMs Infinity keeps it from ever being safe to switch */
  constructor(
    source: TestDeployment,
    target: TestDeployment,
    options: Partial<ImportOptions> = {},
    quietMs = 0,
  ) {
    const onStatus = ({ state }: FollowStatus): void => void (this.#state = state);
    const follow = () => ({ onStatus, stopped: this.#stop.promise, quietMs });
    this.report = runImport(source, target, { follow, ...options }, this.ui);
    this.report.catch(() => {}); // the test awaits the report later
  }

  /** Waits for the end of the first copy. */
  copied(): Promise<void> {
    return this.#until(() => this.#state !== undefined, "the first copy");
  }

  safe(): Promise<void> {
    return this.#until(() => this.#state === "safe", "safe to switch");
  }

  unsafe(): Promise<void> {
    return this.#until(() => this.#state === "following", "a state other than safe");
  }

  /** Like the first Ctrl-C. */
  finish(): Promise<ImportReport> {
    this.#stop.resolve();
    return this.report;
  }

  async #until(condition: () => boolean, description: string): Promise<void> {
    let hasEnded = false;
    const ended = this.report.finally(() => (hasEnded = true));
    await Promise.race([eventually(() => hasEnded || condition(), description), ended]);
  }
}
