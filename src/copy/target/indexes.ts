// Creates the search indexes of a source on the target. Each FT.CREATE goes to one master, which passes it to the
// others. It gives the definition a new version, so the tombstone of an earlier drop cannot remove it.
//
// Nothing here may delete keys. A TEMPORARY index deletes its documents when it is dropped, and when it is idle, as
// it is on a target that no client uses yet.
import { ignoreErrorReply, NodeReplyError, OperatorError } from "../../client/errors.ts";
import { Sequence } from "../../io/clock.ts";
import { indexesText, indexText } from "../../rdb/indexes/stored-index.ts";
import { bytesOf } from "../../resp/byte-text.ts";
import { withoutArguments } from "../../resp/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { definitionWords } from "../../search/definition/words.ts";
import { type ConnectedMaster, withMasters } from "../connected-masters.ts";
import type { Deployment } from "../deployment.ts";
import { Omissions } from "../omissions.ts";
import type { SourceIndexes } from "../source/indexes.ts";

const SKIP_HINT = "Pass --skip-unsupported to copy the keys alone.";

/** Returns the arguments of the FT.CREATE that copies an index. */
export const copiedWords = (definition: IndexDefinition): string[] =>
  definitionWords({ ...definition, idleSeconds: undefined });

/** Rejects with an OperatorError if a master of the target has no search, or denies it. Writes nothing. */
export async function requireSearch(target: Deployment, names: readonly string[]): Promise<void> {
  if (names.length === 0) return;
  const probe = (master: ConnectedMaster): Promise<unknown> =>
    master.ask("FT._LIST").catch((error: unknown) => {
      throw new OperatorError(
        `${master.address} cannot take the ${indexesText(names)} (${refusalOf(error)}). ${SKIP_HINT}`,
      );
    });
  await withMasters(target, (masters) => Promise.all(masters.map(probe)));
}

/** Returns the words of each index by name. A server that lists only the names has no words. */
async function readIndexes(master: ConnectedMaster): Promise<ReadonlyMap<string, string | undefined>> {
  const options = master.product === "slotmesh" ? ["WITHDEFINITIONS"] : [];
  const reply = await master.askBytes("FT._LIST", ...options).catch(ignoreErrorReply);
  const items: readonly ReplyValue[] = Array.isArray(reply) ? reply : [];
  return new Map(
    items.map((one) =>
      Array.isArray(one) ? [String(one[0]), JSON.stringify(one)] : [String(one), undefined],
    ),
  );
}

const withFirstMaster = <T>(target: Deployment, use: (master: ConnectedMaster) => Promise<T>): Promise<T> =>
  withMasters({ ...target, shards: [target.shards.find(({ slots }) => slots.length > 0)!] }, ([master]) =>
    use(master!),
  );

/** Returns the lines of a plan that state what happens to the source's indexes. */
export async function indexPlanLines(
  target: Deployment,
  names: readonly string[],
  replaces: boolean,
): Promise<string[]> {
  if (names.length === 0) return [];
  const existing = await withFirstMaster(target, readIndexes);
  const [old, fresh] = [true, false].map((exists) => names.filter((name) => existing.has(name) === exists));
  const canReplace = replaces && target.shards[0]!.product === "slotmesh";
  const exception = canReplace ? ", but drop and rebuild any whose definition differs" : "";
  return [
    ...(fresh!.length > 0 ? [`Create the ${indexesText(fresh!)}.`] : []),
    ...(old!.length > 0 ? [`Keep the target's ${indexesText(old!)}${exception}.`] : []),
  ];
}

export class TargetIndexes {
  /** Sentences for the operator. */
  readonly warnings = new Set<string>();
  readonly omissions = new Omissions();
  /** The number of indexes that were created. */
  count = 0;
  /** The words of each definition of the source that `update` has handled, by name. */
  readonly #handled = new Map<string, string>();
  /** The indexes that this run has created, or would have replaced. Only these are dropped with the source's. */
  readonly #owned = new Set<string>();
  readonly #updates = new Sequence();

  /** @param replaces true to replace an index that the target already has, false to keep it */
  constructor(
    private readonly target: Deployment,
    readonly source: SourceIndexes,
    private readonly replaces: boolean,
  ) {}

  /** Makes the target reflect the source's current definitions. Deletes no keys. Rejects with an OperatorError. */
  update(): Promise<void> {
    return this.#updates.run(async () => {
      const { definitions } = this.source;
      const wanted = new Map(definitions.map((one) => [one.name, JSON.stringify(copiedWords(one))]));
      const outdated = [...this.#handled.keys()].filter(
        (name) => this.#handled.get(name) !== wanted.get(name),
      );
      const missing = definitions.filter(({ name }) => this.#handled.get(name) !== wanted.get(name));
      if (outdated.length + missing.length === 0) return;
      await withFirstMaster(this.target, async (master) => {
        for (const name of outdated) {
          if (this.#owned.delete(name)) await drop(master, name);
          this.#handled.delete(name);
        }
        const existing = await readIndexes(master);
        for (const definition of missing) {
          if (existing.get(definition.name) === wanted.get(definition.name))
            this.#keepIdentical(definition.name);
          else await this.#create(master, definition);
          this.#handled.set(definition.name, wanted.get(definition.name)!);
        }
      });
    });
  }

  #keepIdentical(name: string): void {
    this.omissions.add("existingIndexes");
    if (this.replaces) this.#owned.add(name);
  }

  async #create(master: ConnectedMaster, definition: IndexDefinition): Promise<void> {
    const { name, idleSeconds } = definition;
    const words = copiedWords(definition).map(bytesOf);
    const send = (): Promise<string | undefined> =>
      master.ask("FT.CREATE", ...words).then(() => undefined, refusalOf);
    let refusal = await send();
    if (refusal?.includes("Index already exists") === true) {
      // RediSearch cannot drop a TEMPORARY index without its documents, and does not show whether an index is one.
      const canReplace = master.product === "slotmesh";
      if (!this.replaces || !canReplace) {
        this.omissions.add("existingIndexes");
        this.warnings.add(
          `The target keeps its own ${indexText(name)}, whose definition may differ.${canReplace ? " To replace it and keep its keys, first run FT.DROPINDEX with the option _FORCEKEEPDOCS." : ""}`,
        );
        return;
      }
      await drop(master, name);
      refusal = await send();
    }
    if (refusal === undefined) {
      this.count++;
      this.#owned.add(name);
      if (idleSeconds !== undefined)
        this.warnings.add(
          `The ${indexText(name)} was created without TEMPORARY ${idleSeconds}, so that the target does not delete the copied keys.`,
        );
    } else if (this.source.skipsUnsupported)
      this.warnings.add(`The ${indexText(name)} is left out: ${master.address} refuses it (${refusal}).`);
    else
      throw new OperatorError(`${master.address} refuses the ${indexText(name)} (${refusal}). ${SKIP_HINT}`);
  }
}

async function drop(master: ConnectedMaster, name: string): Promise<void> {
  const options = master.product === "slotmesh" ? ["_FORCEKEEPDOCS"] : [];
  await master.ask("FT.DROPINDEX", bytesOf(name), ...options).catch((error: unknown) => {
    if (!/no such index|unknown index name|index not found/i.test(refusalOf(error))) throw error;
  });
}

/** Returns the text of an error reply, and throws any other error. */
function refusalOf(error: unknown): string {
  if (error instanceof NodeReplyError) return withoutArguments(error.reply);
  throw error;
}
