// Circular doubly linked lists of a column's rows. A row that is in no list is a ring of one.
import { Column } from "../columns/column";

/** The first fields of a row that can be in a ring. */
@unmanaged
export class Ring {
  previous: u32;
  next: u32;
}

function linksOf(column: Column, row: u32): Ring {
  return changetype<Ring>(column.at(row));
}

function connect(column: Column, first: u32, second: u32): void {
  linksOf(column, first).next = second;
  linksOf(column, second).previous = first;
}

export function startRing(column: Column, row: u32): void {
  connect(column, row, row);
}

/** Inserts `row` before `member`. */
export function joinRing(column: Column, row: u32, member: u32): void {
  connect(column, linksOf(column, member).previous, row);
  connect(column, row, member);
}

export function leaveRing(column: Column, row: u32): void {
  const links = linksOf(column, row);
  connect(column, links.previous, links.next);
}

/** Puts row `to`, which is in no ring, in the place of row `from`. */
export function replaceInRing(column: Column, from: u32, to: u32): void {
  joinRing(column, to, from);
  leaveRing(column, from);
}

/** Joins the rings of two rows. If the rows are in one ring, splits it. */
export function mergeRings(column: Column, a: u32, b: u32): void {
  const afterA = linksOf(column, a).next;
  connect(column, a, linksOf(column, b).next);
  connect(column, b, afterA);
}
