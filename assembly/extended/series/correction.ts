// A late or replaced sample in a bucket that has begun to expire. Computing such a bucket again would drop the expired
// samples from it, so the change is applied to the known result instead. Sums and counts stay exact. An extreme can only
// widen.
import { Aggregator, SCALE, Summary } from "./summary";

const CURRENT: usize = memory.data(offsetof<Correction>(), 8);

let inexactCount: u32 = 0;

/** Engine export. The result changes with each correction that may have left a bucket's value inexact. */
export function seriesInexactCount(): u32 {
  return inexactCount;
}

export function countInexact(): void {
  inexactCount++;
}

@unmanaged
export class Correction {
  /** NaN if the time had no sample. */
  old: f64;
  value: f64;
  isInserted: bool;

  /** The result is valid until the next call. */
  static of(isInserted: bool, old: f64, value: f64): Correction {
    const correction = changetype<Correction>(CURRENT);
    correction.isInserted = isInserted;
    correction.old = isInserted ? NaN : old;
    correction.value = value;
    return correction;
  }

  /** @param isLast true if no sample follows `time` */
  applyToSummary(summary: Summary, time: u64, isLast: bool): void {
    const value = this.value;
    summary.nans += this.addedNaNs();
    if (isNaN(value)) return;
    if (summary.count == 0) summary.first = value;
    if (summary.count == 0 || isLast) {
      summary.last = value;
      summary.lastTime = time;
    }
    const old = numberOf(this.old);
    summary.count += this.addedNumbers();
    summary.min = min(summary.min, value);
    summary.max = max(summary.max, value);
    summary.sum += value - old;
    summary.scaledSum += (value - old) * SCALE;
    summary.differences += value - old;
    summary.squares += (value - old) * (value + old);
  }

  /** Returns the new value of a closed bucket. It stays as it is if the aggregator needs more than that value. */
  applyToValue(aggregator: Aggregator, known: f64): f64 {
    if (aggregator == Aggregator.Sum) return known + (numberOf(this.value) - numberOf(this.old));
    if (aggregator == Aggregator.Count) return known + this.addedNumbers();
    if (aggregator == Aggregator.CountNaN) return known + this.addedNaNs();
    if (aggregator == Aggregator.CountAll) return known + f64(this.isInserted);
    if (aggregator == Aggregator.Min && this.value < known) return this.value;
    return aggregator == Aggregator.Max && this.value > known ? this.value : known;
  }

  /** @param knowsLast true if the corrected summary has the bucket's last number */
  isExact(aggregator: Aggregator, isOpen: bool, knowsLast: bool): bool {
    if (this.value == this.old) return true;
    switch (aggregator) {
      case Aggregator.Sum:
      case Aggregator.Count:
      case Aggregator.CountNaN:
      case Aggregator.CountAll:
        return true;
      case Aggregator.Min:
        return isNaN(this.old) || this.value < this.old;
      case Aggregator.Max:
        return isNaN(this.old) || this.value > this.old;
      case Aggregator.Range:
        return isOpen && isNaN(this.old);
      case Aggregator.Last:
        return knowsLast;
      case Aggregator.Avg:
      case Aggregator.StdP:
      case Aggregator.StdS:
      case Aggregator.VarP:
      case Aggregator.VarS:
        return isOpen;
      case Aggregator.First:
      case Aggregator.Twa:
        return false;
      default:
        return unreachable();
    }
  }

  private addedNumbers(): f64 {
    return f64(!isNaN(this.value)) - f64(!isNaN(this.old));
  }

  private addedNaNs(): f64 {
    return f64(this.isInserted) - this.addedNumbers();
  }
}

function numberOf(value: f64): f64 {
  return isNaN(value) ? 0 : value;
}
