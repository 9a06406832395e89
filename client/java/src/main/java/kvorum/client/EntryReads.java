package kvorum.client;

import io.grpc.Status.Code;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import kvorum.v1.Common.Position;
import kvorum.v1.EntryOuterClass.GetEntriesRequest;
import kvorum.v1.EntryOuterClass.ListEntriesRequest;
import kvorum.v1.EntryOuterClass.ListEntriesResponse;
import kvorum.v1.EntryOuterClass.ListSelection;
import kvorum.v1.Error.ErrorReason;

/** Runs the reads of one namespace that can take several calls. Thread-safe. */
final class EntryReads {
  static final int MAX_KEYS_PER_GET = 1000;
  private static final int MAX_LIST_RESTARTS = 3;

  private final ControllerClient client;
  private final String namespace;

  EntryReads(ControllerClient client, String namespace) {
    this.client = client;
    this.namespace = namespace;
  }

  Lookup getMany(List<String> keys) {
    if (keys.isEmpty()) {
      throw new IllegalArgumentException("no keys are given; name at least one");
    }
    Map<String, StoredEntry> entries = new LinkedHashMap<>();
    Map<String, KvorumException> errors = new LinkedHashMap<>();
    List<Position> positions = new ArrayList<>();
    for (int next = 0; next < keys.size(); ) {
      var request = GetEntriesRequest.newBuilder();
      keys.subList(next, Math.min(keys.size(), next + MAX_KEYS_PER_GET))
          .forEach(key -> request.addNamesBuilder().setNamespace(namespace).setKey(key));
      var response = client.getEntries(request.build());
      if (response.getResultsCount() == 0 || response.getResultsCount() > request.getNamesCount()) {
        throw KvorumException.local(Code.INTERNAL, "the controller returned "
            + response.getResultsCount() + " results for " + request.getNamesCount() + " keys");
      }
      positions.add(response.getHeader().getApplied());
      for (var result : response.getResultsList()) {
        String key = keys.get(next++);
        if (result.hasEntry()) {
          entries.put(key, StoredEntry.of(result.getEntry()));
        } else if (!result.getStatus().getReason().equals(ErrorReason.UNKNOWN_KEY.name())) {
          errors.put(key, KvorumException.of(result.getStatus()));
        }
      }
    }
    return new Lookup(Collections.unmodifiableMap(entries), Collections.unmodifiableMap(errors),
        positions.get(0), positions.size() == 1);
  }

  Page scan(Range range, ScanOptions options) {
    List<ListEntriesResponse> pages =
        readPages(requestOf(range, options.selection.clone()).setKeysOnly(options.isKeysOnly));
    boolean hasStates = pages.stream().allMatch(ListEntriesResponse::hasState);
    return new Page(
        pages.stream().flatMap(page -> page.getEntriesList().stream()).map(StoredEntry::of)
            .toList(),
        pages.stream().flatMap(page -> page.getPrefixesList().stream()).toList(),
        pages.get(0).getHeader().getApplied(),
        pages.get(pages.size() - 1).getNextAfter(),
        hasStates ? pages.stream().map(ListEntriesResponse::getState).toList() : List.of());
  }

  long count(Range range, String delimiter) {
    var selection = ListSelection.newBuilder().setDelimiter(delimiter).setCountOnly(true);
    return readPages(requestOf(range, selection)).stream()
        .mapToLong(ListEntriesResponse::getCount).sum();
  }

  private ListEntriesRequest.Builder requestOf(Range range, ListSelection.Builder options) {
    return ListEntriesRequest.newBuilder().setNamespace(namespace).setPrefix(range.prefix())
        .setSelection(options.setStart(range.start()).setEnd(range.end()));
  }

  private List<ListEntriesResponse> readPages(ListEntriesRequest.Builder request) {
    for (int restarts = 0; ; restarts++) {
      try {
        List<ListEntriesResponse> pages = new ArrayList<>();
        request.clearPage();
        while (true) {
          ListEntriesResponse page = client.listEntries(request.build());
          pages.add(page);
          if (page.getPage().getNextPageToken().isEmpty()) {
            return pages;
          }
          request.getPageBuilder().setPageToken(page.getPage().getNextPageToken());
        }
      } catch (KvorumException e) {
        if (e.reason() != ErrorReason.PAGE_TOKEN_EXPIRED || restarts == MAX_LIST_RESTARTS) {
          throw e;
        }
      }
    }
  }
}
