// The matches of the path that was evaluated last: either values or locations.
import { Scratch } from "../../../heap/scratch";
import { Cell } from "../tree/cell";
import { Location, LocationId } from "../tree/location";

export abstract class Matches {
  /** A u32 for each match. During an evaluation, the values of a filter's operands follow the matches. */
  static readonly list: Scratch = Scratch.at(memory.data(4096, 8), 4096);
  /** True if the list contains LocationIds, and false if it contains cells. */
  static hasLocations: bool = false;

  @inline static count(): u32 {
    return Matches.list.length >> 2;
  }

  @inline static entry(index: u32): u32 {
    return load<u32>(Matches.list.start + (index << 2));
  }

  @inline static value(index: u32): Cell {
    return Matches.hasLocations ? Location.at(Matches.entry(index)).value : Matches.entry(index);
  }

  @inline static location(index: u32): LocationId {
    assert(Matches.hasLocations);
    return Matches.entry(index);
  }

  /** Returns false if out of memory. */
  @inline static add(entry: u32): bool {
    return Matches.list.push(entry);
  }

  @inline static truncate(count: u32): void {
    Matches.list.length = count << 2;
  }
}
