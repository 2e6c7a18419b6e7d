import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { BigKeyList } from "./big-keys.tsx";
import { Browser } from "./browser.tsx";
import { HotKeyList } from "./hot-keys.tsx";
import type { KeyListProps } from "./key-columns.tsx";
import { Lookup, type Selection } from "./lookup.tsx";
import { SlowLog } from "./slow-log.tsx";

export function Keys(): VNode {
  const [selection, setSelection] = useState<Selection | undefined>(undefined);
  const lookup = useRef<HTMLDivElement>(null);
  const onSelect: KeyListProps["onSelect"] = ({ key, node }) => {
    setSelection({ key, node });
    lookup.current!.scrollIntoView({ block: "nearest" });
  };
  return (
    <>
      <div class="halves">
        <div class="stretch" ref={lookup}>
          <Lookup selection={selection} onChange={setSelection} />
        </div>
        <Browser onSelect={onSelect} />
        <HotKeyList onSelect={onSelect} />
        <BigKeyList onSelect={onSelect} />
      </div>
      <SlowLog />
    </>
  );
}
