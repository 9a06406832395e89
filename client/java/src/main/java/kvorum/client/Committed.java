package kvorum.client;

import java.util.List;
import kvorum.v1.Common.Position;
import kvorum.v1.Metadata.CommitResponse;

/**
 * The result of a transaction.
 *
 * @param position the end of the commit, so a watch since it reports every later change
 * @param results one for each write, in order
 */
public record Committed(Position position, List<WriteResult> results) {
  static Committed of(CommitResponse response) {
    return new Committed(response.getHeader().getApplied(),
        response.getResultsList().stream().map(WriteResult::of).toList());
  }
}
