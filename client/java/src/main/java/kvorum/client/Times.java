package kvorum.client;

import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Converts between java.time, protobuf and gRPC deadlines, which use the monotonic clock. */
final class Times {
  private Times() {}

  static Deadline after(Duration time) {
    return Deadline.after(TimeUnit.NANOSECONDS.convert(time), TimeUnit.NANOSECONDS);
  }

  static long nanosLeft(Deadline deadline) {
    return Math.max(0, deadline.timeRemaining(TimeUnit.NANOSECONDS));
  }

  static Duration left(Deadline deadline) {
    return Duration.ofNanos(nanosLeft(deadline));
  }

  static Duration min(Duration a, Duration b) {
    return a.compareTo(b) <= 0 ? a : b;
  }

  static Duration max(Duration a, Duration b) {
    return a.compareTo(b) >= 0 ? a : b;
  }

  static Duration positive(String name, Duration time) {
    if (time.isNegative() || time.isZero()) {
      throw new IllegalArgumentException(name + " is " + time + ", and must be positive");
    }
    return time;
  }

  static com.google.protobuf.Duration toProto(Duration time) {
    return com.google.protobuf.Duration.newBuilder()
        .setSeconds(time.getSeconds())
        .setNanos(time.getNano())
        .build();
  }

  static void sleepUntil(Deadline end) {
    await(new Object(), end, () -> false);
  }

  /** Waits on {@code monitor} until {@code condition} holds; false if the deadline came first. */
  static boolean await(Object monitor, Deadline deadline, BooleanSupplier condition) {
    synchronized (monitor) {
      while (!condition.getAsBoolean()) {
        if (deadline.isExpired()) {
          return false;
        }
        try {
          TimeUnit.NANOSECONDS.timedWait(monitor, nanosLeft(deadline));
        } catch (InterruptedException e) {
          throw KvorumException.interrupted();
        }
      }
      return true;
    }
  }
}
