// Replaces keys on the target with their current values on the source.
import type { KeySink } from "../../model.ts";
import { type Selection, SelectingSink } from "../../selection.ts";
import type { MasterLink } from "../../source/master-link.ts";
import type { ValueDecoder } from "../../source/values.ts";
import type { TargetWriter } from "../../target/writer.ts";
import type { KeyName } from "./changes.ts";
import type { Databases } from "./databases.ts";
import type { DivergedKeys } from "./diverged-keys.ts";
import type { ExpiryFilter } from "./expiry-filter.ts";
import { recordExpiries } from "./expiry-times.ts";
import { type KeyState, readKey } from "./master-queries.ts";
import type { OverwrittenKeys } from "./overwritten-keys.ts";

/** Each of these values is in memory as a whole. */
const KEYS_IN_FLIGHT = 32;

export interface RecopyParts {
  readonly decoder: ValueDecoder;
  readonly selection: Selection;
  readonly writer: TargetWriter;
  readonly databases: Databases;
  readonly expiries: ExpiryFilter;
  readonly overwritten: OverwrittenKeys;
}

export class Recopier {
  readonly #sink: KeySink;

  constructor(private readonly parts: RecopyParts) {
    const { selection, writer, expiries, overwritten } = parts;
    this.#sink = overwritten.recordLarge(recordExpiries(new SelectingSink(selection, writer), expiries));
  }

  /** Resolves when the target has the stale keys. After a failure, the remaining keys are still stale. */
  async recopy(diverged: DivergedKeys, master: MasterLink, replId: string): Promise<void> {
    const { stale } = diverged;
    for (let first = 0; first < stale.length; first += KEYS_IN_FLIGHT) {
      const names = stale.slice(first, first + KEYS_IN_FLIGHT);
      const states = await Promise.all(names.map((name) => readKey(master, replId, name)));
      for (const [i, state] of states.entries()) {
        this.#write(names[i]!, state);
        diverged.markCopied(names[i]!, state.offset);
        this.parts.overwritten.add(names[i]!.database, names[i]!.key);
      }
      await this.#sink.ready();
    }
    await this.parts.writer.flushed();
  }

  #write({ database, key }: KeyName, { payload, expireAtMs }: KeyState): void {
    const { databases, decoder, writer } = this.parts;
    const targetDatabase = databases.targetOf(database);
    const sourceKey = { database, key, expireAtMs };
    let isWritten = false;
    if (payload !== undefined && this.#sink.wants(sourceKey)) {
      const keysBefore = writer.keys;
      decoder.dump(sourceKey, payload, this.#sink);
      isWritten = writer.keys > keysBefore;
    }
    // The old value must also go if the new one is empty or has a skipped type.
    if (!isWritten) writer.delete(targetDatabase, key);
  }
}
