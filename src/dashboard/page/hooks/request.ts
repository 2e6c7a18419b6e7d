// Calls the server's API.
import { useEffect, useRef, useState } from "preact/hooks";
import type { Api, ApiError } from "../../protocol.ts";

export type Call = <Name extends keyof Api>(
  name: Name,
  request: Parameters<Api[Name]>[0],
) => Promise<ReturnType<Api[Name]>>;

interface Outcome<Result> {
  readonly isPending: boolean;
  /** Remains until the next task finishes. */
  readonly result?: Result;
  readonly error?: string;
}

export interface Request<Result> extends Outcome<Result> {
  /** Aborts the previous task, so a late reply never replaces a newer one. Never rejects. */
  readonly run: (task: (call: Call) => Promise<Result>) => Promise<void>;
}

export function caller(signal: AbortSignal): Call {
  return async (name, request) => {
    const response = await fetch(`api/${name}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(request),
      signal,
    }).catch((cause: unknown) => {
      throw new Error("The dashboard server did not answer.", { cause });
    });
    if (response.ok) return response.json();
    const body: ApiError | undefined = await response.json().catch(() => undefined);
    throw new Error(body?.error ?? `The dashboard server replied with status ${response.status}.`);
  };
}

/** Tracks a component's latest API calls, and aborts them when the component is removed. */
export function useRequest<Result>(): Request<Result> {
  const [outcome, setOutcome] = useState<Outcome<Result>>({ isPending: false });
  const latest = useRef<AbortController | undefined>(undefined);
  useEffect(() => () => latest.current?.abort(), []);

  async function run(task: (call: Call) => Promise<Result>): Promise<void> {
    latest.current?.abort();
    latest.current = new AbortController();
    const { signal } = latest.current;
    setOutcome((previous) => ({ ...previous, isPending: true }));
    const settled = await task(caller(signal)).then(
      (result) => ({ result }),
      (error: Error) => ({ error: error.message }),
    );
    if (!signal.aborted) setOutcome({ ...settled, isPending: false });
  }
  return { ...outcome, run };
}
