package kvorum.client;

import java.util.Map;
import kvorum.v1.Common.Position;

/**
 * The result of {@link Kvorum#getMany}. A missing key is in neither map.
 *
 * @param errors why a key could not be read, such as a denial
 * @param position of the first response
 * @param isAtomic true if one response had all keys, so that they were read at that position
 */
public record Lookup(Map<String, StoredEntry> entries, Map<String, KvorumException> errors,
    Position position, boolean isAtomic) {}
