// Integer parsing for sentinel configuration directives, hello messages and command arguments.

/** Parses an integer of at most 15 digits. Returns undefined for any other input. */
export const parseInteger = (word: string): number | undefined =>
  /^-?\d{1,15}$/.test(word) ? Number(word) : undefined;
