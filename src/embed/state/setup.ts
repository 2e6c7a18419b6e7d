// The setup of a node: its settings and its ACL users.
import type { ConfigSetError } from "../../commands/administration.ts";
import type { Directive } from "../../config/directive.ts";
import { DIRECTIVES, type Name } from "../../config/directives.ts";
import type { Node } from "../../server/node.ts";
import {
  changedSettings,
  inDomain,
  RESTART_DIRECTIVES,
  type Settings,
  settingsOf,
} from "../nodes/node-reset.ts";
import { UsersSnapshot } from "../nodes/users.ts";

/** The directives with a node's own certificates and announced addresses. */
const IDENTITY = /^(tls-|cluster-announce-|replica-announce-)/;

export interface Setup {
  readonly settings: Settings;
  readonly users: UsersSnapshot;
}

export const setupOf = ({ config, layers }: Node): Setup => ({
  settings: settingsOf(config),
  users: UsersSnapshot.of(layers.access.acl.users),
});

/**
 * Returns the setup for a node that a snapshot does not know: the changes from `initial` to `saved`, applied to
 * `base`. The node thus keeps the options of its own handle, on which its connections to other nodes depend.
 */
export function transferSetup(initial: Setup, saved: Setup, base: Setup): Setup {
  const changes = [...saved.settings].filter(([name, text]) => initial.settings.get(name) !== text);
  return {
    settings: new Map([...base.settings, ...changes].filter(([name]) => !IDENTITY.test(name))),
    users: saved.users.transfer(initial.users, base.users),
  };
}

/** Returns false for addresses, file names and the directives that CONFIG SET cannot change. */
function isRestored(name: Name): boolean {
  const { change }: Directive = DIRECTIVES[name];
  return change !== "start" && name !== "dbfilename" && !RESTART_DIRECTIVES.has(name);
}

/** Changes the settings of all nodes or of none. Throws an Error if a node refuses a value. */
export function applySettings(targets: readonly { readonly node: Node; readonly setup: Setup }[]): void {
  const undos: (() => void)[] = [];
  for (const { node, setup } of targets) {
    const pairs = changedSettings(node.config, setup.settings).filter(([name]) => isRestored(name));
    const before = pairs.map(([name]): [Name, string] => [name, node.config.text(name)]);
    const refusal = configSet(node, pairs);
    if (refusal !== undefined) {
      for (const undo of undos) undo();
      throw new Error(
        `cannot restore the snapshot: port ${node.port} refuses its ${refusal.argument}: ${refusal.reason}`,
      );
    }
    undos.push(() => configSet(node, before));
  }
}

function configSet(node: Node, pairs: readonly [Name, string][]): ConfigSetError | undefined {
  let refusal: ConfigSetError | undefined;
  inDomain(node, () => (refusal = node.config.set(pairs, true)));
  return refusal;
}
