package kvorum.pulsar;

import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kvorum.client.Committed;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;
import kvorum.client.Page;
import kvorum.client.Range;
import kvorum.client.ScanOptions;
import kvorum.client.StoredEntry;
import kvorum.client.Transaction;
import kvorum.v1.Error.ErrorReason;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Issues the numbers of sequential nodes, which include ledger ids. A number must never be issued
 * twice, because bookies keep their messages when the metadata is imported or restored.
 *
 * <p>Each parent has a counter entry, and a number is the namespace's start plus the counter's
 * earlier writes. When the start moves, all counters are deleted. So a jump also covers the
 * counters that existed only in a lost history. Thread-safe.
 */
final class Sequences {
  private static final Logger LOG = LoggerFactory.getLogger(Sequences.class);

  /** These two are outside the tree, so that they are not listed or deleted with it. */
  private static final String COUNTER_PREFIX = "sequence:";
  private static final String START_KEY = "sequence-start";
  /** The import of a ZooKeeper dump, or an operator, writes the least start here. */
  private static final String FLOOR_KEY = "/ledgers/idgen/NEXT";
  /** The metadata of ledgers is below /ledgers/00 and the like. */
  private static final Range LEDGERS = new Range("/ledgers/", "/ledgers/0", "/ledgers/:");
  /** BookKeeper takes 2^31 ids from one sequence, and then continues below the next HOB node. */
  private static final Pattern LATER_IDS = Pattern.compile("/ledgers/idgen-long/HOB-(\\d{1,10})/");
  private static final int ID_BITS_PER_SEQUENCE = 31;
  /** A jump allows for 100 numbers a second. A higher rate would use up the short ids sooner. */
  private static final long MILLIS_PER_NUMBER = 10;

  /** The content of START_KEY, and its version. */
  private record Start(long number, long generation, long version) {}

  private volatile Start start;

  /** Fails if the namespace has ledgers but no counter of their ids. */
  Sequences(Kvorum entries) throws MetadataStoreException {
    refresh(entries, null);
  }

  /** Returns a number that exceeds all earlier ones below {@code parent}, which ends in a slash. */
  long next(Kvorum entries, String parent) throws MetadataStoreException {
    while (true) {
      Start known = start;
      Optional<Committed> done = commitIfUnchanged(entries.transaction()
          .requireVersion(START_KEY, known.version).put(COUNTER_PREFIX + parent, ""));
      if (done.isPresent() && done.get().position().getGeneration() == known.generation) {
        long first = Math.max(known.number - windowOf(parent), 0);
        return first + done.get().results().get(0).writeCount() - 1;
      }
      refresh(entries, known);
    }
  }

  private synchronized void refresh(Kvorum entries, Start outdated) throws MetadataStoreException {
    while (start == outdated) {
      start = establish(entries).orElse(outdated);
    }
  }

  /** Returns the start for the current generation, or empty if another client has interfered. */
  private static Optional<Start> establish(Kvorum entries) throws MetadataStoreException {
    var found = entries.getMany(List.of(START_KEY, FLOOR_KEY));
    if (!found.errors().isEmpty()) {
      throw found.errors().values().iterator().next();
    }
    long generation = found.position().getGeneration();
    StoredEntry stored = found.entries().get(START_KEY);
    StoredEntry floorEntry = found.entries().get(FLOOR_KEY);
    Start old = stored == null ? new Start(0, generation, 0) : parseStart(stored);
    long floor = floorEntry == null ? 0 : parseNumber(floorEntry, floorEntry.text().strip());
    if (old.number == 0 && floorEntry == null && lacksLedgerCounter(entries)) {
      if (versionOfStart(entries) != old.version) {
        return Optional.empty();
      }
      throw new MetadataStoreException("the namespace has ledgers but no counter of their ids, so"
          + " new ledgers would overwrite old ones; import the ZooKeeper dump again with this"
          + " release's kvorumctl, or put a number above every used ledger id into " + FLOOR_KEY);
    }
    boolean moves = old.generation != generation || floor > old.number;
    if (stored != null && !moves) {
      return Optional.of(old);
    }
    Transaction change = entries.transaction().requireVersion(START_KEY, old.version);
    long number = old.number;
    if (moves) {
      Page counters = entries.scan(Range.prefix(COUNTER_PREFIX));
      number = Math.max(floor, firstUnused(counters, old.number));
      if (old.generation != generation) {
        number = jump(old.number, number, stored.modifiedMs());
      }
      change.requireUnchanged(counters).deleteRange(Range.prefix(COUNTER_PREFIX));
    }
    return write(change, number, generation);
  }

  private static Optional<Start> write(Transaction change, long number, long generation) {
    change.put(START_KEY, number + " " + Long.toUnsignedString(generation));
    return commitIfUnchanged(change).map(done -> {
      LOG.info("The counters of sequential nodes are now relative to {}", number);
      return new Start(number, generation, done.results().get(done.results().size() - 1).version());
    });
  }

  /**
   * Returns a start above the numbers of the lost history. The jump follows the clock, because a
   * fixed one would give the same numbers to two restores of one backup.
   */
  private static long jump(long oldStart, long firstUnused, long oldStartMs)
      throws MetadataStoreException {
    long ageMs = System.currentTimeMillis() - oldStartMs;
    if (ageMs <= 0) {
      throw new MetadataStoreException("this machine's clock is " + Duration.ofMillis(-ageMs)
          + " behind the time of " + START_KEY + ", so unused ledger ids cannot be chosen after the"
          + " restore; correct the clock");
    }
    long allowance = ageMs / MILLIS_PER_NUMBER;
    return Math.max(oldStart + allowance, firstUnused + allowance / 2);
  }

  private static long firstUnused(Page counters, long start) {
    return counters.entries().stream().mapToLong(counter ->
        Math.max(start, windowOf(counter.key().substring(COUNTER_PREFIX.length())))
            + counter.writeCount()).max().orElse(start);
  }

  /** Returns how many ledger ids precede those of this parent. It is 0 for other sequences. */
  private static long windowOf(String parent) {
    Matcher node = LATER_IDS.matcher(parent);
    return node.matches() ? Long.parseLong(node.group(1)) << ID_BITS_PER_SEQUENCE : 0;
  }

  /** Reads the ledgers first, because a new cluster creates its counter before its first ledger. */
  private static boolean lacksLedgerCounter(Kvorum entries) {
    return hasEntries(entries, LEDGERS)
        && !hasEntries(entries, Range.prefix(COUNTER_PREFIX + LEDGERS.prefix()));
  }

  private static boolean hasEntries(Kvorum entries, Range range) {
    return !entries.scan(range, new ScanOptions().limit(1).keysOnly()).entries().isEmpty();
  }

  private static long versionOfStart(Kvorum entries) {
    return entries.stat(START_KEY).map(StoredEntry::version).orElse(0L);
  }

  private static Optional<Committed> commitIfUnchanged(Transaction transaction) {
    try {
      return Optional.of(transaction.commit());
    } catch (KvorumException e) {
      if (e.reason() != ErrorReason.INVALID_UPDATE_VERSION) {
        throw e;
      }
      return Optional.empty();
    }
  }

  private static Start parseStart(StoredEntry entry) throws MetadataStoreException {
    String[] words = entry.text().split(" ");
    try {
      return new Start(
          parseNumber(entry, words[0]), Long.parseUnsignedLong(words[1]), entry.version());
    } catch (NumberFormatException | IndexOutOfBoundsException e) {
      throw new MetadataStoreException(START_KEY + " must hold a number and a generation", e);
    }
  }

  private static long parseNumber(StoredEntry entry, String text) throws MetadataStoreException {
    if (!text.matches("\\d{1,18}")) {
      throw new MetadataStoreException(entry.key() + " must hold a number of at most 18 digits");
    }
    return Long.parseLong(text);
  }
}
