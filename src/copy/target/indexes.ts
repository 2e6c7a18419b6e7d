// Creates the search indexes of a source on the target. For database 0, each FT.CREATE goes to one master, which passes
// it to the others. It gives the definition a new version, so the tombstone of an earlier drop cannot remove it. The
// index of a pinned database exists only on that database's owner.
//
// Nothing here may delete keys. A TEMPORARY index deletes its documents when it is dropped, and when it is idle, as
// it is on a target that no client uses yet.
import { bytesOf } from "../../base/byte-text.ts";
import { printableLine } from "../../base/printable.ts";
import { OperatorError } from "../../client/errors.ts";
import { isError } from "../../client/replies.ts";
import { Sequence } from "../../io/clock.ts";
import { nameText } from "../../rdb/indexes/stored-index.ts";
import { withoutArguments } from "../../resp/errors.ts";
import type { IndexDefinition } from "../../search/definition/model.ts";
import { synonymsMissingFrom } from "../../search/definition/synonyms.ts";
import { aliasesIn, hasSameEntries } from "../../search/definition/words.ts";
import { requireSupported } from "../completeness.ts";
import { type ConnectedMaster, withMasters } from "../connected-masters.ts";
import type { Deployment } from "../deployment.ts";
import { databasesOf, inDatabase, indexId, type IndexName, namesText } from "../index-names.ts";
import { Omissions } from "../omissions.ts";
import {
  type CopiedIndex,
  copiedText,
  copiedWords,
  type SourceIndexes,
  synonymUpdates,
} from "../source/indexes.ts";
import { indexesIn, listIndexes } from "../source/live/indexes.ts";
import { IndexOwner } from "./index-owner.ts";

const SKIP_HINT = "Pass --skip-unsupported to copy the keys alone.";

/** Rejects with an OperatorError if the target cannot take the indexes of database 0. Writes nothing. */
export async function requireSearch(target: Deployment, indexes: readonly IndexName[]): Promise<void> {
  const names = inDatabase(indexes, 0);
  if (names.length === 0) return;
  const probe = async (master: ConnectedMaster): Promise<void> => {
    const list = await master.askRaw("FT._LIST");
    if (isError(list))
      throw new OperatorError(
        `${master.address} cannot take the ${namesText(...names)} (${printableLine(withoutArguments(list.message))}). ${SKIP_HINT}`,
      );
  };
  await withMasters(target, (masters) => Promise.all(masters.map(probe)));
}

interface Existing {
  /** The `copiedText` of each index by name. Undefined if the server lists only the name. */
  readonly texts: ReadonlyMap<string, string | undefined>;
  /** FT.DROPINDEX with one of these names would drop an index of another name. */
  readonly aliases?: ReadonlySet<string>;
  /** Why the server cannot take indexes in the database. */
  readonly obstacle?: string;
}

async function readExisting(owner: IndexOwner): Promise<Existing> {
  const { database } = owner;
  const list = await owner.request((master) => listIndexes(master, master, database));
  if (!isError(list)) {
    const indexes = indexesIn(list, database);
    return {
      aliases: new Set(indexes.flatMap(({ options = [] }) => aliasesIn(options))),
      texts: new Map(
        indexes.map(({ name, options }) => [name, options && JSON.stringify([name, ...options])]),
      ),
    };
  }
  if (database === 0) return { texts: new Map() };
  const obstacle = /wrong number of arguments|unknown command/i.test(list.message)
    ? "cannot index that database. Redis indexes only database 0"
    : `refuses it (${withoutArguments(list.message)})`;
  return { texts: new Map(), obstacle: `${owner.shard.address} ${obstacle}` };
}

const leftOutText = (indexes: readonly IndexName[], reason: string): string =>
  `The ${namesText(...indexes)} ${indexes.length === 1 ? "is" : "are"} left out: ${reason}.`;

/** States what happens to the source's indexes. `count` is the number of those that the target can take. */
export async function planIndexes(
  target: Deployment,
  indexes: readonly IndexName[],
  replaces: boolean,
): Promise<{ readonly lines: string[]; readonly warnings: string[]; readonly count: number }> {
  const [fresh, old, warnings]: [IndexName[], IndexName[], string[]] = [[], [], []];
  for (const database of databasesOf(indexes)) {
    const own = inDatabase(indexes, database);
    const { texts, obstacle } = await readExisting(new IndexOwner(target, database));
    if (obstacle !== undefined) warnings.push(leftOutText(own, obstacle));
    else for (const index of own) (texts.has(index.name) ? old : fresh).push(index);
  }
  const canReplace = replaces && target.shards[0]!.product === "slotmesh";
  const exception = canReplace ? ", but drop and rebuild any whose definition differs" : "";
  const lines = [
    ...(fresh.length > 0 ? [`Create the ${namesText(...fresh)}.`] : []),
    ...(old.length > 0 ? [`Keep the target's ${namesText(...old)}${exception}.`] : []),
  ];
  return { lines, warnings, count: fresh.length + old.length };
}

export class TargetIndexes {
  /** Sentences for the operator. */
  readonly warnings = new Set<string>();
  readonly omissions = new Omissions();
  /** The number of indexes that were created. */
  count = 0;
  /** The indexes of the source that `update` has handled, by `indexId`. */
  readonly #handled = new Map<string, CopiedIndex>();
  /** The indexes that this run has created, or would have replaced. Only these are dropped with the source's. */
  readonly #owned = new Set<string>();
  /** The aliases that this run may move, by `indexId`. */
  readonly #ownedAliases = new Set<string>();
  readonly #updates = new Sequence();

  /** @param existing what happens to an index or an alias that the target already has */
  constructor(
    private readonly target: Deployment,
    readonly source: SourceIndexes,
    private readonly existing: "replace" | "keep" | "refuse",
  ) {}

  /** Makes the target reflect the source's current definitions. Deletes no keys. Rejects with an OperatorError. */
  update(): Promise<void> {
    return this.#updates.run(async () => {
      const wanted = new Map(this.source.copied().map((index) => [indexId(index), index]));
      const [outdated, missing] = [lackingIn(wanted, this.#handled), lackingIn(this.#handled, wanted)];
      for (const database of databasesOf([...outdated, ...missing])) {
        const owner = new IndexOwner(this.target, database);
        await owner.locate(); // the owner at the time of the plan may have left the cluster
        const aliases = new Set(
          inDatabase([...wanted.values()], database).flatMap(({ definition }) => definition.aliases),
        );
        // A dropped index must first free its name for an alias. The others stay until their aliases have moved.
        const displaced = inDatabase(outdated, database).filter(({ name }) => aliases.has(name));
        if (displaced.length > 0) await this.#updateDatabase(owner, displaced, []);
        const revised = await this.#revise(owner, inDatabase(missing, database), aliases);
        const rest = (indexes: readonly CopiedIndex[]): CopiedIndex[] =>
          inDatabase(indexes, database).filter(({ name }) => !revised.has(name));
        await this.#updateDatabase(owner, rest(outdated), rest(missing));
      }
    });
  }

  /**
   * Updates the indexes that need no rebuild, because only aliases or synonyms differ. Returns their names.
   * @param aliases all aliases that the database should have
   */
  async #revise(
    owner: IndexOwner,
    changed: readonly CopiedIndex[],
    aliases: ReadonlySet<string>,
  ): Promise<Set<string>> {
    const revised = new Set<string>();
    for (const index of changed) {
      const before = this.#handled.get(indexId(index))?.definition;
      if (before === undefined || !this.#owned.has(indexId(index)) || !canRevise(before, index.definition))
        continue;
      await this.#addNames(owner, index, before);
      for (const name of before.aliases)
        if (!aliases.has(name) && this.#ownedAliases.delete(indexId({ ...index, name })))
          await this.#send(owner, index, `deletion of the alias ${nameText(name)}`, "FT.ALIASDEL", name);
      this.#handled.set(indexId(index), index);
      revised.add(index.name);
    }
    return revised;
  }

  /** Adds the synonyms and aliases that the earlier definition lacks. */
  async #addNames(owner: IndexOwner, index: CopiedIndex, before?: IndexDefinition): Promise<void> {
    for (const words of synonymUpdates(index, before))
      await this.#send(owner, index, `synonym group ${nameText(words[1]!)}`, "FT.SYNUPDATE", ...words);
    for (const name of index.definition.aliases) {
      if (before?.aliases.includes(name) === true) continue;
      const id = indexId({ ...index, name });
      const command =
        this.existing === "replace" || this.#ownedAliases.has(id) ? "FT.ALIASUPDATE" : "FT.ALIASADD";
      if (await this.#send(owner, index, `alias ${nameText(name)}`, command, name, index.name))
        this.#ownedAliases.add(id);
    }
  }

  /** Resolves to false if the copy continues without the change, as it does if the target uses an alias's name. */
  async #send(owner: IndexOwner, index: IndexName, subject: string, ...words: string[]): Promise<boolean> {
    const refusal = await owner.refusalOf(words[0]!, ...words.slice(1).map(bytesOf));
    if (refusal === undefined) return true;
    const text = `${owner.shard.address} refuses the ${subject} of the ${namesText(index)} (${refusal}).`;
    if (refusal.includes("Alias does not")) return false; // the alias to delete is gone
    this.#leaveOut(text, /Alias (already|conflicts)/.test(refusal));
    return false;
  }

  /** Throws an OperatorError unless a flag accepts the loss. @param isTaken true if the target uses the name */
  #leaveOut(text: string, isTaken = false): void {
    requireSupported([text], this.source.skipsUnsupported || (isTaken && this.existing === "keep"));
    this.warnings.add(text);
  }

  async #updateDatabase(
    owner: IndexOwner,
    outdated: readonly CopiedIndex[],
    missing: readonly CopiedIndex[],
  ): Promise<void> {
    const listed = await readExisting(owner);
    const existing = new Map(listed.texts);
    const isAlias = ({ name }: IndexName): boolean => listed.aliases?.has(name) === true;
    for (const index of outdated) {
      // In another database, FT.DROPINDEX of an absent name could reach the index of database 0.
      if (
        this.#owned.delete(indexId(index)) &&
        !isAlias(index) &&
        (existing.delete(index.name) || index.database === 0)
      )
        await drop(owner, index);
      this.#handled.delete(indexId(index));
    }
    if (listed.obstacle !== undefined && missing.length > 0)
      this.#leaveOut(leftOutText(missing, listed.obstacle));
    for (const index of missing) {
      if (existing.get(index.name) === copiedText(index)) this.#keepIdentical(index);
      else if (listed.obstacle === undefined) await this.#create(owner, index, isAlias(index));
      this.#handled.set(indexId(index), index);
    }
  }

  #keepIdentical(index: CopiedIndex): void {
    this.omissions.add("existingIndexes");
    if (this.existing !== "replace") return;
    this.#owned.add(indexId(index));
    for (const name of index.definition.aliases) this.#ownedAliases.add(indexId({ ...index, name }));
  }

  /** @param isAlias true if the target has listed the name as an alias */
  async #create(owner: IndexOwner, index: CopiedIndex, isAlias: boolean): Promise<void> {
    const { idleSeconds } = index.definition;
    const words = copiedWords(index).map(bytesOf);
    const send = (): Promise<string | undefined> => owner.refusalOf("FT.CREATE", ...words);
    let refusal = await send();
    const isTaken = refusal?.includes("Index already exists") === true;
    if (isTaken && isAlias) {
      if (this.existing !== "replace") {
        const reason = "the target has an alias of that name. To free the name, first run FT.ALIASDEL";
        return this.#leaveOut(leftOutText([index], reason), true);
      }
      refusal = (await owner.refusalOf("FT.ALIASDEL", bytesOf(index.name))) ?? (await send());
    } else if (isTaken) {
      // RediSearch cannot drop a TEMPORARY index without its documents, and does not show whether an index is one.
      const canReplace = owner.shard.product === "slotmesh";
      if (this.existing !== "replace" || !canReplace) {
        this.omissions.add("existingIndexes");
        this.#leaveOut(
          `The target keeps its own ${namesText(index)}, whose definition may differ.${canReplace ? " To replace it and keep its keys, first run FT.DROPINDEX with the option _FORCEKEEPDOCS." : ""}`,
          true,
        );
        return;
      }
      await drop(owner, index);
      refusal = await send();
    }
    if (refusal === undefined) {
      this.count++;
      this.#owned.add(indexId(index));
      await this.#addNames(owner, index);
      if (idleSeconds !== undefined)
        this.warnings.add(
          `The ${namesText(index)} was created without TEMPORARY ${idleSeconds}, so that the target does not delete the copied keys.`,
        );
    } else this.#leaveOut(leftOutText([index], `${owner.shard.address} refuses it (${refusal})`));
  }
}

/** No command removes a synonym. */
const canRevise = (before: IndexDefinition, after: IndexDefinition): boolean =>
  hasSameEntries(before, after) && synonymsMissingFrom(after.synonyms, before.synonyms).length === 0;

/** Returns the `indexes` that `others` lacks, or defines differently. */
const lackingIn = (
  others: ReadonlyMap<string, CopiedIndex>,
  indexes: ReadonlyMap<string, CopiedIndex>,
): CopiedIndex[] =>
  [...indexes].flatMap(([id, index]) =>
    others.has(id) && copiedText(others.get(id)!) === copiedText(index) ? [] : index,
  );

async function drop(owner: IndexOwner, index: IndexName): Promise<void> {
  const { address, product } = owner.shard;
  const options = product === "slotmesh" ? ["_FORCEKEEPDOCS"] : [];
  const refusal = await owner.refusalOf("FT.DROPINDEX", bytesOf(index.name), ...options);
  if (refusal !== undefined && !/no such index|unknown index name|index not found/i.test(refusal))
    throw new OperatorError(`${address} refuses to drop the ${namesText(index)} (${refusal}).`);
}
