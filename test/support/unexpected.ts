// The checks behind the `must` methods of the test clients. A test uses `must` unless it asserts on the reply or
// expects an error, so set-up that fails also fails the test. test/form/test-tree.test.ts enforces this.
import type { Answer, ClusterRequest } from "../../src/cluster/requests/request.ts";
import { type Argument, plain, printRequest, type Value } from "./resp.ts";

const PRINTED_ARGUMENTS = 6;

export function failOnReply(error: string, request: readonly Argument[]): never {
  throw new Error(`unexpected reply to ${printRequest(request.slice(0, PRINTED_ARGUMENTS))}: ${error}`);
}

/** @throws if the reply is an error, or contains one as the reply to EXEC can */
export function checkReply(value: Value, request: readonly Argument[]): void {
  if (value.kind === "error" || value.kind === "bulkError") failOnReply(String(plain(value)), request);
  else if ("items" in value) for (const item of value.items) checkReply(item, request);
}

/** @throws if the cluster state machine refused the request */
export function checkAnswer(answer: Answer, request: ClusterRequest): Answer {
  if ("error" in answer) failOnReply(answer.error, ["CLUSTER", request.type]);
  return answer;
}
