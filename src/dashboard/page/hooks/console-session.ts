// The console's transcript and history. They outlast a change of view, and are never stored.
import { useRef, useState } from "preact/hooks";
import type { ConsoleRequest, NodeReply } from "../../console/model.ts";
import { withLine, withoutCredentials } from "../model/console-history.ts";
import { caller } from "./request.ts";

const MAX_ENTRIES = 100;

export type Outcome =
  | { readonly kind: "running" }
  /** `request` is the confirmed request. */
  | { readonly kind: "confirming"; readonly question: string; readonly request: ConsoleRequest }
  | { readonly kind: "replies"; readonly replies: readonly NodeReply[] }
  | { readonly kind: "failed" | "cancelled"; readonly text: string };

export interface Entry {
  readonly id: number;
  /** Without credentials. */
  readonly line: string;
  readonly database: number;
  readonly outcome: Outcome;
}

export interface ConsoleSession {
  /** Oldest first. Only the last entry can be unfinished. */
  readonly entries: readonly Entry[];
  /** Newest first. */
  readonly history: readonly string[];
  /** True while the last entry runs or waits for confirmation. */
  readonly isBusy: boolean;
  readonly nodeId: string | undefined;
  readonly setNodeId: (nodeId: string | undefined) => void;
  readonly submit: (request: ConsoleRequest) => void;
  readonly confirm: () => void;
  readonly cancel: () => void;
  readonly clear: () => void;
}

export function useConsoleSession(): ConsoleSession {
  const [entries, setEntries] = useState<readonly Entry[]>([]);
  const [history, setHistory] = useState<readonly string[]>([]);
  const [nodeId, setNodeId] = useState<string | undefined>(undefined);
  const running = useRef<AbortController | undefined>(undefined);
  const last = entries.at(-1);
  const isBusy = last?.outcome.kind === "running" || last?.outcome.kind === "confirming";
  const setOutcome = (outcome: Outcome): void =>
    setEntries((all) => all.with(all.length - 1, { ...all.at(-1)!, outcome }));

  async function send(request: ConsoleRequest): Promise<void> {
    const { signal } = (running.current = new AbortController());
    const outcome = await caller(signal)("command", request).then(
      (result): Outcome =>
        result.kind === "replies"
          ? result
          : {
              kind: "confirming",
              question: result.question,
              request: { ...request, confirmedIds: result.nodeIds },
            },
      ({ message }: Error): Outcome => ({ kind: "failed", text: message }),
    );
    if (!signal.aborted) setOutcome(outcome);
  }

  function submit(request: ConsoleRequest): void {
    const { line, database = 0 } = request;
    const id = (last?.id ?? 0) + 1;
    const entry: Entry = { id, line: withoutCredentials(line), database, outcome: { kind: "running" } };
    setEntries([...entries, entry].slice(-MAX_ENTRIES));
    setHistory(withLine(history, line));
    void send(request);
  }

  function confirm(): void {
    if (last?.outcome.kind !== "confirming") return;
    setOutcome({ kind: "running" });
    void send(last.outcome.request);
  }

  function cancel(): void {
    if (!isBusy) return;
    running.current?.abort();
    const consequence = last.outcome.kind === "running" ? "may still take effect" : "did not run";
    setOutcome({ kind: "cancelled", text: `Cancelled. The command ${consequence}.` });
  }

  const clear = (): void => setEntries(isBusy ? [last] : []);
  return { entries, history, isBusy, nodeId, setNodeId, submit, confirm, cancel, clear };
}
