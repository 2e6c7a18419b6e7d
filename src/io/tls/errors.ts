// Converts the errors of OpenSSL, BoringSSL and rustls to one set of reasons for operators.
import { codeOf, reasonOf } from "../reason.ts";

const REASONS = {
  plaintext: "the peer sent plaintext to a TLS port",
  "not-tls": "the peer does not speak TLS on this port",
  "no-certificate": "the peer sent no certificate",
  "unknown-ca": "the peer's certificate is signed by an unknown CA",
  expired: "the peer's certificate has expired",
  "not-yet-valid": "the peer's certificate is not valid yet",
  "wrong-name": "the peer's certificate does not match the server name",
  "bad-certificate": "the peer's certificate is invalid",
  "certificate-required": "the peer requires a client certificate",
  rejected: "the peer rejected our certificate",
  protocol: "no TLS protocol version in common",
  cipher: "no cipher in common",
  refused: "the peer refused the handshake: check the ciphers and the client certificate",
  timeout: "timed out",
  closed: "the peer closed the connection",
  other: "unexpected error",
} as const;

export type TlsFailureKind = keyof typeof REASONS;

/** A failed handshake. */
export class TlsError extends Error {
  readonly reason: string;

  constructor(
    readonly kind: TlsFailureKind,
    detail?: string,
  ) {
    const reason = detail === undefined ? REASONS[kind] : `${REASONS[kind]} (${detail})`;
    super(`TLS handshake failed: ${reason}`);
    this.reason = reason;
  }
}

/** Matched in order against an error's code and message, in lower case and without separators. */
const PATTERNS: readonly (readonly [RegExp, TlsFailureKind, detail?: string])[] = [
  [/alertcertificaterequired/, "certificate-required"],
  [/alertunknownca/, "rejected", "unknown CA"],
  [/alertcertificateexpired/, "rejected", "expired"],
  [/alert(badcertificate|unsupportedcertificate|certificate|decrypterror|accessdenied)/, "rejected"],
  [/didnotreturnacertificate/, "no-certificate"],
  [/keyusagebitincorrect/, "bad-certificate", "keyUsage lacks digitalSignature"],
  [/certhasexpired/, "expired"],
  [/certnotyetvalid/, "not-yet-valid"],
  [/selfsigned|unabletogetissuer|unabletoverifyleaf|certsignaturefailure|unknownissuer/, "unknown-ca"],
  [/unsupportedprotocol|protocolversion|tls1[23]notoffered|supportedversions|tlsversion/, "protocol"],
  [/nosharedcipher|incommon/, "cipher"],
  [/wrongversionnumber|packetlengthtoolong|invalidcontenttype/, "not-tls"],
  [/handshakefailure/, "refused"],
  [/econnreset|epipe/, "closed"],
];

export function tlsErrorOf(cause: unknown, fallback: TlsFailureKind = "other"): TlsError {
  if (!cause) return new TlsError("closed");
  const text = `${codeOf(cause)}:${reasonOf(cause)}`.replaceAll(/[^a-z\d]/gi, "").toLowerCase();
  const match = PATTERNS.find(([pattern]) => pattern.test(text));
  return match === undefined
    ? new TlsError(fallback, reasonOf(cause).trim())
    : new TlsError(match[1], match[2]);
}
