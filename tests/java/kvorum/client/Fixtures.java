package kvorum.client;

import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.EntryOuterClass.PutEntryRequest;

/** Helpers that all tests in this package share. */
final class Fixtures {
  /** The timeout for expected events. It is long because the machine can be heavily loaded. */
  static final Duration PATIENCE = Duration.ofSeconds(40);

  private Fixtures() {}

  /** Parses a message from protobuf's text format, with ' for quotes. */
  static <M extends Message> M parse(Class<M> type, String text, Object... values) {
    try {
      return TextFormat.parse(text.formatted(values), type);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static PutEntryRequest putOf(String key) {
    return PutEntryRequest.newBuilder().setKey(key).build();
  }

  static GetEntryRequest getOf(String key) {
    return GetEntryRequest.newBuilder().setKey(key).build();
  }

  static KvorumException refusal(Runnable call) {
    return assertThrows(KvorumException.class, call::run);
  }

  static Throwable failureOf(Future<?> future) {
    return assertThrows(ExecutionException.class,
        () -> future.get(PATIENCE.toSeconds(), TimeUnit.SECONDS)).getCause();
  }

  static <T> T next(BlockingQueue<T> queue) throws InterruptedException {
    return Objects.requireNonNull(queue.poll(PATIENCE.toSeconds(), TimeUnit.SECONDS), "none came");
  }

  static void assertContains(String part, Object whole) {
    assertTrue(whole.toString().contains(part), whole + " lacks " + part);
  }

  static void eventually(BooleanSupplier condition) {
    Deadline deadline = Times.after(PATIENCE);
    while (!condition.getAsBoolean()) {
      assertFalse(deadline.isExpired(), "it did not come about");
      Times.sleepUntil(Times.after(Duration.ofMillis(10)));
    }
  }
}
