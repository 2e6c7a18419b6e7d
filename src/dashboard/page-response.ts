// Serves the files of the dashboard's page.
import type { IncomingMessage, ServerResponse } from "node:http";
import { HttpError } from "../http/http-error.ts";
import { builtin } from "../io/runtime.ts";
import type { PageFiles } from "./page-files.ts";

const CONTENT_TYPES: Readonly<Record<keyof PageFiles, string>> = {
  "index.html": "text/html; charset=utf-8",
  "page.js": "text/javascript; charset=utf-8",
  "page.css": "text/css; charset=utf-8",
  "icon.svg": "image/svg+xml",
};

export function sendFile(
  request: IncomingMessage,
  response: ServerResponse,
  files: PageFiles,
  name: string,
): void {
  if (!isPageFile(name)) throw new HttpError(404, "not found");
  response.setHeader("content-type", CONTENT_TYPES[name]);
  const acceptsGzip = request.headers["accept-encoding"]?.includes("gzip");
  if (acceptsGzip) response.setHeader("content-encoding", "gzip");
  response.end(acceptsGzip ? files[name] : builtin("node:zlib").gunzipSync(files[name]));
}

const isPageFile = (name: string): name is keyof PageFiles => Object.hasOwn(CONTENT_TYPES, name);
