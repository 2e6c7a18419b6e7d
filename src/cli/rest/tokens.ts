// Reads the tokens of the HTTP API from a token file or from the environment. No error quotes its input, because
// any word may be a secret.
import { toUnicode } from "../../base/byte-text.ts";
import { findLineProblem } from "../../base/file-encoding.ts";
import { describeInvisible, describeLookalike } from "../../base/lookalikes.ts";
import { splitWords } from "../../base/words.ts";
import { fileLines } from "../../config/file-text.ts";
import { readByteText } from "../../io/disk.ts";
import { environment, hasEnvironment } from "../../io/process.ts";
import { StartError } from "../../io/serving/start-error.ts";

const TOKEN_VARIABLE = "SLOTMESH_REST_TOKEN";
const MIN_TOKEN_LENGTH = 16;
/** The syntax of a bearer token in RFC 6750. It also rejects a pasted `NAME=token` and a line of CSV. */
const BEARER_TOKEN = /^[\w.~+/-]+=*$/;
const LINE_FORMAT = "TOKEN [user=NAME] [password=PASSWORD] [read-only]";
const QUOTED_OR_COMMENT = /("(?:\\.|[^"\\])*"|'(?:\\'|[^'])*')|(?:^|[ \t])#.*/gs;

export interface TokenEntry {
  /** Undefined for a random token. */
  readonly token?: string | undefined;
  /** If neither a user nor a password is given, the token uses the login of the command line. */
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly isReadOnly: boolean;
  /** Where the token is defined, for error messages. */
  readonly origin?: string | undefined;
}

/** Returns at least one entry. Throws a StartError or a DiskError. */
export function readTokens(file: string | undefined): readonly TokenEntry[] {
  const hasVariable = hasEnvironment(TOKEN_VARIABLE);
  if (file !== undefined) {
    if (hasVariable) throw new StartError(`use either ${TOKEN_VARIABLE} or a token file, not both`);
    const entries = readTokenFile(file);
    if (entries.length === 0) throw new StartError(`${file} has no token: add a line ${LINE_FORMAT}`);
    return entries;
  }
  const token = hasVariable ? checkToken(environment(TOKEN_VARIABLE).trim(), TOKEN_VARIABLE) : undefined;
  return [{ token, isReadOnly: false }];
}

/**
 * Throws a StartError or a DiskError.
 * @param onInvalid receives the error of each invalid line, which is then skipped. Default: the error is thrown.
 */
export function readTokenFile(file: string, onInvalid?: (error: StartError) => void): readonly TokenEntry[] {
  const entries = new Map<string | undefined, TokenEntry>();
  const ambiguous = new Set<TokenEntry>();
  for (const [index, line] of fileLines(readByteText(file)).entries())
    try {
      // A wrong encoding fails only its line, so that a reload still revokes the tokens that the file has lost.
      const problem = findLineProblem(line);
      if (problem !== undefined) throw new StartError(`${file}, line ${index + 1} ${problem}`);
      const entry = parseLine(line.replace(QUOTED_OR_COMMENT, "$1"), `${file}, line ${index + 1}`);
      if (entry === undefined) continue;
      const first = entries.getOrInsert(entry.token, entry);
      if (first === entry) continue;
      ambiguous.add(first);
      throw new StartError(`${entry.origin}: the token is already defined in ${first.origin}`);
    } catch (error) {
      if (onInvalid === undefined || !(error instanceof StartError)) throw error;
      onInvalid(error);
    }
  return [...entries.values()].filter((entry) => !ambiguous.has(entry));
}

/** Returns undefined for an empty line. */
function parseLine(line: string, origin: string): TokenEntry | undefined {
  const invalid = (reason: string): StartError =>
    new StartError(`${origin}: ${describeLookalike(line) ?? reason}`);
  const words = splitWords(line);
  if (words === undefined) throw invalid("the quotes are unbalanced");
  // A no-break space, as from a web page, could make `read-only` a part of the word before it.
  const invisible = describeInvisible(line.replace(QUOTED_OR_COMMENT, (quoted) => "_".repeat(quoted.length)));
  if (invisible !== undefined) throw new StartError(`${origin}: ${invisible}`);
  const [token, ...options] = words;
  if (token === undefined) return undefined;
  const values = new Map<string, string>();
  for (const [index, option] of options.entries()) {
    const [, name, value = ""] = /^(read-only$|user=|password=)((?<==).+)?$/is.exec(option) ?? [];
    if (name === undefined || (name.endsWith("=") && value === ""))
      throw invalid(`word ${index + 2} does not fit the format ${LINE_FORMAT}`);
    if (values.has(name.toLowerCase())) throw invalid(`${name} is given twice`);
    values.set(name.toLowerCase(), toUnicode(value));
  }
  return {
    token: checkToken(token, origin),
    username: values.get("user="),
    password: values.get("password="),
    isReadOnly: values.has("read-only"),
    origin,
  };
}

function checkToken(token: string, origin: string): string {
  if (token !== "" && !BEARER_TOKEN.test(token))
    throw new StartError(
      `${origin}: a token may contain only letters, digits and - _ . ~ + /, and may end in =`,
    );
  if (token.length < MIN_TOKEN_LENGTH)
    throw new StartError(
      `${origin}: the token is ${token === "" ? "empty" : "too short"}: use at least ${MIN_TOKEN_LENGTH} random characters, such as the output of 'openssl rand -hex 24'`,
    );
  return token;
}
