package kvorum.client;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;

/** Collects the client's warnings and errors instead of printing them, until it is closed. */
final class CapturedLog implements AutoCloseable {
  private final Logger logger = Logger.getLogger("kvorum.client");
  private final List<LogRecord> records = new CopyOnWriteArrayList<>();

  CapturedLog() {
    logger.setFilter(record -> {
      if (record.getLevel().intValue() >= Level.WARNING.intValue()) {
        records.add(record);
      }
      return false;
    });
  }

  boolean contains(String text) {
    return records.stream().anyMatch(record -> record.getMessage().contains(text));
  }

  boolean hasStackTraceOf(Throwable thrown) {
    return records.stream().anyMatch(record -> record.getThrown() == thrown);
  }

  @Override
  public void close() {
    logger.setFilter(null);
  }
}
