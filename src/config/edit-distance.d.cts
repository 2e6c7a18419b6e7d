declare const library: {
  /** Counts the insertions, deletions, substitutions and adjacent swaps that turn `a` into `b`. */
  editDistance(a: string, b: string): number;
};
export = library;
