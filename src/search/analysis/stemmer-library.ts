// Loads a Snowball stemmer of @orama/stemmers. A command cannot wait for a dynamic import, so the load is
// synchronous. A bundle embeds the stemmers, and replaces this module (see src/tooling/embedded-files.ts).
import { createRequire } from "node:module";

/** Takes a lower-case word in Unicode. */
export type Stemmer = (word: string) => string;

export const loadStemmer = (name: string): Stemmer =>
  (createRequire(import.meta.url)(`@orama/stemmers/${name}`) as { stemmer: Stemmer }).stemmer;
