// The node as the target of slots that move whole: carries out what the machine of migration/slot-import.ts wants. What the
// source sends over its connection is, first, an RDB of the slots, and then requests, which run where no client sees them.
import { IMPORTING_DATABASE } from "../../../../assembly/abi.ts";
import type { SlotRange } from "../../../cluster/bus/slot-bitmap.ts";
import { checkCanImport } from "../../../cluster/requests/ownership-transfer.ts";
import { monotonicMs, nowMs, soon } from "../../../io/clock.ts";
import type { Connection } from "../../../io/sockets.ts";
import { SlotImport, type ImportEffect, type ImportEvent } from "../../../migration/slot-import.ts";
import { RdbError } from "../../../rdb/reader.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { ClientConnection } from "../../connections/client.ts";
import type { Clients } from "../../connections/clients.ts";
import type { ClusterAccess } from "./cluster-access.ts";
import type { Pauses } from "../../writes/pauses.ts";
import type { ReplicationMaster } from "../../replication/master.ts";
import { createStreamClient } from "../../execution/stream-client.ts";
import { JobTimes } from "./job-times.ts";
import type { ImportSnapshotLoader, ImportStaging } from "./import-staging.ts";

const encoder = new TextEncoder();

export interface SlotTargetParts {
  readonly importStaging: ImportStaging;
  readonly clients: Clients;
  readonly pauses: Pauses;
  readonly master: ReplicationMaster;
}

export interface ImportSpec {
  readonly id: string;
  readonly ranges: readonly SlotRange[];
  readonly source: string;
  readonly slots: readonly number[];
}

export class SlotTarget {
  readonly machine: SlotImport;
  /** Runs what follows the copy, and long collections within it. */
  readonly client: ClientConnection;
  readonly #loader: ImportSnapshotLoader;
  readonly times = new JobTimes();
  /** The slots pass to this node at this moment. */
  #isTaking = false;

  /**
   * @param connection the source's, which expects to hear whether we take part
   * @param onPhaseChanged told whenever the phase may be another
   */
  constructor(
    private readonly parts: SlotTargetParts,
    private readonly cluster: ClusterAccess,
    readonly spec: ImportSpec,
    private readonly connection: Connection,
    private readonly onPhaseChanged: () => void,
  ) {
    const { importStaging, clients } = parts;
    // A source may be heard dead and replaced after half the node timeout at the earliest.
    this.machine = new SlotImport(cluster.state.options.nodeTimeoutMs / 2, monotonicMs());
    importStaging.clearNow(spec.slots);
    this.client = createStreamClient(clients, connection, {
      failed: () => {}, // as it did at the source
      stopped: (cause) => this.handleEvent({ type: "closed", reason: `the source sent ${cause}` }),
    });
    this.client.database = IMPORTING_DATABASE;
    this.#loader = importStaging.open(this.client, (rest) => this.#run(rest));
    connection.handler = {
      received: (bytes) => this.#received(bytes),
      closed: () => this.handleEvent({ type: "closed", reason: "the source closed the connection" }),
    };
    this.#send("+OK");
  }

  tick(): void {
    const { source, slots } = this.spec;
    const refusal = checkCanImport(this.cluster.state, slots, source);
    this.handleEvent(refusal === undefined ? { type: "tick" } : { type: "closed", reason: refusal.error });
  }

  routesChanged(): void {
    if (!this.#isTaking) this.tick();
  }

  /** The node ends: nobody is told. */
  abandon(): void {
    this.connection.close();
  }

  #received(bytes: Uint8Array): void {
    this.times.ackedAtMs = nowMs();
    this.machine.onData(monotonicMs());
    if (this.machine.isOver) return;
    // Nothing may reach the log then: a replica that takes over is to have all of it.
    if (this.parts.pauses.areWritesPaused)
      return this.handleEvent({ type: "closed", reason: "writes are paused on the target" });
    if (this.#loader.done) return this.#run(bytes);
    if (this.#loader.mustWait) return this.#retryLater(bytes);
    try {
      this.parts.importStaging.run(() => this.#loader.feed(bytes));
    } catch (error) {
      if (!(error instanceof RdbError) && !(error instanceof ReplyError)) throw error;
      this.handleEvent({ type: "closed", reason: error.message });
    }
  }

  /** The source goes on once a snapshot has written what it adds to. */
  #retryLater(bytes: Uint8Array): void {
    this.connection.pauseInput();
    soon(() => {
      this.connection.resumeInput();
      this.#received(bytes);
    });
  }

  /** Requests behind the copy. */
  #run(bytes: Uint8Array): void {
    if (this.machine.phase === "snapshot") {
      this.handleEvent({ type: "copied" });
      const { slots, source } = this.spec;
      const epoch = this.cluster.state.currentEpoch + 1;
      this.cluster.rehearse([{ type: "takeSlots", slots, source, epoch }]);
    }
    this.parts.importStaging.apply(this.client, bytes);
    // A source never says SELECT: whoever does is none.
    if (this.client.database !== IMPORTING_DATABASE)
      this.handleEvent({ type: "closed", reason: "the source selected another database" });
  }

  handleEvent(event: ImportEvent): void {
    const { phase } = this.machine;
    this.#applyEffects(this.machine.step(event, monotonicMs()));
    if (this.machine.phase !== phase) this.times.updatedAtMs = nowMs();
    this.onPhaseChanged();
  }

  #applyEffects(effects: readonly ImportEffect[]): void {
    const { importStaging, master } = this.parts;
    const { slots, source } = this.spec;
    for (const effect of effects) {
      switch (effect.type) {
        case "send":
          this.#send(effect.line);
          break;
        case "waitForReplicas":
          master.whenAcknowledged(effect.withinMs, (isAcknowledged) =>
            this.handleEvent({ type: isAcknowledged ? "replicasCaughtUp" : "lagging" }),
          );
          break;
        case "reserve": {
          const result = this.cluster.ask({ type: "reserveEpoch", slots, from: source });
          this.handleEvent({
            type: "reserved",
            epoch: "error" in result ? undefined : Number(result.status),
          });
          break;
        }
        case "take": {
          this.#isTaking = true;
          const result = this.cluster.ask({ type: "takeSlots", slots, source, epoch: effect.epoch });
          this.#isTaking = false;
          this.handleEvent({ type: "answered", refusal: "error" in result ? result.error : undefined });
          break;
        }
        case "adopt":
          importStaging.commit(slots);
          break;
        case "discard":
          this.#loader.abandon();
          importStaging.discard(slots);
          this.cluster.ask({ type: "cancelReservations", slots, from: source });
          break;
        case "ended":
          this.client.end();
          this.client.closed(); // its connection tells this target alone
          break;
        default:
          effect satisfies never;
      }
    }
  }

  #send(line: string): void {
    this.connection.send(encoder.encode(`${line}\r\n`));
  }
}
