// Reads, changes and saves the users of one running node.
import { DEFAULT_USER } from "../../acl/users.ts";
import { bytesOf } from "../../base/byte-text.ts";
import { errorReplyOf, ignoreErrorReply, OperatorError } from "../../client/errors.ts";
import type { ReplyValue } from "../../resp/reply-reader.ts";
import type { LiveNode } from "../live-cluster.ts";
import { rewriteConfiguration, trySave } from "../settings/node-settings.ts";
import {
  type Definitions,
  displayed,
  type HasName,
  parseUserLines,
  replacementRules,
} from "./definitions.ts";
import type { UserChange } from "./differences.ts";

const textsOf = (reply: ReplyValue): string[] => (Array.isArray(reply) ? reply.map(String) : []);

export class NodeUsers {
  private constructor(
    readonly node: LiveNode,
    /** The users at the time of `read`. */
    readonly users: Definitions,
    readonly hasName: HasName,
  ) {}

  /** Rejects with a NodeReplyError if the node has no ACL, or denies ACL LIST. */
  static async read(node: LiveNode): Promise<NodeUsers> {
    const users = parseUserLines(textsOf(await node.askBytes("ACL", "LIST")));
    const names = await ruleNamesOf(node).catch(ignoreErrorReply);
    return new NodeUsers(node, users, (name) => names?.has(name) ?? true);
  }

  /** Rejects with an OperatorError if a user has rules for databases, and the node does not know such rules. */
  async requireDatabaseRules(wanted: Definitions): Promise<void> {
    const name = [...wanted].find(([, { rules }]) => rules.hasDatabaseRules)?.[0];
    if (name === undefined) return;
    // Every server rejects this rule, so the user does not change.
    const reply = await this.node.ask("ACL", "SETUSER", DEFAULT_USER, "db=-1").catch(errorReplyOf);
    if (typeof reply === "string" && reply.includes("Syntax error"))
      throw new OperatorError(
        `${this.node.address} cannot limit the user ${displayed(name)} to some databases: 'db=' and 'resetdbs' need ` +
          "slotmesh, or Valkey 9.1 or later. Nothing was changed. Upgrade the node first.",
      );
  }

  /** Changes one user atomically. */
  async apply({ name, wanted }: UserChange): Promise<void> {
    const { node, hasName } = this;
    if (wanted !== undefined)
      await node.ask("ACL", "SETUSER", ...[name, ...replacementRules(wanted, hasName)].map(bytesOf));
    else if ((await node.ask("ACL", "DELUSER", bytesOf(name))) !== 1)
      throw new OperatorError(`${node.address} did not find the user ${displayed(name)}`);
  }

  async applyAll(changes: readonly UserChange[]): Promise<this> {
    for (const change of changes) await this.apply(change);
    return this;
  }

  /** Saves to the ACL file, or else to the configuration file. Returns false if the node has neither. */
  async save(): Promise<boolean> {
    return (
      (await trySave(this.node, ["ACL", "SAVE"], /not configured to use an ACL file/)) ||
      (await rewriteConfiguration(this.node))
    );
  }
}

/** Returns the node's commands and categories. */
async function ruleNamesOf(node: LiveNode): Promise<ReadonlySet<string>> {
  const list = async (...category: string[]): Promise<string[]> =>
    textsOf(await node.ask("ACL", "CAT", ...category)).map((name) => name.toLowerCase());
  const categories = await list();
  const commands = await Promise.all(categories.map((name) => list(name)));
  return new Set([...categories.map((name) => `@${name}`), ...commands.flat()]);
}

export const unsavedText = (addresses: readonly string[]): string =>
  `a restart loses the users of ${addresses.join(", ")}: there is no aclfile or configuration file to save them in.`;
