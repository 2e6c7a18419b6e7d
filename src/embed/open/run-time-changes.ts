// What clients have changed with CONFIG SET, ACL and SCRIPT LOAD. The record passes these changes from one server to
// the next, as long as a process has the directory open.
import { formatUserLine, parseAclFile } from "../../acl/acl-file.ts";
import { bytesOf, byteText } from "../../base/byte-text.ts";
import type { Config } from "../../config/config.ts";
import { findDirective, type Name } from "../../config/directives.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { ReplyError } from "../../resp/errors.ts";
import type { Node } from "../../server/node.ts";
import type { RunTimeChanges } from "./record.ts";
import { countSubscriptions } from "./subscribers.ts";

/** Call it before the node is created, because the limits already apply while it loads its data. */
export function applyDirectives(config: Config, { config: directives = {} }: RunTimeChanges): void {
  for (const [spelling, texts] of Object.entries(directives)) {
    const name = findDirective(spelling);
    if (name !== undefined && !config.fixed.has(name)) for (const text of texts) config.override(name, text);
  }
}

/** Omits the directives that can prevent a start, through a used port or a missing file. Undefined if there are none. */
export function withoutListeners(changes: RunTimeChanges): RunTimeChanges | undefined {
  const all = Object.entries(changes.config ?? {});
  const others = all.filter(([name]) => !/^tls-|-port$/.test(name));
  return others.length < all.length ? { ...changes, config: Object.fromEntries(others) } : undefined;
}

export class ChangeTracker {
  /** Called after each change, before its reply is sent. */
  onChange: () => void = () => {};
  readonly #directives: Record<string, readonly string[]>;
  #areUsersChanged: boolean;
  readonly #warned = new Set<string>();

  /** Applies the users and scripts of the previous server. Throws a StartError. */
  constructor(
    private readonly node: Node,
    previous: RunTimeChanges,
  ) {
    const { users } = node.layers.access.acl;
    this.#directives = { ...previous.config };
    this.#areUsersChanged = previous.users !== undefined;
    if (previous.users !== undefined) {
      const file = parseAclFile(users.environment, previous.users.join("\n"), "the previous server's users");
      if (file.errors.length > 0) throw new StartError(file.errors[0]!);
      users.replaceAll(file.users);
    }
    for (const code of previous.scripts ?? []) this.#loadScript(code);

    users.onRevised = () => {
      this.#areUsersChanged = true;
      this.#notify("the users");
    };
    node.config.afterSet = (name, text) => this.#onSet(name, text);
  }

  /** Skips a script that exceeds a lowered limit. Its clients then get NOSCRIPT. */
  #loadScript(code: string): void {
    try {
      this.node.layers.execution.scripting.load(bytesOf(code));
    } catch (error) {
      if (!(error instanceof ReplyError)) throw error;
    }
  }

  /** Keeps two texts: a request may set only a part of a value, and CONFIG GET may omit a part. */
  #onSet(name: Name, given: string): void {
    this.#directives[name] = [...new Set([this.node.config.text(name), given])];
    this.#notify(name);
  }

  #notify(subject: string): void {
    const { config, log } = this.node;
    if (config.hasBucket && !this.#warned.has(subject)) {
      this.#warned.add(subject);
      log.warn(
        `A client has changed ${subject}, which the bucket does not store. A new machine restores the data with its own configuration: make the same change there.`,
      );
    }
    this.onChange();
  }

  /** @param isStopping adds the scripts and subscriptions. After a crash, clients load their scripts again, as with Redis. */
  changes(isStopping: boolean): RunTimeChanges | undefined {
    const { access, execution } = this.node.layers;
    const subscriptions = isStopping ? countSubscriptions(this.node) : 0;
    const scripts = isStopping ? execution.scripting.loadedSources.map((code) => byteText(code)) : [];
    const changes = {
      ...(Object.keys(this.#directives).length > 0 && { config: this.#directives }),
      ...(this.#areUsersChanged && { users: access.acl.users.all().map(formatUserLine) }),
      ...(scripts.length > 0 && { scripts }),
      ...(subscriptions > 0 && { subscriptions }),
    };
    return Object.keys(changes).length > 0 ? changes : undefined;
  }
}
