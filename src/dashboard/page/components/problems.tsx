import type { VNode } from "preact";
import type { NodeFailure } from "../../keys/model.ts";
import { failureLines } from "../model/key-results.ts";

interface Props {
  readonly error: string | undefined;
  readonly failures?: readonly NodeFailure[] | undefined;
}

/** Shows why a request failed, or which nodes its result lacks. */
export function Problems({ error, failures = [] }: Props): VNode | null {
  const lines = error === undefined ? failureLines(failures) : [error];
  if (lines.length === 0) return null;
  return (
    <div class="notice" role="alert">
      {lines.map((line) => (
        <p key={line}>{line}</p>
      ))}
    </div>
  );
}
