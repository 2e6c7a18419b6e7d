// The operator's own copy of a file that a node has rewritten. When that copy replaces the file again, the node's lines
// disappear, and that is no edit. Releases 0.3.0 and 0.4.0 rewrote the files after every change of the cluster's entries.
import { changedNames, digestsOf, type Lines, type Reading, writtenDigest } from "./lines.ts";

type Version = ReadonlyMap<string, string>;

export class Original {
  /** @param stamp see `Reading.stamp` */
  constructor(
    readonly lines: Map<string, string>,
    readonly stamp: number,
  ) {}

  /** True if the files are a version of this copy, and not of the rewritten file. */
  hasReplaced(rewritten: Version, rewrittenStamp: number, { kind, lines, stamp }: Reading): boolean {
    const isUntouched = stamp === rewrittenStamp && changedNames(rewritten, lines).length === 0;
    if (isUntouched || (stamp >= rewrittenStamp && stamp > this.stamp)) return false;
    if (kind !== "aclfile" && rewrittenStamp !== this.stamp) return true;
    // No comment distinguishes the two versions, so the version with more identical lines is the origin.
    const countIdentical = (version: Version): number =>
      digestsOf(lines).filter(([name, digest]) => version.get(name) === digest).length;
    return countIdentical(this.lines) >= countIdentical(rewritten);
  }

  /** No node writes to an included file, so an edit there also belongs to this copy. */
  copyLine(name: string, included: Lines): void {
    if (included.has(name)) this.lines.set(name, writtenDigest(included, name));
    else this.lines.delete(name);
  }
}
