// Reads the JUnit report of one `bun test` command.

/** Maximum number of characters shown of a failure message. */
const FAILURE_LENGTH = 2000;

export interface Counts {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
}

export function readCounts(report: string): Counts {
  const head = /<testsuites [^>]*>/.exec(report)?.[0];
  const count = (name: string): number =>
    Number(new RegExp(`\\b${name}="(\\d+)"`).exec(head ?? "")?.[1] ?? 0);
  const [failed, skipped] = [count("failures"), count("skipped")];
  return { passed: count("tests") - failed - skipped, failed, skipped };
}

/** Returns the name and message of each failed test. */
export function readFailures(report: string): string[] {
  const failed =
    /<testcase name="([^"]*)" classname="([^"]*)"[^>]* file="([^"]*)"[^>]*>\s*<failure[^>]*>([^<]*)/g;
  return Array.from(report.matchAll(failed), ([, name = "", group = "", file = "", message = ""]) => {
    const title = [file, group, name].filter((part) => part !== "").join(" > ");
    return unescapeXml(`failed: ${title}\n${message.slice(0, FAILURE_LENGTH)}`);
  });
}

/** Returns the file of each skipped test. */
export function readSkippedFiles(report: string): string[] {
  return Array.from(report.matchAll(/<testcase [^>]* file="([^"]*)"[^>]*>\s*<skipped/g), ([, file]) => file!);
}

function unescapeXml(text: string): string {
  const entities: Readonly<Record<string, string>> = {
    lt: "<",
    gt: ">",
    quot: '"',
    apos: "'",
    amp: "&",
    "#10": "\n",
  };
  return text.replace(/&([a-z]+|#10);/g, (whole, name: string) => entities[name] ?? whole);
}

export function formatCounts({ passed, failed, skipped }: Counts): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`;
}
