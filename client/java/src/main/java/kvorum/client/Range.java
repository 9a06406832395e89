package kvorum.client;

import kvorum.v1.EntryOuterClass.KeyRange;

/**
 * The keys that begin with a prefix and lie within bounds, in the order of their UTF-8 bytes. An
 * empty string stands for no restriction. A bound is a whole key, so it includes the prefix.
 *
 * @param start inclusive
 * @param end exclusive
 */
public record Range(String prefix, String start, String end) {
  public static Range all() {
    return prefix("");
  }

  public static Range prefix(String prefix) {
    return new Range(prefix, "", "");
  }

  /** Returns this range without the keys below {@code key}. */
  public Range from(String key) {
    return new Range(prefix, key, end);
  }

  /** Returns this range without {@code key} and the keys above it. */
  public Range before(String key) {
    return new Range(prefix, start, key);
  }

  KeyRange in(String namespace) {
    return KeyRange.newBuilder()
        .setNamespace(namespace).setPrefix(prefix).setStart(start).setEnd(end).build();
  }
}
