// A request of `command()`, with its row of the command table.
import { type CommandTable, displayNameOf, type Row, usesConnectionState } from "../../commands/table.ts";
import type { Args } from "../../engine/args.ts";
import { decodeRequest } from "../../proxy/routing/request-table.ts";
import type { EmbeddedNode } from "../nodes/node.ts";
import { type ClientFlags, type Exchange, exchange } from "./local-client.ts";

/** The pauses that a command can end. */
const ABORTABLE_PAUSES = ["operator", "script", "shutdown", "standalone failover"] as const;

export interface RequestListener {
  /** Called if the request waits for something that a later request may do. */
  onBlocked(): void;
  /** Called before the request waits for another attempt. */
  onRetry(): void;
}

/** Throws an Error if the command concerns the state of a connection. */
export function refuseConnectionState(row: Row | undefined): void {
  if (row !== undefined && usesConnectionState(row))
    throw new Error(
      `command() does not support ${displayNameOf(row)}, because it keeps no ` +
        "connection state between calls: use a client library",
    );
}

export class Request {
  readonly args: Args;
  readonly table: CommandTable;
  /** Undefined for an unknown command or a wrong number of arguments, which any node rejects. */
  readonly row: Row | undefined;

  /**
   * Throws an Error if the command concerns the state of a connection.
   * @param node a running node, whose command names apply
   * @param flags apply on every node
   */
  constructor(
    readonly encoded: Uint8Array,
    readonly database: number,
    node: EmbeddedNode,
    readonly listener: RequestListener,
    private readonly flags: ClientFlags,
  ) {
    const args = (this.args = decodeRequest(encoded));
    const table = (this.table = node.running.layers.base.table);
    const row = table.rows[table.resolveArgs(args)];
    this.row = row !== undefined && table.acceptsCount(row.id, args.count) ? row : undefined;
    refuseConnectionState(row);
  }

  /** Runs the request on a node. Resolves with the encoded reply. */
  runOn(node: EmbeddedNode): Promise<Uint8Array> {
    return this.start(node, this.encoded, this.database).reply;
  }

  /** Runs the request, one part of it, or a check that it needs. `failOn` and `slowOn` do not apply to a check. */
  start(node: EmbeddedNode, encoded: Uint8Array, database: number, kind?: "asking" | "check"): Exchange {
    const flags = kind === "asking" ? { ...this.flags, asking: true } : this.flags;
    const started = exchange(node, encoded, database, flags, kind === "check");
    // Only a later call may be able to end the wait: LPUSH, CLIENT UNPAUSE, SCRIPT KILL or an ABORT.
    if (started.isWaiting && this.#mayWaitForCall(node)) this.listener.onBlocked();
    return started;
  }

  #mayWaitForCall({ running }: EmbeddedNode): boolean {
    if (this.row === undefined) return false;
    const { command } = this.row;
    if (command.flags.includes("blocking") || command.waitsForWrites) return true;
    const { pauses } = running.layers.writes;
    return ABORTABLE_PAUSES.some((purpose) => pauses.has(purpose));
  }
}
