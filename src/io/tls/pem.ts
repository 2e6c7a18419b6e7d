// Splits a PEM file (RFC 7468) into its blocks.

export interface PemBlock {
  /** For example `CERTIFICATE`. */
  readonly label: string;
  /** With both boundary lines, unless the block is incomplete. Lines end in LF. */
  readonly text: string;
}

const BLOCK = /^-----BEGIN ([A-Z\d ]{1,64})-----[^]*?(?:^-----END .*\n?|(?=^-----BEGIN )|(?![^]))/gm;

export const parsePem = (content: string): PemBlock[] =>
  [...content.replaceAll("\r\n", "\n").matchAll(BLOCK)].map(([text, label]) => ({ label: label!, text }));
