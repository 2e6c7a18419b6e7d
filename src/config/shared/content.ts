// The content of a settings file. It records the edits of its owner's files, so a standalone server with another
// configuration file continues in a copy. That copy takes over each later change of the node's entries.
import { readByteText } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { StoredEdits } from "./edits.ts";
import { asOrphan, decodeEntry, encodeEntry, isOrphan, REQUIREPASS, type SharedEntry } from "./entries.ts";
import type { SettingsOwner } from "./owner.ts";

export const FORMAT = 1;

export interface Content {
  readonly owner?: SettingsOwner;
  readonly entries: readonly SharedEntry[];
  readonly pending: readonly string[];
  readonly directives: StoredEdits;
  readonly users: StoredEdits;
  readonly hasPasswordFlag?: boolean;
  readonly password?: string | undefined;
  /** Only in a copy: the fingerprints of the node's entries that the copy has taken over. */
  readonly base?: readonly string[] | undefined;
}

type StoredContent = Omit<Content, "entries"> & {
  readonly format: number;
  readonly entries: readonly string[];
};

/** Runs `load`, and turns its error into a StartError that names the file. */
export function loading<T>(path: string, load: () => T): T {
  try {
    return load();
  } catch (error) {
    // A syntax error would quote the file, which has secrets.
    const reason =
      error instanceof SyntaxError || error instanceof TypeError ? "it is damaged" : reasonOf(error);
    throw new StartError(
      `cannot load the cluster's users and settings from ${path}: ${reason}. Replace it with that of a node that has the same configuration files`,
    );
  }
}

/** Throws a StartError. */
export const readContent = (path: string): Content =>
  loading(path, () => {
    const content = JSON.parse(readByteText(path)) as StoredContent;
    if (content.format !== FORMAT) throw new Error("its format is unknown");
    if (!content.directives.seen || !content.users.seen) throw new Error("it is damaged");
    return { ...content, entries: content.entries.map(decodeEntry), pending: [...content.pending] };
  });

/** `CLUSTER RESET` does not change it. */
export const fingerprintOf = (entry: SharedEntry): string => digest("sha1", encodeEntry(asOrphan(entry)));

export const changesSince = (copy: Content, node: Content): SharedEntry[] =>
  node.entries.filter((entry) => copy.base?.includes(fingerprintOf(entry)) !== true);

/** Gives a copy the node's changes. A standalone server changes only orphans, so it keeps no other entry. */
export function updatedCopy(copy: Content, node: Content): Content {
  const changes = changesSince(copy, node);
  const isChanged = (name: string): boolean => changes.some((entry) => entry.name === name);
  const kept = copy.entries
    .filter(({ name }) => !isChanged(name))
    .flatMap((own) => (isOrphan(own) ? own : node.entries.filter(({ name }) => name === own.name)));
  const pending = [...copy.pending.filter((name) => !isChanged(name)), ...node.pending.filter(isChanged)];
  const password = isChanged(REQUIREPASS) ? node.password : copy.password;
  return { ...copy, entries: [...kept, ...changes], pending, password };
}
