package kvorum.client;

import java.util.Optional;
import kvorum.v1.Common.Position;
import kvorum.v1.Stream.Bookmark;
import kvorum.v1.Stream.Commit;
import kvorum.v1.Stream.Hello;
import kvorum.v1.Stream.MetadataUpdate;
import kvorum.v1.Stream.Reset;
import kvorum.v1.Stream.SubscribeRequest;

/**
 * Checks the stream's guarantees and passes its updates to a listener in order, as complete commits
 * without gaps or duplicates. Owned by MetadataWatcher and used by its thread only.
 */
final class StreamAssembler {
  private static final int MAX_RECORDS_PER_COMMIT = 100_000;

  /** Thrown if the stream violates a guarantee. A new stream may resume from {@link #position}. */
  static final class BrokenPromise extends Exception {
    private static final long serialVersionUID = 1;

    BrokenPromise(String message) {
      super(message);
    }
  }

  private enum State { AWAIT_HELLO, AWAIT_SNAPSHOT, SNAPSHOT, LIVE }

  private final MetadataListener listener;
  private State state = State.AWAIT_HELLO;
  private Hello hello = Hello.getDefaultInstance();
  private Position position; // null if a snapshot is needed
  private long filterId;
  private boolean acceptsAnyFilter; // until a stream has named its filter
  private boolean mayGoBack;
  private Commit.Builder pending; // null unless a commit is partly received
  private int nextPart;

  StreamAssembler(MetadataListener listener, SubscribeRequest request) {
    this.listener = listener;
    position = request.hasResumeFrom() ? request.getResumeFrom() : null;
    filterId = request.getResumeFilterId();
    acceptsAnyFilter = request.getResumeAnyFilter();
  }

  Optional<Position> position() {
    return Optional.ofNullable(position);
  }

  long filterId() {
    return filterId;
  }

  boolean acceptsAnyFilter() {
    return acceptsAnyFilter && position != null;
  }

  Hello hello() {
    return hello;
  }

  boolean isLive() {
    return state == State.LIVE;
  }

  void forgetPosition() {
    position = null;
    filterId = 0;
  }

  void onStreamEnd() {
    state = State.AWAIT_HELLO;
    mayGoBack = false;
    pending = null;
  }

  /** Handles any update except GoAway. */
  void onUpdate(MetadataUpdate update) throws BrokenPromise {
    expect(update.hasHello() == (state == State.AWAIT_HELLO), "Hello must come first, and once");
    switch (update.getUpdateCase()) {
      case HELLO -> onHello(update.getHello());
      case RESET -> onReset(update.getReset());
      case SNAPSHOT_CHUNK -> {
        enterSnapshot();
        listener.onSnapshotRecords(update.getSnapshotChunk().getRecordsList());
      }
      case SNAPSHOT_END -> onSnapshotEnd(update.getSnapshotEnd().getPosition());
      case COMMIT -> onPart(update.getCommit());
      case BOOKMARK -> onBookmark(update.getBookmark());
      default -> throw new BrokenPromise("update of a kind that this client does not know");
    }
  }

  private void onHello(Hello sent) throws BrokenPromise {
    hello = sent;
    if (hello.getSnapshotFollows()) {
      state = State.AWAIT_SNAPSHOT;
      return;
    }
    expect(position != null, "no snapshot for a subscriber that has nothing");
    expectAtPosition("stream", hello.getStart().getGeneration(), hello.getStart().getOffset());
    if (acceptsAnyFilter) {
      filterId = hello.getFilterId();
      acceptsAnyFilter = false;
    }
    state = State.LIVE;
  }

  private void onReset(Reset reset) {
    mayGoBack = reset.getReason() == Reset.Reason.REASON_DIVERGED
        || reset.getReason() == Reset.Reason.REASON_GENERATION;
    state = State.AWAIT_SNAPSHOT;
    pending = null;
    listener.onReset(reset);
  }

  private void enterSnapshot() throws BrokenPromise {
    expect(!isLive(), "snapshot without Reset");
    if (state == State.AWAIT_SNAPSHOT) {
      listener.onSnapshotBegin();
      state = State.SNAPSHOT;
    }
  }

  private void onSnapshotEnd(Position end) throws BrokenPromise {
    boolean goesBack =
        position != null && Positions.covers(position, end) && !Positions.covers(end, position);
    expect(mayGoBack || !goesBack, "snapshot older than what was applied");
    enterSnapshot();
    listener.onSnapshotEnd(end);
    position = end;
    filterId = hello.getFilterId();
    acceptsAnyFilter = false;
    state = State.LIVE;
  }

  private void onPart(Commit part) throws BrokenPromise {
    expect(isLive(), "commit inside a snapshot");
    if (pending == null) {
      Position to = part.getTo();
      expectAtPosition("commit", to.getGeneration(), part.getFrom());
      expect(to.getOffset() >= part.getFrom() && to.getEpoch() >= position.getEpoch(),
          "commit that goes backwards");
      pending = Commit.newBuilder().setFrom(part.getFrom()).setTo(to);
      pending.setPartCount(part.getPartCount());
      nextPart = 0;
    }
    expect(part.getPart() == nextPart && part.getFrom() == pending.getFrom()
        && part.getTo().equals(pending.getTo()), "parts of a commit out of order");
    pending.addAllRecords(part.getRecordsList())
        .addAllOffsets(part.getOffsetsList())
        .addAllLeftScope(part.getLeftScopeList());
    expect(pending.getRecordsCount() <= MAX_RECORDS_PER_COMMIT, "commit with too many records");
    expect(pending.getOffsetsCount() == 0 || pending.getOffsetsCount() == pending.getRecordsCount(),
        "commit whose offsets are not those of its records");
    if (++nextPart >= pending.getPartCount()) {
      Commit whole = pending.clearPartCount().build();
      pending = null;
      listener.onCommit(whole);
      position = whole.getTo();
    }
  }

  private void onBookmark(Bookmark bookmark) throws BrokenPromise {
    if (isLive()) { // otherwise it is a keepalive during a long snapshot
      expect(pending == null, "bookmark between the parts of a commit");
      Position at = bookmark.getPosition();
      expectAtPosition("bookmark", at.getGeneration(), at.getOffset());
      listener.onBookmark(bookmark);
    }
  }

  private void expectAtPosition(String what, long generation, long offset) throws BrokenPromise {
    expect(generation == position.getGeneration(), "update of another generation");
    long applied = position.getOffset();
    if (offset > applied) {
      forgetPosition(); // resuming might meet the same gap
    }
    if (offset != applied) {
      throw new BrokenPromise(what + " at offset " + offset + " instead of " + applied);
    }
  }

  private static void expect(boolean holds, String otherwise) throws BrokenPromise {
    if (!holds) {
      throw new BrokenPromise(otherwise);
    }
  }
}
