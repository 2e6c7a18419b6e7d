// Reads the path and the query of a request. Percent-encoding yields bytes, which need not be UTF-8.
import { HttpError } from "../http-error.ts";
import type { Words } from "./json-request.ts";

export interface RequestUrl {
  /** Empty for the root. */
  readonly segments: Words;
  /** The names and values of the query, in order, without the token. */
  readonly parameters: Words;
  readonly token: string | undefined;
}

/** Throws an HttpError. */
export function parseUrl(target: string): RequestUrl {
  // The runtimes differ in how they decode other bytes.
  if (!/^\/[!-~]*$/.test(target))
    throw new HttpError(400, "ERR the URL must be a path in ASCII: use percent-encoding");
  const queryAt = target.indexOf("?");
  const path = target.slice(1, queryAt < 0 ? undefined : queryAt);
  const parameters: string[] = [];
  let token: string | undefined;
  for (const pair of queryAt < 0 ? [] : target.slice(queryAt + 1).split("&")) {
    // A token in Base64 may contain a plus sign, and no token contains a space.
    if (pair.startsWith("_token=")) token = decode(pair.slice("_token=".length));
    else if (pair !== "") parameters.push(...pair.replaceAll("+", " ").split(/=(.*)/s, 2).map(decode));
  }
  return { segments: path === "" ? [] : path.split("/").map(decode), parameters, token };
}

function decode(text: string): string {
  if (!text.includes("%")) return text;
  return text.replaceAll(/%([\da-f]{2})?/gi, (_, digits: string | undefined) => {
    if (digits === undefined) throw new HttpError(400, "ERR invalid percent-encoding in the URL");
    return String.fromCharCode(parseInt(digits, 16));
  });
}
