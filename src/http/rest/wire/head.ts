// Parses the request line and the headers of HTTP/1.1. Ambiguous framing is refused, so that a reverse proxy
// cannot disagree with this server about where a request ends.
import { HttpError } from "../../http-error.ts";

/** The path form carries a command's arguments in the request line. */
export const MAX_HEAD_BYTES = 65_536;

const REQUEST_LINE = /^([A-Z]+) (\/[!-~\x80-\xff]*) HTTP\/1\.([01])(?:\r\n|$)/;
const HEADER = /[!#-'*+.^-`|~\w-]+:[\t -~\x80-\xff]*(?:\r\n|$)/y;
/** Clients send a dozen other headers, which are cheaper to skip than to store. */
const USED_NAME =
  /(?:authorization|connection|content-length|transfer-encoding|expect|origin|access-control-request-headers|upstash-encoding|upstash-response-format):/iy;

/** All strings are byte strings. */
export interface RequestHead {
  readonly method: string;
  /** The path and the query. */
  readonly target: string;
  /** The headers in `USED_NAME`, by lower-case name. */
  readonly headers: ReadonlyMap<string, string>;
  readonly bodyBytes: number | "chunked";
  readonly keepsAlive: boolean;
  readonly isHttp10: boolean;
}

/** Throws an HttpError. */
export function parseHead(text: string): RequestHead {
  const line = REQUEST_LINE.exec(text);
  if (line === null) throw new HttpError(400, "ERR the request is not HTTP/1.1");
  const headers = new Map<string, string>();
  for (let at = line[0].length; at < text.length; at = HEADER.lastIndex) {
    HEADER.lastIndex = USED_NAME.lastIndex = at;
    if (!HEADER.test(text)) throw new HttpError(400, "ERR a request header is malformed");
    if (!USED_NAME.test(text)) continue;
    const name = text.slice(at, USED_NAME.lastIndex - 1).toLowerCase();
    const value = text.slice(USED_NAME.lastIndex, HEADER.lastIndex).trim();
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : `${earlier}, ${value}`);
  }
  const isHttp10 = line[3] === "0";
  const keepsAlive = !isHttp10 && !/\bclose\b/i.test(headers.get("connection") ?? "");
  return {
    method: line[1]!,
    target: line[2]!,
    headers,
    bodyBytes: bodyBytesOf(headers),
    keepsAlive,
    isHttp10,
  };
}

function bodyBytesOf(headers: ReadonlyMap<string, string>): number | "chunked" {
  const length = headers.get("content-length");
  const encoding = headers.get("transfer-encoding");
  if (encoding !== undefined) {
    if (length === undefined && encoding.toLowerCase() === "chunked") return "chunked";
    throw new HttpError(400, "ERR Transfer-Encoding must be 'chunked', and excludes Content-Length");
  }
  if (length === undefined) return 0;
  if (!/^\d+$/.test(length)) throw new HttpError(400, "ERR Content-Length is not a number");
  return Number(length);
}
