package kvorum.client;

import com.google.protobuf.Any;
import com.google.protobuf.InvalidProtocolBufferException;
import google.rpc.ErrorDetails.ErrorInfo;
import google.rpc.ErrorDetails.RetryInfo;
import google.rpc.StatusOuterClass;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import java.util.Objects;
import kvorum.v1.Common.ItemStatus;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Pipeline.PipelinedResult;

/** The failure of a call. Programs should use its fields, because the message is for people. */
public final class KvorumException extends RuntimeException {
  /** The effect of a refused or lost request on the metadata. */
  public enum Outcome { NOT_EXECUTED, UNKNOWN, COMMITTED }

  /** Whether and where the caller may retry the request. */
  public enum Retry { NO, SAME_NODE, OTHER_NODE, READ_AGAIN_FIRST }

  private static final long serialVersionUID = 1;
  private static final String CLOSED = "the endpoints are closed";
  private static final long MAX_RETRY_DELAY_SECONDS = 24 * 3600;
  static final Metadata.Key<byte[]> DETAILS =
      Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);

  private final Code code;
  private final ErrorInfo info;
  private final Duration retryDelay;
  private final String description;

  private KvorumException(Code code, ErrorInfo info, Duration retryDelay, String message) {
    super(oneLine((info.getReason().isEmpty() ? code : info.getReason()) + ": " + message));
    this.code = code;
    this.info = info;
    this.retryDelay = retryDelay;
    description = message;
  }

  /**
   * Returns the canonical code. It is never UNAVAILABLE for a write that may have been executed.
   */
  public Code code() {
    return code;
  }

  /** Returns the reason, or UNKNOWN for transport errors and for reasons newer than this client. */
  public ErrorReason reason() {
    return parse(info.getReason(), ErrorReason.UNKNOWN);
  }

  public Outcome outcome() {
    return parse(details().get("outcome"), isRefusal() ? Outcome.NOT_EXECUTED : Outcome.UNKNOWN);
  }

  public Retry retry() {
    return parse(details().get("retry"), Retry.NO);
  }

  /** How long the controller asks to wait before the next attempt. */
  public Duration retryDelay() {
    return retryDelay;
  }

  /** The metadata of google.rpc.ErrorInfo, such as {@code operation_index}. */
  public Map<String, String> details() {
    return info.getMetadataMap();
  }

  /** Returns false if the error came from the transport, a proxy or this client. */
  public boolean isFromController() {
    return !info.getDomain().isEmpty();
  }

  boolean isCausedByClose() {
    return !isFromController() && getMessage().endsWith(CLOSED);
  }

  boolean isDenial() {
    return code == Code.PERMISSION_DENIED || code == Code.UNAUTHENTICATED;
  }

  /** Any other code may come from a broken connection, which leaves the outcome unknown. */
  boolean isRefusal() {
    return isDenial() || code == Code.INVALID_ARGUMENT || code == Code.UNIMPLEMENTED;
  }

  boolean isTimeout() {
    return code == Code.DEADLINE_EXCEEDED;
  }

  /** Returns true if the endpoints are closed, or the caller was interrupted or cancelled. */
  boolean isCancellation() {
    return code == Code.CANCELLED && !isFromController() && outcome() == Outcome.NOT_EXECUTED;
  }

  /** Returns true if this stands for the regular end of a stream. */
  boolean isEndOfStream() {
    return code == Code.OK;
  }

  /** Returns a copy whose stack trace shows the caller, for an error from another thread. */
  KvorumException withCurrentStack() {
    return new KvorumException(code, info, retryDelay, description);
  }

  KvorumException asRetriable() {
    ErrorInfo advice = ownInfo(ErrorReason.UNKNOWN, "not_executed", "other_node");
    return new KvorumException(code, advice, retryDelay, description);
  }

  /** Returns the node id under {@code key} in the details, or -1. */
  int nodeId(String key) {
    String text = details().getOrDefault(key, "");
    return text.matches("[0-9]{1,10}") ? Math.max((int) Long.parseLong(text), -1) : -1;
  }

  /** Converts this error for a write that an earlier attempt may have executed (API promise E2). */
  KvorumException asUnknownOutcome() {
    if (isFromController() && outcome() == Outcome.UNKNOWN) {
      return this;
    }
    ErrorInfo unknown = ownInfo(ErrorReason.OUTCOME_UNKNOWN, "unknown", "read_again_first");
    Code kept = isTimeout() ? code : Code.UNKNOWN;
    return new KvorumException(kept, unknown, Duration.ZERO, getMessage());
  }

  static KvorumException of(Status status, Metadata trailers) {
    ErrorInfo info = ErrorInfo.getDefaultInstance();
    Duration delay = Duration.ZERO;
    byte[] bytes = trailers == null ? null : trailers.get(DETAILS);
    try {
      var details = StatusOuterClass.Status.parseFrom(bytes == null ? new byte[0] : bytes);
      for (Any detail : details.getDetailsList()) {
        if (detail.is(ErrorInfo.class)) {
          ErrorInfo sent = detail.unpack(ErrorInfo.class);
          info = sent.getDomain().equals("kvorum") ? sent : info;
        } else if (detail.is(RetryInfo.class)) {
          var sent = detail.unpack(RetryInfo.class).getRetryDelay();
          long seconds = Math.max(0, Math.min(sent.getSeconds(), MAX_RETRY_DELAY_SECONDS));
          delay = Duration.ofSeconds(seconds, Math.max(0, sent.getNanos()));
        }
      }
    } catch (InvalidProtocolBufferException notOurs) {
      info = ErrorInfo.getDefaultInstance();
    }
    return new KvorumException(status.getCode(), info, delay, describe(status));
  }

  /** Creates the error of a write on a pipeline. */
  static KvorumException of(PipelinedResult.Failure failure) {
    var trailers = new Metadata();
    trailers.put(DETAILS, failure.getDetails().toByteArray());
    Status status = Status.fromCodeValue(failure.getCode());
    return of(status.withDescription(failure.getMessage()), trailers);
  }

  /** Creates the error of one key of a read. */
  static KvorumException of(ItemStatus item) {
    ErrorInfo info = ownInfo(ErrorReason.UNKNOWN, "not_executed", "no").toBuilder()
        .setDomain("kvorum").setReason(item.getReason()).build();
    Code code = Status.fromCodeValue(item.getCode()).getCode();
    return new KvorumException(code, info, Duration.ZERO, item.getMessage());
  }

  /** Creates an error that this client detected before sending anything. */
  static KvorumException local(Code code, ErrorReason reason, String message) {
    String retry = code == Code.UNAVAILABLE ? "other_node" : "no";
    ErrorInfo info = ownInfo(reason, "not_executed", retry);
    return new KvorumException(code, info, Duration.ZERO, message);
  }

  static KvorumException local(Code code, String message) {
    return local(code, ErrorReason.UNKNOWN, message);
  }

  /** Creates the error for a request that was sent, and whose outcome is unknown. */
  static KvorumException unanswered(Code code, String message) {
    return of(code.toStatus().withDescription(message), null);
  }

  static KvorumException closed() {
    return local(Code.CANCELLED, CLOSED);
  }

  /**
   * Creates the error for a caught InterruptedException, and restores the thread's interrupt flag.
   */
  static KvorumException interrupted() {
    Thread.currentThread().interrupt();
    return local(Code.CANCELLED, "the thread was interrupted");
  }

  static String describe(Status status) {
    String text = Objects.toString(status.getDescription(), "no description");
    Throwable cause = status.getCause();
    while (cause != null && cause.getCause() != null) {
      cause = cause.getCause();
    }
    // Netty appends its whole pipeline as a second line.
    return cause == null ? text : text.lines().findFirst().orElse("") + ": " + cause;
  }

  /** Sanitizes untrusted text, so that line breaks and terminal escapes do not reach a log. */
  static String oneLine(String text) {
    return text.replaceAll("[\\p{Cc}\\p{Cf}\\p{Cs}\\p{Zl}\\p{Zp}]", "?");
  }

  private static ErrorInfo ownInfo(ErrorReason reason, String outcome, String retry) {
    return ErrorInfo.newBuilder()
        .setReason(reason == ErrorReason.UNKNOWN ? "" : reason.name())
        .putMetadata("outcome", outcome)
        .putMetadata("retry", retry)
        .build();
  }

  private static <E extends Enum<E>> E parse(String name, E otherwise) {
    return Arrays.stream(otherwise.getDeclaringClass().getEnumConstants())
        .filter(value -> value.name().equalsIgnoreCase(name))
        .findFirst()
        .orElse(otherwise);
  }
}
