// Validates the arguments of the page's calls.
import * as v from "valibot";
import { MEASURES } from "../admin/reshard/operation.ts";
import { HttpError } from "../http/http-error.ts";
import type { Api } from "./protocol.ts";

export type RequestOf<Name extends keyof Api> = Parameters<Api[Name]>[0];

const allowEviction = v.optional(v.boolean());
const cursor = v.optional(v.string());
const database = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0)));
const withRequests = v.optional(v.boolean());

const SCHEMAS: { readonly [Name in keyof Api]: v.GenericSchema<unknown, RequestOf<Name>> } = {
  slots: v.object({ by: v.picklist(["keys", "load"]) }),
  key: v.object({ key: v.string(), node: v.optional(v.string()), database }),
  scan: v.object({ pattern: v.string(), cursor, database }),
  bigKeys: v.object({ cursor, database }),
  databases: v.object({}),
  hotKeys: v.object({ withRequests }),
  slowLog: v.object({}),
  doctor: v.object({}),
  commands: v.object({}),
  command: v.object({
    line: v.string(),
    nodeId: v.optional(v.string()),
    database,
    confirmedIds: v.optional(v.array(v.string())),
  }),
  trackHotKeys: v.object({
    seconds: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(60)),
    withRequests,
  }),
  plan: v.variant("kind", [
    v.object({ kind: v.literal("rebalance"), by: v.picklist(MEASURES), allowEviction }),
    v.object({ kind: v.picklist(["failover", "drain"]), nodeId: v.string(), allowEviction }),
    v.object({ kind: v.literal("enable-slot-stats") }),
  ]),
  answer: v.object({ id: v.number(), isConfirmed: v.boolean() }),
  interrupt: v.object({ id: v.number() }),
  fault: v.variant("kind", [
    v.object({
      kind: v.picklist(["kill", "pause", "resume", "restart", "partition"]),
      nodeIds: v.pipe(v.array(v.string()), v.nonEmpty()),
    }),
    v.object({ kind: v.literal("heal") }),
  ]),
};

export const isCallName = (name: string): name is keyof Api => Object.hasOwn(SCHEMAS, name);

/** Throws an HttpError that names the first invalid field. */
export function parseRequest<Name extends keyof Api>(name: Name, body: unknown): RequestOf<Name> {
  const result = v.safeParse(SCHEMAS[name], body, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw new HttpError(400, `${v.getDotPath(issue) ?? "request"}: ${issue.message}`);
}
