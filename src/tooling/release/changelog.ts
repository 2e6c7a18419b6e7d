// Reads the release notes from the changelog.

/**
 * Returns the text of the top section. Throws if that section is not the one of `version`.
 * @param repository a GitHub URL. If it is given, relative links point to the files of the version's tag there.
 */
export function releaseNotes(changelog: string, version: string, repository?: string): string {
  const [, section = ""] = changelog.split(/^## /m);
  const [title = "", ...lines] = section.split("\n");
  if (title.trim() !== version)
    throw new Error(`the top section of CHANGELOG.md is '${title}', but package.json has version ${version}`);
  const notes = `${lines.join("\n").trim()}\n`;
  if (repository === undefined) return notes;
  const files = `${repository.replace(/\.git$/, "")}/blob/v${version}/`;
  return notes.replaceAll(/\]\((?!\w+:|#)/g, (start) => start + files);
}
