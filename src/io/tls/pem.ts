// The PEM format, including the white space and encodings that editors and templates add.
import { Buffer } from "node:buffer";
import { decodeFile } from "../../resp/file-encoding.ts";

export interface PemBlock {
  /** For example `CERTIFICATE`. */
  readonly label: string;
  /** The cipher and IV of a key in OpenSSL's traditional encrypted format. */
  readonly dekInfo?: string | undefined;
  /** Empty if the block is incomplete. */
  readonly bytes: Buffer;
}

/** A block that has been commented out does not count. */
const COMMENTS = /^[ \t]*#.*/gm;
const BEGIN = /-----BEGIN ([A-Z\d ]{1,64})-----/;
const ENCRYPTION_HEADERS = /Proc-Type: ?4,ENCRYPTED\s+DEK-Info: ?(\S+)/;

/** @param content a file as a byte string */
export function parsePem(content: string): PemBlock[] {
  const [, ...parts] = decodeFile(content).replaceAll(COMMENTS, "").split(BEGIN);
  const blocks: PemBlock[] = [];
  for (let i = 0; i < parts.length; i += 2) {
    const [label, text] = [parts[i]!, parts[i + 1]!];
    const body = text.slice(0, Math.max(0, text.indexOf(`-----END ${label}-----`)));
    const base64 = body.replace(ENCRYPTION_HEADERS, "").replaceAll(/\\[rn]|[^A-Za-z\d+/]/g, "");
    blocks.push({ label, dekInfo: ENCRYPTION_HEADERS.exec(body)?.[1], bytes: Buffer.from(base64, "base64") });
  }
  return blocks;
}

/** Returns the strict form, which every runtime reads. */
export function formatPem({ label, dekInfo, bytes }: PemBlock): string {
  const headers = dekInfo === undefined ? "" : `Proc-Type: 4,ENCRYPTED\nDEK-Info: ${dekInfo}\n\n`;
  const lines = bytes.toString("base64").replaceAll(/.{1,64}/g, "$&\n");
  return `-----BEGIN ${label}-----\n${headers}${lines}-----END ${label}-----\n`;
}
