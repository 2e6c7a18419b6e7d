// Suggests a correction for a mistyped word.
import library from "./edit-distance.cjs";

/** Returns the closest known word, or undefined if more than a third of the word differs. */
export function nearest(word: string, known: Iterable<string>): string | undefined {
  const given = word.toLowerCase().replaceAll("_", "-");
  let best: string | undefined;
  let bestDistance = Math.floor(Math.max(given.length, 3) / 3) + 1;
  for (const candidate of known) {
    if (Math.abs(candidate.length - given.length) >= bestDistance) continue; // a lower bound of the distance
    const distance = library.editDistance(given, candidate);
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Returns a suffix for an error message, such as `: did you mean 'port'?`, or "" if no word is close. */
export function suggestion(word: string, known: Iterable<string>): string {
  const suggested = nearest(word, known);
  return suggested === undefined ? "" : `: did you mean '${suggested}'?`;
}
