package kvorum.client;

import java.util.Set;

/**
 * What a commit changed, by name. What was removed is no longer in the snapshot.
 *
 * @param snapshot the metadata after the change
 * @param everything a snapshot of the stream replaced it all; the sets are empty
 * @param topics also those whose partitions changed
 * @param settings configs, quotas, access control, credentials, features or producer ids
 */
public record MetadataChanges(MetadataSnapshot snapshot, boolean everything, Set<Integer> brokers,
    Set<String> topics, Set<EntryName> entries, boolean settings) {
  /** True of commits that only move the position. */
  public boolean isEmpty() {
    return !everything && !settings && brokers.isEmpty() && topics.isEmpty() && entries.isEmpty();
  }
}
