package kvorum.client;

import com.google.protobuf.ByteString;
import java.time.Duration;
import java.util.Optional;
import kvorum.v1.EntryOuterClass.Entry;
import kvorum.v1.Record.EntryRecord;

/**
 * An entry and its history since it was created. An entry that was last written before
 * release 0.5 counts as created by that write, and its times are 0.
 *
 * @param createdVersion the version of the first write
 * @param writeCount 1 after the first write
 * @param createdMs the time of the first write, in Unix milliseconds by the leader's clock
 * @param expires true if the entry has a time to live
 * @param expiresIn the remaining time to live; events do not have it
 * @param lockToken the fencing token if the entry is a lock, and otherwise 0
 */
public record StoredEntry(String key, ByteString value, long version, long createdVersion,
    long writeCount, long createdMs, long modifiedMs, boolean expires, Optional<Duration> expiresIn,
    long lockToken) {

  /** Returns the value, decoded as UTF-8. */
  public String text() {
    return value.toStringUtf8();
  }

  KeyValue keyValue() {
    return new KeyValue(key, value, version);
  }

  static StoredEntry of(Entry entry) {
    var stats = entry.getStats();
    Optional<Duration> expiresIn = entry.hasExpiresIn()
        ? Optional.of(Duration.ofSeconds(entry.getExpiresIn().getSeconds()))
        : Optional.empty();
    return new StoredEntry(entry.getKey(), entry.getValue(), entry.getVersion(),
        stats.getCreatedVersion(), stats.getWriteCount(), stats.getCreatedMs(),
        stats.getModifiedMs(), entry.hasExpiresIn(), expiresIn, entry.getLockNumber());
  }

  static StoredEntry of(EntryRecord entry) {
    long created = entry.getCreatedVersion() == 0 ? entry.getVersion() : entry.getCreatedVersion();
    return new StoredEntry(entry.getKey(), entry.getValue(), entry.getVersion(), created,
        entry.getRewriteCount() + 1, entry.getCreatedMs(), entry.getModifiedMs(),
        entry.getExpiresAt() != 0, Optional.empty(), entry.getLockNumber());
  }

  static StoredEntry deleted(String key, long version) {
    return new StoredEntry(key, ByteString.EMPTY, version, 0, 0, 0, 0, false, Optional.empty(), 0);
  }
}
