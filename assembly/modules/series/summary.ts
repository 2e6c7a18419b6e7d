// The aggregators. One summary of a bucket's samples gives the value of each of them, for queries and for rules.
import { Sample } from "./chunk";

/** The numbers are those of the RDB form. */
export const enum Aggregator {
  Min = 1,
  Max,
  Sum,
  Avg,
  Count,
  First,
  Last,
  Range,
  StdP,
  StdS,
  VarP,
  VarS,
  Twa,
  CountNaN,
  CountAll,
}

/** 2^-64: a sum of doubles with this factor cannot overflow. */
export const SCALE: f64 = 5.421010862427522e-20;

/** A division of the time axis. A bucket that would start before 0 starts at 0. */
@unmanaged
export class Buckets {
  size: u64;
  /** A time at which a bucket starts. */
  alignment: u64;

  /** Returns the first time after the bucket that contains `time`. It is below 2^64. */
  endOf(time: u64): u64 {
    const offset = (time + this.size - (this.alignment % this.size)) % this.size;
    return time + (this.size - offset);
  }

  startOf(time: u64): u64 {
    return max(this.endOf(time), this.size) - this.size;
  }
}

/** NaN counts only in `nans`. The other fields are about the numbers. */
@unmanaged
export class Summary {
  count: f64;
  nans: f64;
  min: f64;
  max: f64;
  sum: f64;
  scaledSum: f64;
  first: f64;
  /** The sums of the differences to `center`, and of their squares. A center near the values avoids cancellation. */
  center: f64;
  differences: f64;
  squares: f64;
  /** The area below the line through the samples, from `lineFrom` to `lastTime`. */
  area: f64;
  lineFrom: u64;
  /** The last number, which may be in an earlier bucket. NaN if there is none. */
  lastTime: u64;
  last: f64;

  /** Starts a bucket, or its part from the time `from`. The last number stays. */
  open(from: u64, center: f64 = 0): void {
    memory.fill(changetype<usize>(this), 0, offsetof<Summary>("lineFrom"));
    this.min = Infinity;
    this.max = -Infinity;
    this.center = center;
    this.lineFrom = from;
  }

  /** Sets the number that precedes the first bucket. */
  setPrevious(sample: Sample | null): void {
    this.lastTime = sample == null ? 0 : sample.time;
    this.last = sample == null ? NaN : sample.value;
  }

  /** @param isWeighted false if `Aggregator.Twa` is not needed */
  @inline add(time: u64, value: f64, isWeighted: bool): void {
    if (isNaN(value)) {
      this.nans++;
    } else {
      if (isWeighted) this.extendLine(time, value);
      if (this.count++ == 0) this.first = value;
      this.min = select(value, this.min, value < this.min);
      this.max = select(value, this.max, value > this.max);
      this.sum += value;
      this.scaledSum += value * SCALE;
      const difference = value - this.center;
      this.differences += difference;
      this.squares += difference * difference;
      this.lastTime = time;
      this.last = value;
    }
  }

  /** Returns true if the aggregator has used a sample of the bucket. */
  isUsedBy(aggregator: Aggregator): bool {
    if (aggregator == Aggregator.CountNaN) return this.nans > 0;
    return this.count > 0 || (aggregator == Aggregator.CountAll && this.nans > 0);
  }

  /**
   * @param to the time at which the bucket, or its part, ends
   * @param next the first number after the bucket's samples. Only `Aggregator.Twa` needs `to` and `next`.
   */
  valueOf(aggregator: Aggregator, to: u64, next: Sample | null): f64 {
    const count = this.count;
    switch (aggregator) {
      case Aggregator.Min:
        return count == 0 ? NaN : this.min;
      case Aggregator.Max:
        return count == 0 ? NaN : this.max;
      case Aggregator.Sum:
        return this.sum;
      case Aggregator.Avg:
        return isFinite(this.sum) ? this.sum / count : this.scaledSum / count / SCALE;
      case Aggregator.Count:
        return count;
      case Aggregator.First:
        return count == 0 ? NaN : this.first;
      case Aggregator.Last:
        return this.last;
      case Aggregator.Range:
        return count == 0 ? NaN : this.max - this.min;
      case Aggregator.StdP:
        return sqrt(this.variance(count));
      case Aggregator.StdS:
        return sqrt(this.variance(count - 1));
      case Aggregator.VarP:
        return this.variance(count);
      case Aggregator.VarS:
        return this.variance(count - 1);
      case Aggregator.Twa:
        return this.meanOfLine(to, next);
      case Aggregator.CountNaN:
        return this.nans;
      case Aggregator.CountAll:
        return count + this.nans;
      default:
        return unreachable();
    }
  }

  private variance(divisor: f64): f64 {
    if (this.count < 2) return this.count == 0 ? NaN : 0;
    return max(0, this.squares - this.differences * (this.differences / this.count)) / divisor;
  }

  private extendLine(time: u64, value: f64): void {
    if (this.count > 0) this.area += trapezoid(this.last, value, time - this.lastTime);
    else if (isNaN(this.last)) this.lineFrom = time;
    else this.area = trapezoid(this.lineAt(this.lineFrom, time, value), value, time - this.lineFrom);
  }

  private meanOfLine(to: u64, next: Sample | null): f64 {
    if (next == null) return this.count == 0 ? NaN : this.meanOf(this.area, this.lastTime);
    const end = this.lineAt(to, next.time, next.value);
    if (this.count == 0) return this.lineAt(this.lineFrom, next.time, next.value) / 2 + end / 2;
    return this.meanOf(this.area + trapezoid(this.last, end, to - this.lastTime), to);
  }

  private meanOf(area: f64, to: u64): f64 {
    return to == this.lineFrom ? this.last : area / <f64>(to - this.lineFrom);
  }

  /** Returns the value at `time` of the line from the last number to a later one. */
  private lineAt(time: u64, nextTime: u64, next: f64): f64 {
    return this.last + (<f64>(time - this.lastTime) * (next - this.last)) / <f64>(nextTime - this.lastTime);
  }
}

function trapezoid(left: f64, right: f64, width: u64): f64 {
  return (left / 2 + right / 2) * <f64>width;
}
