// What `slotmesh config set` knows about a directive. The servers decide whether a name and a value are valid,
// because Redis and Valkey have directives that slotmesh lacks.
import { escapeBytes } from "../../base/key-text.ts";
import { OperatorError } from "../../client/errors.ts";
import { Config, isSecretDirective } from "../../config/config.ts";
import { findDirective } from "../../config/directives.ts";
import { isPerNode } from "../../config/shared/entries.ts";

/** Resolves an alias. Throws an OperatorError unless the directive can have one value on all nodes. */
export function sharedDirective(spelling: string): string {
  if (!/^[\w.-]+$/.test(spelling))
    throw new OperatorError(`"${escapeBytes(spelling)}" is not the name of a setting`);
  const name = findDirective(spelling) ?? spelling.toLowerCase();
  if (isPerNode(name))
    throw new OperatorError(
      `${name} differs from node to node: change it in each node's configuration, or with CONFIG SET on one node`,
    );
  return name;
}

/** The pattern covers the directives of other servers and their modules. */
export const isSecret = (name: string): boolean =>
  isSecretDirective(name) || /(pass|password|secret|auth)$/.test(name);

/** Returns a value in a form that is safe to print. */
export const displayedValue = (name: string, value: string): string =>
  isSecret(name) && value !== "" ? "(hidden)" : `"${escapeBytes(value)}"`;

/** Returns the value as CONFIG GET is expected to show it, such as `1048576` for `1mb`. */
export function normalizedValue(name: string, value: string): string {
  const known = findDirective(name);
  const config = new Config();
  return known === undefined || config.set([[known, value]]) !== undefined
    ? value
    : config.configuredText(known);
}
