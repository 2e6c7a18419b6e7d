// The console view: the choice of node and database, the transcript and the command line.
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import type { CommandHelp } from "../../console/model.ts";
import { Button } from "../components/button.tsx";
import { Card } from "../components/card.tsx";
import { DatabaseChoice } from "../components/database-choice.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { useRequest } from "../hooks/request.ts";
import { Prompt } from "./prompt.tsx";
import { Transcript } from "./transcript.tsx";

export function Console(): VNode {
  const { consoleSession: session, permissions, database } = useDashboard();
  const { run, result } = useRequest<{ readonly commands: readonly CommandHelp[] }>();
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => void run((call) => call("commands", {})), []);
  const focusInput = (): void => input.current?.focus();
  const tools = (
    <>
      <NodeChoice />
      <DatabaseChoice />
      <Button kind="link" isDisabled={session.entries.length === 0} onClick={session.clear}>
        Clear
      </Button>
    </>
  );
  return (
    <Card title="Console" tools={tools}>
      {!permissions.canChange && (
        <p class="notice">
          This dashboard is read-only. To run commands that change something, start{" "}
          <code>slotmesh dashboard</code> with <code>--allow-changes</code>.
        </p>
      )}
      <Transcript onAnswered={focusInput} />
      <Prompt
        input={input}
        commands={result?.commands ?? []}
        onSubmit={(line) => session.submit({ line, nodeId: session.nodeId, database })}
      />
    </Card>
  );
}

function NodeChoice(): VNode | null {
  const { snapshot, consoleSession } = useDashboard();
  const { nodeId, setNodeId } = consoleSession;
  if (snapshot.nodes.length === 1 && nodeId === undefined) return null;
  const hasLeft = nodeId !== undefined && !snapshot.nodes.some(({ id }) => id === nodeId);
  return (
    <label class="row">
      <span class="small muted">Node</span>
      <select value={nodeId ?? ""} onChange={(event) => setNodeId(event.currentTarget.value || undefined)}>
        <option value="">automatic</option>
        {hasLeft && <option value={nodeId}>(removed)</option>}
        {snapshot.nodes.map(({ id, name, role, masterName }) => (
          <option key={id} value={id}>
            {name} {role}
            {masterName !== undefined && ` of ${masterName}`}
          </option>
        ))}
      </select>
    </label>
  );
}
