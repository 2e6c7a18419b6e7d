// A migrating slot is in doubt if its target may have duplicates of keys that the source still has: after a promotion,
// a restart, or a MIGRATE that has kept keys. If a client deleted such a key, ASK would lead to the duplicate. So the
// first write to each key waits until the target has deleted its duplicate (duplicate-deletions.ts):
//
//   CLUSTER SYNCSLOTS FENCE source slot links key ...   closes the abandoned MIGRATE connections, and watches the keys
//   CLUSTER SYNCSLOTS DISCARD source slot key ...       deletes the keys, unless a watched key has changed
//
// DISCARD names only keys that the source still has after the reply to FENCE. Any later MIGRATE or redirected write of
// such a key triggers the watch, so a delayed DISCARD cannot delete the only copy.
import { byteText, bytesOf } from "../../../base/byte-text.ts";
import { isForeign } from "../../../cluster/node.ts";
import { type Keys, LOOKUP_PEEK } from "../../../engine/keys.ts";
import type { Bytes } from "../../../engine/scratch.ts";
import { after, steadyMs, type Timer } from "../../../io/clock.ts";
import type { Log } from "../../../io/serving/log.ts";
import { explainDenial } from "../../../migration/slot-export.ts";
import { ReplyError } from "../../../resp/errors.ts";
import type { Slice } from "../../../resp/reply.ts";
import { type Gates, NEEDS_NO_DUPLICATE, POSTPONE } from "../../base/gates.ts";
import type { ClientConnection } from "../../connections/client.ts";
import { PostponedClients } from "../../connections/postponed-clients.ts";
import type { ClusterAccess } from "../cluster-access.ts";
import { mayRevealRequirepass, openMemberLink } from "../member-link.ts";
import type { PeerLink, PeerLinkParts } from "../peer-link.ts";
import type { KeysInFlight } from "./keys-in-flight.ts";
import type { LinkNames } from "./link-names.ts";

const MAX_KEYS_PER_REQUEST = 1000;
/** After a failed exchange, writes that need another one are rejected for this long. */
const RETRY_MS = 100;

const TARGET_UNAVAILABLE = new ReplyError(
  "TRYAGAIN The target of the slot's migration may have a copy of the key, and cannot delete it now",
);

interface SlotsInDoubtParts extends PeerLinkParts {
  readonly gates: Gates;
  readonly inFlight: KeysInFlight;
  readonly keys: Keys;
  readonly log: Log;
  readonly names: LinkNames;
}

class Doubt {
  /** The keys that have no duplicate, as byte strings. */
  readonly cleared = new Set<string>();
  /** The keys for the next exchange. */
  readonly wanted = new Set<string>();
  /** True once no RESTORE from before the doubt can reach the target. */
  isFenced = false;
  link: PeerLink | undefined;
  /** Runs during an exchange. */
  deadline: Timer | undefined;
  retryAtMs = 0;

  constructor(
    readonly slot: number,
    readonly target: string | undefined,
  ) {}

  close(): void {
    this.link?.close();
    this.deadline?.stop();
    this.link = this.deadline = undefined;
    this.wanted.clear();
  }
}

export class SlotsInDoubt {
  /** Upward link. Undefined if cluster mode is off. */
  cluster: ClusterAccess | undefined;
  /** A slot stays here while this node owns it, because an operator may close and reopen it. */
  readonly #doubts = new Map<number, Doubt>();
  readonly #postponed = new PostponedClients();

  constructor(private readonly parts: SlotsInDoubtParts) {}

  /** Call after a promotion or a restart. */
  addAll(): void {
    for (const slot of this.cluster?.state.slots.migrating.keys() ?? []) this.#reset(slot);
    this.routesChanged();
  }

  /** Call when a MIGRATE has kept keys of the slot that the target may have stored. */
  add(slot: number): void {
    if (this.cluster?.state.slots.migrating.has(slot) !== true) return;
    this.#reset(slot);
    this.routesChanged();
  }

  routesChanged(): void {
    if (this.#doubts.size === 0) return;
    const { myself, slots } = this.cluster!.state;
    for (const [slot, doubt] of this.#doubts) {
      if (slots.owner(slot) !== myself) this.#remove(doubt);
      else if (slots.migrating.get(slot) !== doubt.target) this.#reset(slot);
    }
    this.#updateGate();
  }

  /**
   * Decides whether a request may write a key now. MIGRATE deletes no duplicate, but waits for the fence: a delayed
   * RESTORE would overwrite the key on the target.
   */
  check(client: ClientConnection, key: Slice, isMigrate: boolean): ReplyError | typeof POSTPONE | undefined {
    const doubt = this.#doubts.get(this.parts.keys.slotOf(key));
    const target = doubt?.target === undefined ? undefined : this.cluster!.state.nodes.get(doubt.target);
    if (doubt === undefined || target === undefined || isForeign(target)) return undefined;
    const name = byteText(this.parts.keys.bytesOf(key));
    if (isMigrate ? doubt.isFenced : doubt.cleared.has(name) || !this.#has(key)) return undefined;
    if (steadyMs() < doubt.retryAtMs) return TARGET_UNAVAILABLE;
    if (!isMigrate && doubt.wanted.size < MAX_KEYS_PER_REQUEST) doubt.wanted.add(name);
    this.#postponed.add(client);
    if (doubt.deadline !== undefined) return POSTPONE;
    const { state } = this.cluster!;
    doubt.deadline = after(state.options.nodeTimeoutMs, () => this.#fail(doubt, "no answer"));
    if (doubt.link !== undefined) this.#exchange(doubt);
    doubt.link ??= openMemberLink(this.parts, state, target, {
      canUseRequirepass: mayRevealRequirepass(this.parts.config),
      connected: () => this.#exchange(doubt),
      onLine: (line) => this.#fail(doubt, line),
      closed: (reason) => (doubt.deadline === undefined ? doubt.close() : this.#fail(doubt, reason)),
    });
    return POSTPONE;
  }

  stop(): void {
    for (const doubt of this.#doubts.values()) doubt.close();
  }

  #exchange(doubt: Doubt): void {
    const { inFlight, names } = this.parts;
    const ask = (subcommand: string, words: readonly string[], onOk: () => void): void =>
      doubt.link!.ask(
        [
          "CLUSTER",
          "SYNCSLOTS",
          subcommand,
          this.cluster!.state.myself.id,
          doubt.slot,
          ...words.map(bytesOf),
        ],
        (line) => (line === "+OK" ? onOk() : this.#fail(doubt, line)),
      );
    const watched = [...doubt.wanted];
    ask("FENCE", [names.open.join(), ...watched], () => {
      let kept: string[];
      try {
        kept = watched.filter((key) => this.#has(bytesOf(key)) && !inFlight.has(bytesOf(key)));
      } catch (error) {
        if (!(error instanceof ReplyError)) throw error;
        return this.#fail(doubt, error.message); // no memory for a long key
      }
      ask("DISCARD", kept, () => {
        doubt.isFenced = true;
        for (const key of kept) doubt.cleared.add(key);
        for (const key of watched) doubt.wanted.delete(key);
        doubt.deadline?.stop();
        doubt.deadline = undefined;
        this.#postponed.retryAll();
      });
    });
  }

  #fail(doubt: Doubt, reason: string): void {
    doubt.close();
    doubt.retryAtMs = steadyMs() + RETRY_MS;
    this.#postponed.retryAll();
    // Waiting does not cure a denial, and would keep the operator from finishing the migration.
    const explained = explainDenial(reason);
    if (explained === reason && !/^-ERR (unknown|syntax)/.test(reason)) return;
    this.parts.log.warn(
      `Keys that clients delete in slot ${doubt.slot} may reappear, because the target of its migration refuses to delete duplicates: ${explained}`,
    );
    this.#remove(doubt);
    this.#updateGate();
  }

  #has(key: Bytes): boolean {
    const { keys } = this.parts;
    return keys.hidingExpired(() => keys.hasIn(0, key, LOOKUP_PEEK));
  }

  #reset(slot: number): void {
    this.#doubts.get(slot)?.close();
    this.#doubts.set(slot, new Doubt(slot, this.cluster!.state.slots.migrating.get(slot)));
    this.#postponed.retryAll();
  }

  #remove(doubt: Doubt): void {
    doubt.close();
    this.#doubts.delete(doubt.slot);
    this.#postponed.retryAll();
  }

  #updateGate(): void {
    const isAnyOpen = this.#doubts.values().some(({ target }) => target !== undefined);
    this.parts.gates.set(NEEDS_NO_DUPLICATE, isAnyOpen);
  }
}
