import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;
import static org.testng.Assert.assertEquals;
import static org.testng.Assert.assertFalse;
import static org.testng.Assert.assertTrue;
import static org.testng.Assert.expectThrows;

import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.LongStream;
import kvorum.client.Kvorum;
import kvorum.v1.EntryOuterClass.GetEntryRequest;
import kvorum.v1.Session.CloseSessionRequest;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.MetadataStoreException;
import org.apache.pulsar.metadata.api.NotificationType;
import org.apache.pulsar.metadata.api.Stat;
import org.apache.pulsar.metadata.api.extended.CreateOption;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.apache.pulsar.metadata.api.extended.SessionEvent;
import org.apache.pulsar.metadata.coordination.impl.CoordinationServiceImpl;
import org.testng.annotations.AfterMethod;
import org.testng.annotations.BeforeMethod;
import org.testng.annotations.Test;

/** Tests the provider's rules that Pulsar's own tests do not cover. */
public class ProviderTest {
  private static final Duration PATIENCE = Duration.ofSeconds(60);
  private static final byte[] DATA = "data".getBytes(UTF_8);

  private String namespace;
  private Kvorum kvorum;
  private MetadataStoreExtended store;

  private static MetadataStoreExtended open(String url) throws MetadataStoreException {
    return MetadataStoreExtended.create(url, MetadataStoreConfig.builder().build());
  }

  private MetadataStoreExtended open() throws MetadataStoreException {
    return open("kvorum://" + StoreSuite.endpoints + "/" + namespace);
  }

  @BeforeMethod
  public void connect() throws Exception {
    namespace = "provider-" + System.nanoTime();
    kvorum = Kvorum.connect(StoreSuite.endpoints);
    store = open();
  }

  @AfterMethod
  public void disconnect() throws Exception {
    store.close();
    kvorum.close();
  }

  @Test
  public void valueHasNoHeaderAndParentsHaveNoEntries() {
    store.put("/a/b", DATA, Optional.empty()).join();
    var entries = kvorum.inNamespace(namespace).list("/");
    assertEquals(entries.stream().map(entry -> entry.key() + "=" + entry.text()).toList(),
        List.of("/a/b=data"));
  }

  @Test
  public void callsOnOnePathKeepTheirOrder() {
    List<CompletableFuture<Stat>> puts = LongStream.range(-1, 99)
        .mapToObj(version -> store.put("/ordered", DATA, Optional.of(version))).toList();
    assertEquals(store.get("/ordered").join().orElseThrow().getStat().getVersion(), 99);
    puts.forEach(CompletableFuture::join);
  }

  @Test
  public void callsWaitForAllEarlierEqualPuts() {
    int burst = 200;
    for (int i = 0; i < burst; i++) {
      store.put("/burst", DATA, Optional.empty());
    }
    byte[] other = "other".getBytes(UTF_8);
    assertEquals(store.put("/burst", other, Optional.empty()).join().getVersion(), burst);
    for (int i = 0; i < burst; i++) {
      store.put("/burst", DATA, Optional.empty());
    }
    assertEquals(store.get("/burst").join().orElseThrow().getStat().getVersion(), 2 * burst);
  }

  @Test
  public void onlyTheFirstCreateAfterEachDeleteSucceeds() {
    List<CompletableFuture<Boolean>> outcomes = new ArrayList<>();
    for (int i = 0; i < 30; i++) {
      outcomes.add(store.put("/once", DATA, Optional.of(-1L)).handle((stat, e) -> e == null));
      if (i % 10 == 9) {
        store.delete("/once", Optional.empty());
      }
    }
    assertEquals(outcomes.stream().map(CompletableFuture::join).toList(),
        LongStream.range(0, 30).mapToObj(i -> i % 10 == 0).toList());
  }

  @Test
  public void concurrentPutsGetEachVersionAndEachSequenceNumberOnce() throws Exception {
    List<CompletableFuture<Stat>> puts = new ArrayList<>();
    List<CompletableFuture<Stat>> creates = new ArrayList<>();
    try (var other = open()) {
      for (int i = 0; i < 100; i++) {
        var writer = i % 2 == 0 ? store : other;
        puts.add(writer.put("/shared", DATA, Optional.empty()));
        creates.add(
            writer.put("/q/n-", DATA, Optional.of(-1L), EnumSet.of(CreateOption.Sequential)));
      }
      assertEquals(puts.stream().map(put -> put.join().getVersion()).sorted().toList(),
          LongStream.range(0, 100).boxed().toList());
      assertEquals(creates.stream().map(create -> create.join().getPath()).sorted().toList(),
          LongStream.range(0, 100).mapToObj("/q/n-%010d"::formatted).toList());
    }
  }

  @Test
  public void nodeWithChildrenIsNotDeleted() {
    store.put("/parent", DATA, Optional.empty()).join();
    store.put("/parent/a/b", DATA, Optional.empty()).join();
    var refusal = expectThrows(
        CompletionException.class, () -> store.delete("/parent", Optional.empty()).join());
    assertTrue(refusal.getMessage().contains("has children"), refusal.getMessage());
    assertTrue(store.get("/parent").join().isPresent());
  }

  @Test
  public void cachedChildrenOfAllAncestorsFollowChanges() throws Exception {
    try (var other = open()) {
      for (var reader : List.of(store, other)) {
        assertEquals(reader.getChildren("/").join(), List.of());
        assertEquals(reader.getChildren("/a").join(), List.of());
      }
      store.put("/a/b/c", DATA, Optional.empty()).join();
      assertEquals(store.getChildren("/").join(), List.of("a"));
      assertEquals(store.getChildren("/a").join(), List.of("b"));
      await().atMost(PATIENCE).until(() -> other.getChildren("/").join().equals(List.of("a")));
      await().atMost(PATIENCE).until(() -> other.getChildren("/a").join().equals(List.of("b")));
    }
  }

  @Test
  public void lostSessionIsReplacedAndItsLockIsTakenAgain() throws Exception {
    List<SessionEvent> events = new CopyOnWriteArrayList<>();
    store.registerSessionListener(events::add);
    try (var coordination = new CoordinationServiceImpl(store)) {
      var lock = coordination.getLockManager(String.class).acquireLock("/lock", "me").join();
      var get = GetEntryRequest.newBuilder().setNamespace(namespace).setKey("/lock").build();
      String session = kvorum.client().getEntry(get).getEntry().getSessionId();
      kvorum.client().closeSession(CloseSessionRequest.newBuilder().setSessionId(session).build());
      await().atMost(PATIENCE).until(() -> events.size() >= 2);
      assertEquals(events, List.of(SessionEvent.SessionLost, SessionEvent.SessionReestablished));
      await().atMost(PATIENCE).until(() ->
          store.get("/lock").join().filter(node -> node.getStat().isCreatedBySelf()).isPresent());
      assertFalse(lock.getLockExpiredFuture().isDone());
    }
  }

  private String createSequential(MetadataStoreExtended client, String prefix) {
    var options = EnumSet.of(CreateOption.Sequential, CreateOption.Ephemeral);
    return client.put(prefix, DATA, Optional.of(-1L), options).join().getPath();
  }

  @Test
  public void ledgersNeedACounterAndOneOfTheFirstReleaseContinues() throws Exception {
    namespace += "-old";
    Kvorum entries = kvorum.inNamespace(namespace);
    entries.put("/ledgers/00/0000/L0001", "");
    var refusal = expectThrows(MetadataStoreException.class, this::open);
    assertTrue(refusal.getMessage().contains("no counter"), refusal.getMessage());
    entries.put("sequence:/ledgers/idgen/", "");
    entries.put("sequence:/ledgers/idgen/", "");
    try (var upgraded = open()) {
      assertEquals(createSequential(upgraded, "/ledgers/idgen/ID-"),
          "/ledgers/idgen/ID-0000000002");
    }
  }

  @Test
  public void fullSessionStillGetsSequenceNumbers() {
    var ephemeral = EnumSet.of(CreateOption.Ephemeral);
    long created = LongStream.range(0, 10_000)
        .mapToObj(i -> store.put("/owned/" + i, DATA, Optional.of(-1L), ephemeral))
        .toList().stream().filter(put -> put.handle((stat, e) -> e == null).join()).count();
    assertEquals(created, 9_999);
    assertEquals(createSequential(store, "/ids/n-"), "/ids/n-0000000000");
  }

  @Test
  public void bookieWaitsForItsOldRegistration() throws Exception {
    String path = "/ledgers/available/bookie:3181";
    var ephemeral = EnumSet.of(CreateOption.Ephemeral);
    CompletableFuture<Stat> registered;
    var isDeletionReported = new AtomicBoolean();
    store.registerListener(notification -> {
      if (notification.getType() == NotificationType.Deleted) {
        isDeletionReported.set(true);
      }
    });
    try (var crashed = open()) {
      crashed.put(path, DATA, Optional.of(-1L), ephemeral).join();
      registered = store.put(path, DATA, Optional.of(-1L), ephemeral);
      expectThrows(TimeoutException.class, () -> registered.get(1, TimeUnit.SECONDS));
    }
    assertTrue(registered.join().isCreatedBySelf());
    assertTrue(isDeletionReported.get());
  }

  @Test
  public void badUrlIsExplained() {
    for (String url : List.of("kvorum://localhost:1", "kvorum://localhost:1/a/b", "kvorum:///a")) {
      var refusal = expectThrows(MetadataStoreException.class, () -> open(url));
      assertTrue(refusal.getMessage().contains("must have the form"), refusal.getMessage());
    }
  }
}
