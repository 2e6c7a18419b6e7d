// Suggests the command-line flag that fixes a failed connection attempt.
import { OperatorError } from "../../client/errors.ts";
import type { Target } from "../../client/resp-client.ts";
import { byteText } from "../../resp/byte-text.ts";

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

/** A variable that is filled from a file often ends in a line break. */
export const endsInLineBreak = (password: Target["password"]): boolean =>
  /[\r\n]$/.test(password instanceof Uint8Array ? byteText(password) : String(password));

function hintFor(message: string, { tls, password, tlsAdvice, profile }: Target): string {
  if (message.includes("WRONGPASS") && profile !== undefined)
    return ` (check the user and the password in the profile ${profile})`;
  if (message.includes("WRONGPASS") && endsInLineBreak(password))
    return " (the password ends in a line break, which counts as a part of it: check REDISCLI_AUTH)";
  if (/\b(NOAUTH|WRONGPASS)\b/.test(message))
    return ` (${password === undefined ? "set" : "check"} the password in REDISCLI_AUTH, and the user in --user)`;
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
