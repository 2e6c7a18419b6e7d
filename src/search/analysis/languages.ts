// The languages whose words can be stemmed. Only English is loaded in advance.
import { stem } from "porter2";
import { lowerAscii } from "../../base/ascii.ts";
import { loadStemmer, type Stemmer } from "./stemmer-library.ts";

// prettier-ignore
const LANGUAGES = [
  "arabic", "armenian", "danish", "dutch", "english", "finnish", "french", "german", "greek", "hindi", "hungarian",
  "indonesian", "irish", "italian", "lithuanian", "nepali", "norwegian", "portuguese", "romanian", "russian",
  "serbian", "spanish", "swedish", "tamil", "turkish",
] as const;

export type Language = (typeof LANGUAGES)[number];

/** Ignores the case of the name. Returns undefined if the language has no stemmer. */
export function findLanguage(name: string): Language | undefined {
  const lowered = name.length > 16 ? "" : lowerAscii(name);
  return LANGUAGES.find((language) => language === lowered);
}

const moduleOf = (language: Language): string => (language === "hindi" ? "indian" : language);

/** The modules of the stemming library that a bundle must embed. */
export const STEMMER_MODULES = LANGUAGES.filter((language) => language !== "english").map(moduleOf);

const stemmers = new Map<Language, Stemmer>([["english", stem]]);

export function stemmerOf(language: Language): Stemmer {
  return stemmers.getOrInsertComputed(language, () => loadStemmer(moduleOf(language)));
}
