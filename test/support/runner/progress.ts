// Follows the output of one `bun test` command, which prints a line for every test.

/** Matches the line with which `bun test` introduces the results of a file. */
const FILE_HEADING = /^test\/\S+:$/;

export class Progress {
  /** The output apart from passed and skipped tests: errors, stack traces and what the tests print. */
  readonly details: string[] = [];
  #passed = 0;
  #failed = 0;
  #heading = "";
  #headingOfDetails = "";

  constructor(private readonly group: string) {}

  /** Takes a line of output. Returns a line to print at once if a test failed. */
  take(line: string): string | undefined {
    if (FILE_HEADING.test(line)) this.#heading = line;
    else if (line.startsWith("(pass) ")) this.#passed++;
    else if (line !== "" && !line.startsWith("(skip) ")) {
      if (this.#heading !== this.#headingOfDetails) this.details.push("", this.#heading);
      this.#headingOfDetails = this.#heading;
      this.details.push(line);
    }
    if (!line.startsWith("(fail) ")) return undefined;
    this.#failed++;
    return `${this.#heading} ${line}`;
  }

  toString(): string {
    return `${this.group}: ${this.#passed} passed${this.#failed > 0 ? `, ${this.#failed} failed` : ""}`;
  }
}
