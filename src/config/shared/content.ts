// The content of a settings file. It records the edits of its owner's files, so a standalone server with another
// configuration file continues in a copy. That copy takes over each later change of the node's entries.
import { DEFAULT_USER } from "../../acl/users.ts";
import { readByteText } from "../../io/disk.ts";
import { digest } from "../../io/hash.ts";
import { reasonOf } from "../../io/reason.ts";
import { StartError } from "../../io/serving/start-error.ts";
import type { StoredEdits } from "./edits.ts";
import {
  asOrphan,
  covers,
  decodeEntry,
  encodeEntry,
  isOrphan,
  REQUIREPASS,
  type SharedEntry,
} from "./entries.ts";
import { changedNames, type Reading } from "./lines.ts";
import { LOGIN_PARTS, type LoginPart } from "./logins.ts";
import type { OperatorFiles } from "./operator-files.ts";
import type { SettingsOwner } from "./owner.ts";

export const FORMAT = 1;
const KINDS = ["directives", "users"] as const;

export interface Content {
  readonly owner?: SettingsOwner;
  readonly entries: readonly SharedEntry[];
  readonly pending: readonly string[];
  readonly directives: StoredEdits;
  readonly users: StoredEdits;
  readonly hasPasswordFlag?: boolean;
  readonly password?: string | undefined;
  /** Only in a copy: identifies the node's entries and newer lines that the copy has taken over. */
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

/** True if the configuration file differs from the recorded one at most in `cluster-enabled`. */
export const describes = (content: Content, { lines }: Reading): boolean =>
  changedNames(new Map(content.directives.seen), lines).every((name) => name === "cluster-enabled");

/** `CLUSTER RESET` does not change it. */
const fingerprintOf = (entry: SharedEntry): string => digest("sha1", encodeEntry(asOrphan(entry)));

export const baseOf = (node: Content): string[] => [
  ...node.entries.map(fingerprintOf),
  ...KINDS.flatMap((kind) => node[kind].saved.map((name) => `${kind} ${name}`)),
];

const changesSince = (copy: Content, node: Content): SharedEntry[] =>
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

/** A changed entry replaces each line that either file has recorded. A line that the node has since saved is newer. */
export function updateEdits(edits: OperatorFiles["edits"], copy: Content, node: Content): void {
  const [changes, base] = [changesSince(copy, node), new Set(copy.base)];
  for (const kind of KINDS) {
    const [own, theirs] = [new Map(copy[kind].seen), new Map(node[kind].seen)];
    const hasLineOf = (seen: Map<string, string>, name: string): boolean =>
      (seen.get(name) ?? "") === edits[kind].digestOf(name);
    const isReplaced = (name: string): boolean =>
      (hasLineOf(own, name) || hasLineOf(theirs, name)) &&
      changes.some((entry) => covers(entry, name) || (entry.name === REQUIREPASS && name === DEFAULT_USER));
    const newer = node[kind].saved
      .filter((name) => !base.has(`${kind} ${name}`) && hasLineOf(theirs, name))
      .map((name) => ({
        name,
        digest: edits[kind].digestOf(name),
        uneditedParts: uneditedIn(node[kind], name),
      }));
    edits[kind].supersede(isReplaced, newer);
  }
}

const uneditedIn = ({ logins }: StoredEdits, user: string): LoginPart[] =>
  LOGIN_PARTS.filter((part) => logins?.[part].some(([name]) => name === user));
