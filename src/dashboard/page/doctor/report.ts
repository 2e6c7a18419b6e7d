import { useEffect } from "preact/hooks";
import type { Report, Severity } from "../../../admin/doctor/model.ts";
import { useRequest } from "../hooks/request.ts";
import type { Condition } from "../model/conditions.ts";

/** The server answers from its cache, and decides when to query the nodes. */
const POLL_MS = 2000;

export const TONES: Readonly<Record<Severity, Condition["tone"]>> = {
  serious: "bad",
  warning: "warning",
  note: "neutral",
};

/** Polls the doctor's report, one request at a time and only while the tab is visible. */
export function useReport(): { report?: Report | undefined; error?: string | undefined } {
  const { run, result, error } = useRequest<Report>();
  useEffect(() => {
    let isPending = false;
    const poll = async (): Promise<void> => {
      if (isPending || document.hidden) return;
      isPending = true;
      await run((call) => call("doctor", {}));
      isPending = false;
    };
    void poll();
    const timer = setInterval(poll, POLL_MS);
    return () => clearInterval(timer);
  }, []);
  return { report: result, error };
}
