package kvorum.client;

import kvorum.v1.EntryOuterClass.EntryStats;
import kvorum.v1.Metadata.OperationResult;

/**
 * The result of one write of a transaction. A put has the numbers of its {@link StoredEntry}, and a
 * delete has {@code deletedCount}. The others are 0.
 */
public record WriteResult(long version, long createdVersion, long writeCount, long createdMs,
    long modifiedMs, long deletedCount) {

  static WriteResult of(OperationResult result) {
    return switch (result.getResultCase()) {
      case PUT_ENTRY -> ofPut(result.getPutEntry().getVersion(), result.getPutEntry().getStats());
      case PUT_EXPIRING_ENTRY -> ofPut(
          result.getPutExpiringEntry().getVersion(), result.getPutExpiringEntry().getStats());
      case UPDATE_ENTRY -> ofPut(
          result.getUpdateEntry().getVersion(), result.getUpdateEntry().getStats());
      case DELETE_ENTRY -> new WriteResult(0, 0, 0, 0, 0, 1);
      default -> new WriteResult(0, 0, 0, 0, 0, result.getDeleteEntries().getDeletedCount());
    };
  }

  static WriteResult ofPut(long version, EntryStats stats) {
    return new WriteResult(version, stats.getCreatedVersion(), stats.getWriteCount(),
        stats.getCreatedMs(), stats.getModifiedMs(), 0);
  }
}
