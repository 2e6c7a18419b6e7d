// Reads the proxy's YAML file from disk, with the same rules for encodings and line ends as redis.conf.
import { toUnicode } from "../../base/byte-text.ts";
import { describeInvisibleMargin, describeLookalike } from "../../base/lookalikes.ts";
import { printWarning } from "../../io/process.ts";
import { StartError } from "../../io/serving/start-error.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import type { SettingsSource } from "./pool-fields.ts";
import { type PoolSettings, readSettings } from "./settings.ts";

const TRAILING_COMMENT = /(?:^|[ \t])#.*/s;

/** Throws StartError and DiskError. */
export function readSettingsFile(
  file: string,
  onDependency?: SettingsSource["onDependency"],
  warn: (text: string) => void = printWarning,
): readonly PoolSettings[] {
  const lines = readEditedFile(file).split(/\r*\n/);
  const firstFinding = (describe: (line: string) => string | undefined): string | undefined => {
    const findings = lines.map((line) => describe(line.replace(TRAILING_COMMENT, "")));
    const index = findings.findIndex((finding) => finding !== undefined);
    return index < 0 ? undefined : `${file}, line ${index + 1}: ${findings[index]}`;
  };
  try {
    const pools = readSettings(toUnicode(lines.join("\n")), file, onDependency);
    const invisible = firstFinding(describeInvisibleMargin);
    if (invisible !== undefined) warn(invisible);
    return pools;
  } catch (error) {
    // YAML often reports the consequence of such a character on another line.
    const lookalike = error instanceof StartError ? firstFinding(describeLookalike) : undefined;
    throw lookalike === undefined ? error : new StartError(`${(error as StartError).message}. ${lookalike}`);
  }
}
