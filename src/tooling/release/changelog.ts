// Reads the release notes from the changelog.

/** Returns the text of the top section. Throws if that section is not the one of `version`. */
export function releaseNotes(changelog: string, version: string): string {
  const [, section = ""] = changelog.split(/^## /m);
  const [title = "", ...lines] = section.split("\n");
  if (title.trim() !== version)
    throw new Error(`the top section of CHANGELOG.md is '${title}', but package.json has version ${version}`);
  return `${lines.join("\n").trim()}\n`;
}
