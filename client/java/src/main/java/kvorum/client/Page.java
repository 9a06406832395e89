package kvorum.client;

import java.util.List;
import kvorum.v1.Common.Position;
import kvorum.v1.EntryOuterClass.RangeState;

/**
 * The result of a scan, at one position.
 *
 * @param prefixes the keys that a delimiter has folded, each up to and including the delimiter
 * @param nextAfter the argument of {@link ScanOptions#after} for the next page; empty at the end
 * @param states used by {@link Transaction#requireUnchanged}; empty if the scan had a delimiter or
 *     the caller may not see the whole prefix
 */
public record Page(List<StoredEntry> entries, List<String> prefixes, Position position,
    String nextAfter, List<RangeState> states) {}
