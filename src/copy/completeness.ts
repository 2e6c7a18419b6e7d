// Stops a copy or a comparison that would not be whole, unless the operator has accepted that with a flag.
import { OperatorError } from "../client/errors.ts";

export interface CompletenessOptions {
  /** True to accept a source that is known to lack data, or that cannot be read or checked in full. Default: false. */
  readonly allowsPartial?: boolean | undefined;
  /** True to accept a source that may receive writes during the copy. Default: false. */
  readonly allowsLiveSource?: boolean | undefined;
}

/** @param gaps sentences about data that may be missing */
export function requireWhole(gaps: Iterable<string>, { allowsPartial }: CompletenessOptions): void {
  if (allowsPartial !== true) refuse(gaps, "To accept a partial result, pass --allow-partial.");
}

/** @param signs sentences about writes that the copy may lack */
export function requireIdle(signs: Iterable<string>, { allowsLiveSource }: CompletenessOptions): void {
  if (allowsLiveSource !== true)
    refuse(signs, "To accept a copy that lacks the latest writes, pass --allow-live-source.");
}

/** @param losses sentences about indexes, rules or parts of values that cannot be copied */
export function requireSupported(losses: Iterable<string>, skipsUnsupported: boolean | undefined): void {
  if (skipsUnsupported !== true) refuse(losses, "To continue without that data, pass --skip-unsupported.");
}

function refuse(findings: Iterable<string>, advice: string): void {
  const lines = [...findings];
  if (lines.length > 0) throw new OperatorError([...lines, advice].join("\n"));
}
