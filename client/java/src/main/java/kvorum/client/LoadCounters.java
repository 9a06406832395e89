package kvorum.client;

import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.DoubleAdder;
import kvorum.v1.Broker.ClaimPartitionsRequest;
import kvorum.v1.Broker.LoadReport;

/** The total load of each claim of a node. Owned by LeaseKeeper. Thread-safe. */
final class LoadCounters {
  private final Map<Long, DoubleAdder> totals = new ConcurrentHashMap<>(); // by token

  void add(Grant grant, double amount) {
    if (amount < 0 || !Double.isFinite(amount)) {
      throw new IllegalArgumentException(
          "the load's amount is " + amount + "; use a finite number that is not negative");
    }
    if (amount > 0) {
      DoubleAdder total = totals.get(grant.token()); // unlike computeIfAbsent, it never locks
      if (total == null) {
        total = totals.computeIfAbsent(grant.token(), token -> new DoubleAdder());
      }
      total.add(amount);
    }
  }

  /** Returns the totals of the claims that {@code request} holds, and forgets the ended ones. */
  LoadReport report(ClaimPartitionsRequest request) {
    Set<Long> held = Set.copyOf(request.getHeldTokensList());
    var report =
        LoadReport.newBuilder().setClockMs(TimeUnit.NANOSECONDS.toMillis(System.nanoTime()));
    totals.forEach((token, total) -> {
      if (held.contains(token)) {
        report.addTokens(token).addTotals(Math.min(total.sum(), Double.MAX_VALUE));
      } else if (token <= request.getHighestToken()) { // a higher one is newer than the request
        totals.remove(token);
      }
    });
    return report.build();
  }
}
