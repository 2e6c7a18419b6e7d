import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { DatabaseChoice } from "../components/database-choice.tsx";
import { useDashboard } from "../hooks/dashboard.ts";
import { BigKeyList } from "./big-keys.tsx";
import { Browser } from "./browser.tsx";
import { HotKeyList } from "./hot-keys.tsx";
import type { KeyListProps } from "./key-columns.tsx";
import { Lookup, type Selection } from "./lookup.tsx";
import { SlowLog } from "./slow-log.tsx";

export function Keys(): VNode {
  const { database } = useDashboard();
  const [selection, setSelection] = useState<Selection | undefined>(undefined);
  const lookup = useRef<HTMLDivElement>(null);
  const onSelect: KeyListProps["onSelect"] = ({ key, node }) => {
    setSelection({ key, node });
    lookup.current!.scrollIntoView({ block: "nearest" });
  };
  return (
    <>
      <DatabaseChoice />
      <div class="halves">
        <div class="stretch" ref={lookup}>
          <Lookup selection={selection} onChange={setSelection} />
        </div>
        <Browser onSelect={onSelect} />
        <HotKeyList onSelect={onSelect} />
        <BigKeyList key={database} onSelect={onSelect} />
      </div>
      <SlowLog />
    </>
  );
}
