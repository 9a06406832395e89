package kvorum.client;

import kvorum.v1.EntryOuterClass.ListSelection;

/** Shapes the result of {@link Kvorum#scan}. Not thread-safe. */
public final class ScanOptions {
  final ListSelection.Builder selection = ListSelection.newBuilder();
  boolean isKeysOnly;

  /**
   * Returns at most this many items, 1 to 10,000, and at most 1 MiB. Continue with {@link
   * Page#nextAfter}. The next page can have a later position.
   */
  public ScanOptions limit(int count) {
    if (count < 1) {
      throw new IllegalArgumentException("the limit is " + count + ", and must be positive");
    }
    selection.setLimit(count);
    return this;
  }

  /** Begins after this item, in the direction of the scan. */
  public ScanOptions after(String item) {
    selection.setAfter(item);
    return this;
  }

  public ScanOptions reverse() {
    selection.setReverse(true);
    return this;
  }

  /** Folds the keys that contain this text after the prefix into {@link Page#prefixes}. */
  public ScanOptions delimiter(String text) {
    selection.setDelimiter(text);
    return this;
  }

  /** Leaves the values empty. */
  public ScanOptions keysOnly() {
    isKeysOnly = true;
    return this;
  }
}
