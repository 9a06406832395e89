package kvorum.client;

import com.google.protobuf.ByteString;

/** An entry. Its version grows with every write. */
public record KeyValue(String key, ByteString value, long version) {
  /** Returns the value, decoded as UTF-8. */
  public String text() {
    return value.toStringUtf8();
  }
}
