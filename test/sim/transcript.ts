// The event log that is printed when a simulation fails: injected faults, operator commands and the nodes'
// log lines.
const MAX_LINES = 250;
const NODE_ID = /\b[0-9a-f]{40}\b/g;

interface Line {
  readonly atMs: number;
  readonly actor: string;
  readonly what: string;
}

export class Transcript {
  #lines: Line[] = [];

  note(atMs: number, actor: string, what: string): void {
    this.#lines.push({ atMs, actor, what });
    if (this.#lines.length === 2 * MAX_LINES) this.#lines = this.#lines.slice(MAX_LINES);
  }

  /**
   * Formats the most recent lines, oldest first.
   * @param nameOf maps a node ID to the name that replaces it in the text
   */
  toText(nameOf: (id: string) => string | undefined): string {
    const show = ({ atMs, actor, what }: Line): string => {
      const text = what.replaceAll(NODE_ID, (id) => nameOf(id) ?? id);
      return `${(atMs / 1000).toFixed(3).padStart(9)} s  ${actor.padEnd(4)}  ${text}`;
    };
    return this.#lines.slice(-MAX_LINES).map(show).join("\n");
  }
}
