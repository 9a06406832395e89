package kvorum.client;

import static kvorum.client.Fixtures.parse;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import kvorum.v1.Stream.MetadataUpdate;
import kvorum.v1.Stream.SubscribeRequest;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests the assembler and the cache with handwritten updates. */
public class StreamTest {
  private static final String RESUME = "hello { start { generation: 1 offset: 10 } }";
  private static final String COMMIT = "commit { from: %d to { generation: 1 offset: 12 } %s }";
  private static final String ENTRY = "records { entry { key: '%s' version: 5 } } ";

  private final MetadataCache cache = new MetadataCache();
  private final StreamAssembler assembler =
      new StreamAssembler(cache, SubscribeRequest.getDefaultInstance());

  private void stream(String... updates) throws StreamAssembler.BrokenPromise {
    assembler.onStreamEnd();
    for (String update : updates) {
      assembler.onUpdate(parse(MetadataUpdate.class, update));
    }
  }

  private static String part(int number, String key) {
    return COMMIT.formatted(10, "part_count: 2 part: " + number + " " + ENTRY.formatted(key));
  }

  private static String chunk(String key) {
    return "snapshot_chunk { " + ENTRY.formatted(key) + "}";
  }

  private static String end(int offset) {
    return "snapshot_end { position { generation: 1 offset: " + offset + " } }";
  }

  private List<String> keys() {
    return cache.snapshot().entries().keySet().stream().map(EntryName::key).toList();
  }

  private void assertBroken(String... updates) {
    assertThrows(StreamAssembler.BrokenPromise.class, () -> stream(updates));
    assertEquals(List.of("a"), keys());
  }

  @BeforeEach
  public void beginWithOneEntry() throws Exception {
    stream("hello { snapshot_follows: true }", chunk("a"), end(10));
  }

  @Test
  public void commitIsSeenWholeOrNotAtAll() throws Exception {
    MetadataSnapshot before = cache.snapshot();
    stream(RESUME, part(0, "b"));
    assertEquals(List.of("a"), keys());
    stream(RESUME, part(0, "b"), part(1, "c"));
    assertEquals(List.of("a", "b", "c"), keys());
    assertEquals(1, before.entries().size());
  }

  @Test
  public void snapshotReplacesEverythingAtItsEnd() throws Exception {
    stream(RESUME, "reset {}", chunk("half"));
    assertEquals(List.of("a"), keys());
    stream(RESUME, "reset { reason: REASON_DIVERGED }", chunk("b"), end(7));
    assertEquals(List.of("b"), keys());
  }

  @Test
  public void updatesOutOfPlaceChangeNothing() {
    assertBroken(part(0, "b"));
    assertBroken(RESUME, RESUME);
    assertBroken(RESUME, "");
    assertBroken(RESUME, part(1, "b"));
    assertBroken(RESUME, part(0, "b"), part(0, "b"));
    assertBroken(RESUME, chunk("b"));
    assertBroken(RESUME, COMMIT.formatted(9, ENTRY.formatted("b")));
    assertBroken(RESUME, "reset { reason: REASON_COMPACTED }", end(9));
    assertEquals(10, assembler.position().orElseThrow().getOffset());
  }

  @Test
  public void gapAsksForSnapshot() {
    assertBroken(RESUME, COMMIT.formatted(11, ENTRY.formatted("b")));
    assertEquals(Optional.empty(), assembler.position());
  }

  @Test
  public void recordThatDoesNotFitRefusesItsWholeCommit() {
    for (String bad : List.of("", "remove_entry { key: 'x' }", "entry { key: 'a' version: 5 }",
        "partition {}", "remove_topic {}", "unregister_broker {}", "remove_config {}")) {
      String commit = COMMIT.formatted(10, ENTRY.formatted("b") + "records { " + bad + " }");
      var refused = assertThrows(RefusedRecordException.class, () -> stream(RESUME, commit));
      assertEquals(11, refused.offset());
      assertEquals(List.of("a"), keys());
    }
  }

  @Test
  public void tableAgreesWithTreeMap() {
    var random = new Random(1);
    var expected = new TreeMap<Integer, Integer>();
    Table<Integer, Integer> table = new Table<>(Integer::compare, value -> value);
    for (int i = 0; i < 100_000; i++) {
      int key = random.nextInt(i % 2000 + 1);
      if (random.nextBoolean()) {
        expected.put(key, i);
        table = table.with(key, i);
      } else {
        expected.remove(key);
        table = table.without(key);
      }
    }
    assertEquals(List.copyOf(expected.entrySet()), List.copyOf(table.entrySet()));
    assertEquals(expected.values().stream().mapToLong(value -> value).sum(), table.digest());
  }
}
