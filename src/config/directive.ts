// The type of a row in the directive table, and the shorthands that declare rows.
import { flag, integer, type Kind, string } from "./kinds.ts";

export interface Directive<V = unknown> {
  readonly kind: Kind<V>;
  /** The default, as the words of a configuration line. */
  readonly initial: readonly string[];
  /** Replaces `initial` with the memory that the process may use, divided by this number. */
  readonly memoryDivisor?: number;
  readonly alias?: string;
  /** `protected`: can change at run time only if `enable-protected-configs` allows it. */
  readonly change: "runtime" | "start" | "protected";
  /** True if a change at run time requires a watcher, because no other code reads the value after startup. */
  readonly watched: boolean;
  /**
   * `ignored`: a Redis or Valkey directive without effect here, for which a value other than the default logs a
   * warning. False: only the default is accepted, because ignoring another value could weaken security or lose data.
   */
  readonly supported: boolean | "ignored";
  /** Hides the alias from CONFIG GET patterns. `row` also hides the directive, unless it has an effect. */
  readonly hidden?: "row" | "alias";
}

export type Options = Partial<Omit<Directive, "kind" | "initial">>;

export function row<V>(
  kind: Kind<V>,
  initial: string | readonly string[],
  options: Options = {},
): Directive<V> {
  const words = typeof initial === "string" ? [initial] : initial;
  return { kind, initial: words, change: "runtime", watched: false, supported: true, ...options };
}

export const START: Options = { change: "start" };
export const UNSUPPORTED_START: Options = { supported: false, change: "start" };
export const IGNORED: Options = { supported: "ignored" };
export const IGNORED_START: Options = { supported: "ignored", change: "start" };
export const HIDDEN_UNSUPPORTED: Options = { supported: false, hidden: "row" };
export const HIDDEN_IGNORED: Options = { supported: "ignored", hidden: "row" };
export const alias = (name: string): Options => ({ alias: name });
export const hiddenAlias = (name: string): Options => ({ alias: name, hidden: "alias" });

export const yes = (options?: Options): Directive<boolean> => row(flag(), "yes", options);
export const no = (options?: Options): Directive<boolean> => row(flag(), "no", options);
export const count = (
  initial: number,
  min: number,
  max: number | bigint,
  options?: Options,
): Directive<number> => row(integer(min, max), String(initial), options);
export const port = (initial: number, options?: Options): Directive<number> =>
  count(initial, 0, 65535, options);
export const emptyString = (options?: Options): Directive<string> => row(string(), "", options);
