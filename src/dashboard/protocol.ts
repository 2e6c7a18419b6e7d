// The messages between the dashboard's server and its page. Paths are relative to the page's URL, which contains
// the access token. The page ships with its server, so this is not a public interface.
import type { Report } from "../admin/doctor/model.ts";
import type { Measure } from "../admin/reshard/operation.ts";
import type { CommandHelp, ConsoleRequest, ConsoleResult } from "./console/model.ts";
import type {
  BigKeys,
  HotKeyQuery,
  HotKeyResults,
  KeyDetails,
  KeyPage,
  Merged,
  SlowCommand,
} from "./keys/model.ts";
import type { Point, SlotValues, Snapshot, TimelineEntry } from "./polling/model.ts";

/** `GET events` is a stream of server-sent events with these names. Each is sent once when the stream opens. */
export interface Events {
  readonly permissions: Permissions;
  /** The recent points of the charts, oldest first. */
  readonly history: readonly Point[];
  /** Sent twice a second. */
  readonly update: { readonly snapshot: Snapshot; readonly point: Point };
  /** All entries, oldest first. Sent after each change. */
  readonly timeline: readonly TimelineEntry[];
  /** The latest action, if any. Sent after each change. */
  readonly action: ActionState | null;
}

export interface Permissions {
  readonly canChange: boolean;
  /** True if this process launched the nodes. */
  readonly canInjectFaults: boolean;
  /** The faults that do not apply to these nodes. Default: none. */
  readonly excludedFaults?: readonly FaultRequest["kind"][] | undefined;
}

/** `POST api/NAME` takes the argument as JSON. It returns the result, or an error status and an `ApiError`. */
export interface Api {
  slots(request: { by: "keys" | "load" }): SlotValues;
  /** `node` selects one of several masters outside a cluster. */
  key(request: { key: string; node?: string | undefined } & InDatabase): KeyDetails;
  scan(request: { pattern: string; cursor?: string | undefined } & InDatabase): KeyPage;
  bigKeys(request: { cursor?: string | undefined } & InDatabase): BigKeys;
  databases(request: object): { readonly count: number };
  /** Returns what the nodes tracked last. */
  hotKeys(request: HotKeyQuery): HotKeyResults;
  slowLog(request: object): Merged<SlowCommand>;
  /** Returns the latest findings about a cluster. */
  doctor(request: object): Report;
  /** Lists the commands that the console completes. */
  commands(request: object): { readonly commands: readonly CommandHelp[] };
  /** Runs a line of the console. Without `canChange`, it must be a read. Closing the connection cancels it. */
  command(request: ConsoleRequest): ConsoleResult;

  // The remaining calls need `canChange`.
  /** Tracks hot keys for 1 to 60 seconds. */
  trackHotKeys(request: HotKeyQuery & { seconds: number }): HotKeyResults;
  /** Starts to plan an action. `action` events report its progress. */
  plan(request: ActionRequest): { readonly id: number };
  /** Confirms or cancels the plan of an action. */
  answer(request: { id: number; isConfirmed: boolean }): object;
  /** Stops an action as Ctrl-C would. */
  interrupt(request: { id: number }): object;
  /** Also needs `canInjectFaults`. Replies when the fault is in effect. */
  fault(request: FaultRequest): { readonly message: string };
}

interface InDatabase {
  /** Default: 0. */
  database?: number | undefined;
}

export interface ApiError {
  readonly error: string;
}

export type ActionRequest =
  | { readonly kind: "rebalance"; readonly by: Measure; readonly allowEviction?: boolean | undefined }
  /** `nodeId` is the replica to promote. In a Sentinel set, it is the master to replace. */
  | { readonly kind: "failover"; readonly nodeId: string }
  | { readonly kind: "drain"; readonly nodeId: string; readonly allowEviction?: boolean | undefined }
  | { readonly kind: "enable-slot-stats" };

export interface ActionState {
  readonly id: number;
  readonly title: string;
  /** What the CLI would print, including the plan. Tables are aligned with spaces. */
  readonly output: string;
  readonly phase: ActionPhase;
}

export type ActionPhase =
  | { readonly kind: "planning" | "done" | "cancelled" }
  | { readonly kind: "confirming"; readonly question: string }
  | { readonly kind: "running"; readonly progress?: { readonly fraction: number; readonly text: string } }
  | { readonly kind: "failed"; readonly reason: string };

export type FaultRequest =
  /** `partition` separates these nodes from all other nodes. */
  | {
      readonly kind: "kill" | "pause" | "resume" | "restart" | "partition";
      readonly nodeIds: readonly string[];
    }
  /** Undoes all faults. */
  | { readonly kind: "heal" };
