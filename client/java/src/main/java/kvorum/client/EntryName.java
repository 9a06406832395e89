package kvorum.client;

import java.util.Comparator;

/** Names an entry. The default namespace is the empty one. */
public record EntryName(String namespace, String key) {
  static final Comparator<EntryName> ORDER =
      Comparator.comparing(EntryName::namespace).thenComparing(EntryName::key);

  /** Returns the name of an entry in the default namespace. */
  public static EntryName of(String key) {
    return new EntryName("", key);
  }
}
