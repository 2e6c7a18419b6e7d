// Suggests the command-line flag that fixes a failed connection attempt.
import { byteText, fromUnicode, isUnicode, toUnicode } from "../../base/byte-text.ts";
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";

/** Returns text to append to the error message, or an empty string. */
export function connectionHint(message: string, target: Target): string {
  const hint = hintFor(message, target);
  if (target.role !== "source") return hint;
  return hint.replaceAll("--", "--source-").replace("REDISCLI_AUTH", "the URL or SLOTMESH_SOURCE_AUTH");
}

/** Appends the hint to the message of an OperatorError. Returns the error. */
export function withHint(error: unknown, target: Target): unknown {
  if (error instanceof OperatorError) error.message += connectionHint(error.message, target);
  return error;
}

/** The characters that editors and shells leave around a password in a file or a variable. */
const STRAY_CHARACTERS = [
  [/[\r\n]/, "a line break"],
  [/ /, "a space"],
  [/\t/, "a tab"],
  [/\p{Z}/u, "a no-break or other Unicode space"],
  [/[\p{Cc}\p{Cf}]/u, "an invisible character"],
] as const;

/** Returns a phrase such as "ends in a space", or undefined if the password has no stray character at either end. */
export function describeMargin(password: Target["password"]): string | undefined {
  const bytes = password instanceof Uint8Array ? byteText(password) : fromUnicode(String(password));
  const text = isUnicode(bytes) ? toUnicode(bytes) : bytes;
  for (const [pattern, name] of STRAY_CHARACTERS) {
    if (pattern.test(text.slice(-1))) return `ends in ${name}`;
    if (pattern.test(text.slice(0, 1))) return `starts with ${name}`;
  }
  return /^(["']).*\1$/.test(text) ? "is in a pair of quotes" : undefined;
}

function passwordHint({ password, profile }: Target): string {
  const margin = describeMargin(password);
  const origin = profile === undefined ? "REDISCLI_AUTH" : `the pass or pass-file of the profile ${profile}`;
  if (margin !== undefined) return ` (the password ${margin}, which counts as a part of it: check ${origin})`;
  if (profile === undefined)
    return ` (${password === undefined ? "set" : "check"} the password in REDISCLI_AUTH, and the user in --user)`;
  return password === undefined || (password instanceof Uint8Array && password.length === 0)
    ? ` (the first line of the pass-file of the profile ${profile} is empty)`
    : ` (check the user and the password in the profile ${profile})`;
}

function hintFor(message: string, target: Target): string {
  const { tls, tlsAdvice } = target;
  if (/\b(NOAUTH|WRONGPASS)\b/.test(message)) return passwordHint(target);
  const isClosed = /closed the connection|no connection to/.test(message);
  if (tls === undefined)
    return isClosed || /RESP2|TLS/.test(message)
      ? ` (if the port uses TLS, ${tlsAdvice ?? "pass --tls"})`
      : "";
  if (message.includes("signed by an unknown CA")) return " (pass the cluster's CA with --cacert)";
  if (/does not speak TLS|timed out/.test(message))
    return ` (if the port does not use TLS, ${tlsAdvice ?? "omit --tls"})`;
  const mayNeedCertificate = isClosed || message.includes("client certificate");
  return mayNeedCertificate ? " (check the client certificate in --cert and --key)" : "";
}
