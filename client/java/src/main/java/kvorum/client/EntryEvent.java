package kvorum.client;

import com.google.protobuf.ByteString;

/** A change of a watched entry. For a delete, the value is empty and the version is 0. */
public record EntryEvent(Type type, String key, ByteString value, long version) {
  /** The kind of change. */
  public enum Type { PUT, DELETE }

  /** Returns the value, decoded as UTF-8. */
  public String text() {
    return value.toStringUtf8();
  }
}
