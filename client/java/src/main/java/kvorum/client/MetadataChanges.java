package kvorum.client;

import java.util.Set;

/**
 * Names the resources that a commit changed. Removed resources are no longer in the snapshot.
 *
 * @param snapshot the metadata after the change
 * @param everything true if a stream snapshot replaced all metadata; the sets are then empty
 * @param topics includes topics whose partitions changed
 * @param settings true if configs, quotas, ACLs, credentials, features or producer ids changed
 */
public record MetadataChanges(MetadataSnapshot snapshot, boolean everything, Set<Integer> brokers,
    Set<String> topics, Set<EntryName> entries, boolean settings) {
  /** Returns true if the commit only advanced the position. */
  public boolean isEmpty() {
    return !everything && !settings && brokers.isEmpty() && topics.isEmpty() && entries.isEmpty();
  }
}
