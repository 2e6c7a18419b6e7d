// Follows the output of one `bun test` command, which prints a line for every test.

/** Matches the line with which `bun test` introduces the results of a file. */
const FILE_HEADING = /^test\/\S+:$/;
/** On GitHub Actions, `bun test` puts these markers around each file. */
const GROUP_MARKER = /^::(end)?group::/;
/** Matches the line of the final summary that counts the errors outside tests. */
const ERROR_COUNT = /^ *(\d+) errors?$/;
/** The error of a test that would start after the end of a soak. Such a test does not count. */
export const NOT_STARTED = "the soak ended before this test";

export class Progress {
  /** Errors outside tests, such as a `describe` block that throws. Before Bun 1.5, the JUnit report omits them. */
  errorCount = 0;
  /** True once `bun test` has printed its last line. */
  isFinished = false;
  #passed = 0;
  #failed = 0;
  /** The output apart from passed and skipped tests: errors, stack traces and what the tests print. */
  #details: string[] = [];
  #heading = "";
  #headingOfDetails = "";
  #hasSoakEnded = false;

  constructor(private readonly group: string) {}

  /** Takes a line of output. Returns the lines to print, which are none until a test fails. */
  take(text: string): string[] {
    const line = text.replace(GROUP_MARKER, "");
    if (/^Ran \d+ tests? across/.test(line)) this.isFinished = true;
    this.errorCount = Number(ERROR_COUNT.exec(line)?.[1] ?? this.errorCount);
    if (line.endsWith(NOT_STARTED)) this.#hasSoakEnded = true;
    if (this.#hasSoakEnded) {
      this.#details = [];
      return [];
    }
    if (FILE_HEADING.test(line)) this.#heading = line;
    else if (line.startsWith("(pass) ")) this.#passed++;
    else if (line !== "" && !line.startsWith("(skip) ")) {
      if (this.#heading !== this.#headingOfDetails) this.#details.push("", this.#heading);
      this.#headingOfDetails = this.#heading;
      this.#details.push(line);
    }
    if (!line.startsWith("(fail) ")) return [];
    this.#failed++;
    return this.takeDetails();
  }

  /** Returns the details that have not been returned yet. */
  takeDetails(): string[] {
    this.#headingOfDetails = "";
    return this.#details.splice(0);
  }

  toString(): string {
    return `${this.group}: ${this.#passed} passed${this.#failed > 0 ? `, ${this.#failed} failed` : ""}`;
  }
}
