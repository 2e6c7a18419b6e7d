import type { ComponentChildren, VNode } from "preact";
import { Scroller } from "./scroller.tsx";

export interface Column<Row> {
  readonly title: string;
  /** `data` is text of any length from the database. */
  readonly kind?: "number" | "data";
  readonly cell: (row: Row) => ComponentChildren;
}

interface Props<Row> {
  readonly label: string;
  readonly columns: readonly Column<Row>[];
  readonly rows: readonly Row[];
  /** Replaces a table without rows. */
  readonly empty?: string | undefined;
}

/** A table that scrolls if it is long. */
export function Table<Row>({ label, columns, rows, empty }: Props<Row>): VNode | null {
  if (rows.length === 0) return empty === undefined ? null : <p class="empty">{empty}</p>;
  return (
    <Scroller label={label}>
      <table>
        <thead>
          <tr>
            {columns.map(({ title, kind }) => (
              <th scope="col" class={kind}>
                {title}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr>
              {columns.map(({ cell, kind }) => (
                <td class={kind}>{cell(row)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </Scroller>
  );
}
