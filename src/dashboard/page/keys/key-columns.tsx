import type { VNode } from "preact";
import type { KeyRef } from "../../keys/model.ts";
import type { Column } from "../components/table.tsx";

export interface KeyListProps {
  readonly onSelect: (item: KeyRef) => void;
}

/** The first columns of every list of keys. */
export function keyColumns(onSelect: KeyListProps["onSelect"]): Column<KeyRef>[] {
  return [
    {
      title: "Key",
      kind: "data",
      cell: (item) =>
        item.isTruncated ? (
          <>
            <KeyName name={item.key} />
            <i class="muted">(truncated)</i>
          </>
        ) : (
          <button type="button" class="link" tabIndex={-1} onClick={() => onSelect(item)}>
            <KeyName name={item.key} />
          </button>
        ),
    },
    { title: "Node", cell: ({ node }) => node },
  ];
}

function KeyName({ name }: { readonly name: string }): VNode {
  return (
    <span class="clamped" title={name}>
      {name || <i>(empty name)</i>}
    </span>
  );
}
