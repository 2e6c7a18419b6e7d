// Encodes a template's requests in advance, and sends them in pipelines.
import { ReplyScanner } from "../../src/resp/reply-scanner.ts";
import type { Sockets } from "../peers/sockets.ts";
import { parseTemplate } from "./form.ts";

const MINUS = 45;

export interface Pipeline {
  readonly bytes: Uint8Array;
  readonly requests: number;
}

/**
 * Returns pipelines of about `depth` requests. The requests for one key number stay in one pipeline.
 * @param captured the bytes that replace `?`, as Latin-1
 */
export function encodePipelines(template: string, keys: number, depth: number, captured = ""): Pipeline[] {
  const requests = parseTemplate(template);
  if (requests.length === 0) return [];
  // The first line of a function library starts with `#!`.
  const parts = requests.map((args) => args.map((arg) => (arg === "?" ? [captured] : arg.split(/#(?!!)/))));
  const encodeFor = (key: number): string => {
    let text = "";
    for (const args of parts) {
      text += `*${args.length}\r\n`;
      for (const pieces of args) {
        const arg = pieces.length === 1 ? pieces[0]! : pieces.join(String(key));
        text += `$${arg.length}\r\n${arg}\r\n`;
      }
    }
    return text;
  };
  const step = Math.round(depth / requests.length);
  return Array.from({ length: Math.ceil(keys / step) }, (_, index) => {
    const length = Math.min(step, keys - index * step);
    const texts = Array.from({ length }, (__, i) => encodeFor(index * step + i));
    return { bytes: Buffer.from(texts.join(""), "latin1"), requests: length * requests.length };
  });
}

/** Keeps one pipeline in flight on each socket until all are answered. Throws an Error for an error reply. */
export function sendPipelines(sockets: Sockets, pipelines: readonly Pipeline[]): void {
  for (let i = 0; i < pipelines.length + sockets.count; i++) {
    const socket = i % sockets.count;
    if (i >= sockets.count) receive(sockets, socket, pipelines[i - sockets.count]!.requests);
    if (i < pipelines.length) sockets.write(socket, pipelines[i]!.bytes);
  }
}

function receive(sockets: Sockets, socket: number, replies: number): void {
  const scanner = new ReplyScanner();
  let isBetweenReplies = true;
  for (let awaited = replies; awaited > 0;) {
    const input = sockets.input.subarray(0, sockets.read(socket));
    for (let at = 0; at >= 0 && at < input.length;) {
      if (isBetweenReplies && input[at] === MINUS)
        throw new Error(input.toString("latin1", at + 1).split("\r")[0]);
      at = scanner.next(input, at);
      isBetweenReplies = at >= 0;
      if (isBetweenReplies) awaited--;
    }
  }
}
