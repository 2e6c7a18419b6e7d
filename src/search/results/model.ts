// The results of a search, before they become a reply. All texts are byte strings (base/byte-text.ts).
import type { Hit } from "../../engine/search/model.ts";

/** A value is null if it is a JSON null. */
export type Content = readonly (readonly [label: string, value: string | null])[];

export interface Row extends Hit {
  /** The fields for the reply. Empty if the request asks for none. */
  readonly content: Content;
  /** Defined if the request asks for payloads, and the document has one. */
  readonly payload?: string | undefined;
  /** EXPLAINSCORE: a line for each condition that adds to the score. */
  readonly shares?: readonly string[] | undefined;
}

/** A score, and how it comes about. */
export interface ExplainedScore {
  readonly score: number;
  readonly method: string;
  readonly shares: readonly string[];
}

export interface Results {
  readonly total: number;
  readonly rows: readonly Row[];
}
