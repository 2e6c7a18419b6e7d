// A late or replaced sample in a bucket that has begun to expire. Computing such a bucket again would drop the expired
// samples from it, so the change is applied to the known result instead. Sums and counts stay exact. The other
// aggregates do only in some cases, and exactness.ts refuses the rest.
import { isSpread } from "./form";
import { Aggregator, SCALE, Summary } from "./summary";

const CURRENT: usize = memory.data(offsetof<Correction>(), 8);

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

  /** @param isLast true if no number follows `time` in the bucket */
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
  applyToValue(aggregator: Aggregator, known: f64, isLast: bool): f64 {
    if (aggregator == Aggregator.Last && isLast && !isNaN(this.value)) return this.value;
    if (aggregator == Aggregator.Sum) return known + (numberOf(this.value) - numberOf(this.old));
    if (aggregator == Aggregator.Count) return known + this.addedNumbers();
    if (aggregator == Aggregator.CountNaN) return known + this.addedNaNs();
    if (aggregator == Aggregator.CountAll) return known + f64(this.isInserted);
    if (aggregator == Aggregator.Min && this.value < known) return this.value;
    return aggregator == Aggregator.Max && this.value > known ? this.value : known;
  }

  /** @param followsNumber true if a number precedes the sample in its bucket */
  isExactInSummary(aggregator: Aggregator, summary: Summary, followsNumber: bool): bool {
    if (aggregator == Aggregator.Avg || isSpread(aggregator)) return true;
    if (aggregator == Aggregator.Range) return this.keepsMin(summary.min) && this.keepsMax(summary.max);
    if (aggregator == Aggregator.First && summary.count == 0) return true;
    return this.isExactInValue(aggregator, summary.valueOf(aggregator, 0, null), followsNumber);
  }

  isExactInValue(aggregator: Aggregator, known: f64, followsNumber: bool): bool {
    if (this.value == this.old || isNaN(this.value)) return true;
    switch (aggregator) {
      case Aggregator.Sum:
      case Aggregator.Count:
      case Aggregator.CountNaN:
      case Aggregator.CountAll:
      case Aggregator.Last:
        return true;
      case Aggregator.Min:
        return this.keepsMin(known);
      case Aggregator.Max:
        return this.keepsMax(known);
      case Aggregator.First:
        return followsNumber;
      case Aggregator.Range:
      case Aggregator.Avg:
      case Aggregator.StdP:
      case Aggregator.StdS:
      case Aggregator.VarP:
      case Aggregator.VarS:
      case Aggregator.Twa:
        return false;
      default:
        return unreachable();
    }
  }

  /** Returns false if the change raises the minimum, whose successor may have expired. */
  private keepsMin(known: f64): bool {
    return this.old != known || this.value <= known;
  }

  private keepsMax(known: f64): bool {
    return this.old != known || this.value >= known;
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
