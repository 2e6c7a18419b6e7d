// Extracts the facts from the prose of a command's documentation.

/** Matches a big-O formula with at most one level of inner parentheses. */
export const FORMULA = /O\((?:[^()]|\([^()]*\))*\)/;

/** Returns the first formula of a text, or an empty string. */
export const firstFormula = (text: string): string => FORMULA.exec(text)?.[0] ?? "";
/** Returns the commands, options and fields that a text names in backticks, in alphabetical order. */
export const codeSpans = (text: string): string => [...new Set(text.match(/`[^`]+`/g))].toSorted().join(" ");
