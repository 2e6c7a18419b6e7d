// Reads a connection profile: a file in the redis.conf syntax with the addresses of a cluster and its login flags.
import { parseAddress } from "../../admin/live-cluster.ts";
import { toUnicode } from "../../base/byte-text.ts";
import { splitWords } from "../../base/words.ts";
import { type Address, addressText } from "../../client/address.ts";
import { OperatorError } from "../../client/errors.ts";
import { fileLines, isComment } from "../../config/file-text.ts";
import { absolute, directoryOf, isFile, pathAndReasonOf, realPath } from "../../io/disk.ts";
import { environment } from "../../io/process.ts";
import { readEditedFile } from "../../io/files/edited-file.ts";
import type { Flags } from "./flags.ts";

const TLS_PATHS = ["cacert", "cacertdir", "cert", "key"];
const PATHS = ["pass-file", ...TLS_PATHS];
const NAMES = ["address", "user", "pass", "tls", "sni", ...PATHS];

export interface Profile {
  /** The path as the operator has given it. */
  readonly name: string;
  readonly addresses: readonly Address[];
  readonly isTls: boolean;
  /** Values by the name of their flag. Paths are absolute. */
  readonly settings: ReadonlyMap<string, string>;
  /** Returns a byte string. Reads `pass-file` only now, because a flag may override the password. */
  password(): string | undefined;
}

/** A profile may be a pipe, which can be read only once. */
const profiles = new WeakMap<Flags, Profile>();

/** Returns the profile that `--profile` or SLOTMESH_PROFILE names. Throws an OperatorError if it is invalid. */
export function profileOf(flags: Flags): Profile | undefined {
  const name = flags.text("profile") ?? environment("SLOTMESH_PROFILE");
  if (name !== "" && !profiles.has(flags)) profiles.set(flags, readProfile(name));
  return profiles.get(flags);
}

/** @param word a byte string */
export const isInProfile = (flags: Flags, word: string): boolean =>
  profileOf(flags)?.addresses.some((address) => addressText(address) === toUnicode(word)) === true;

/**
 * Throws an OperatorError unless the profile's password may go to the address. A profile without addresses allows all.
 * With TLS, the other nodes of a listed host prove themselves by their certificate.
 */
export function requireListed({ name, addresses, isTls }: Profile, address: Address): void {
  const text = addressText(address);
  const isListed = (each: Address): boolean =>
    each.host === address.host && (isTls || each.port === address.port);
  if (addresses.length === 0 || addresses.some(isListed)) return;
  throw new OperatorError(
    `the profile ${name} does not list ${text}, so its password is not sent there. If that server belongs to the profile's ` +
      `deployment, add the line 'address ${text}'. Otherwise omit --profile, and unset SLOTMESH_PROFILE`,
  );
}

/** An error never quotes a line, which may contain a password. */
function readProfile(name: string): Profile {
  const lines = fileLines(readOrExplain(name, "the profile"));
  const directory = isFile(name) ? directoryOf(realPath(name)) : ".";
  const addresses: Address[] = [];
  const settings = new Map<string, string>();
  let password: string | undefined;
  for (const [i, line] of lines.entries()) {
    if (isComment(line) || line.trim() === "") continue;
    const invalid = (reason: string): OperatorError => new OperatorError(`${name}, line ${i + 1}: ${reason}`);
    const [key = "", bytes = "", ...more] = splitWords(line) ?? [];
    const value = toUnicode(bytes);
    if (!NAMES.includes(key) || value === "" || more.length > 0)
      throw invalid(`expected a setting and one value. The settings are ${NAMES.join(", ")}`);
    if (key === "tls" && value !== "yes" && value !== "no") throw invalid("tls must be yes or no");
    if (key === "address" && !/^[\w.:%[\]-]+:\d+$/.test(value)) throw invalid("an address must be host:port");
    if (key === "address") addresses.push(parseAddress(value, ""));
    else if (key === "pass") password = bytes;
    else settings.set(key, PATHS.includes(key) ? absolute(value, directory) : value);
  }
  if (addresses.length + settings.size === 0 && password === undefined)
    throw new OperatorError(`the profile ${name} is empty`);
  const isTls = settings.get("tls") === "yes";
  const unused = [...TLS_PATHS, "sni"].find((key) => !isTls && settings.has(key));
  if (unused !== undefined) throw new OperatorError(`${name}: ${unused} needs the line 'tls yes'`);
  const file = settings.get("pass-file");
  const readPassword = (): string | undefined =>
    file && (fileLines(readOrExplain(file, `the pass-file of ${name}`))[0] ?? "");
  return { name, addresses, isTls, settings, password: () => (password ??= readPassword()) };
}

function readOrExplain(path: string, what: string): string {
  try {
    return readEditedFile(path);
  } catch (error) {
    throw new OperatorError(`cannot read ${what}: ${pathAndReasonOf(error)}`);
  }
}
