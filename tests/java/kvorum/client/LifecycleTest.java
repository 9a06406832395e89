package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.failureOf;
import static kvorum.client.Fixtures.next;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.grpc.Status.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import kvorum.v1.Common.Position;
import kvorum.v1.Record.MetadataRecord;
import kvorum.v1.Stream.EntryRange;
import kvorum.v1.Stream.SubscribeRequest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Failing listeners, repeated snapshots, closing and garbage collection. */
public class LifecycleTest {
  private static final Duration LONG = Duration.ofMinutes(10);

  @RegisterExtension final LocalCluster cluster = new LocalCluster();
  private final CapturedLog log = new CapturedLog();
  private final RuntimeException thrown = new RuntimeException("of the listener");

  @AfterEach
  public void restoreLog() {
    log.close();
  }

  private Kvorum start() throws Exception {
    cluster.start(1);
    cluster.leader();
    return Kvorum.using(cluster.client).inNamespace("app");
  }

  @Test
  public void cacheWhoseListenerFailedStopsAnswering() throws Exception {
    Kvorum kvorum = start();
    var cache = new MetadataCache();
    cache.addListener(changes -> {
      throw thrown;
    });
    var request = SubscribeRequest.getDefaultInstance();
    try (var watcher = new MetadataWatcher(cluster.client, request, cache).start()) {
      assertSame(thrown, failureOf(watcher.ended()));
      kvorum.put("later", "v");
      assertFalse(cache.awaitPosition(cluster.client.lastPosition().orElseThrow(), LONG));
      assertSame(thrown, assertThrows(IllegalStateException.class, cache::snapshot).getCause());
      assertTrue(log.hasStackTraceOf(thrown));
    }
  }

  @Test
  public void watchContinuesAfterItsListenerFailed() throws Exception {
    Kvorum kvorum = start();
    var values = new LinkedBlockingQueue<String>();
    try (var watch = kvorum.watch("limit", event -> {
      values.add(event.text());
      throw thrown;
    })) {
      Kvorum.using(cluster.client).put("limit", "in the default namespace");
      kvorum.put("limit", "1");
      kvorum.put("limit", "2");
      assertEquals(List.of("1", "2"), List.of(next(values), next(values)));
      assertTrue(log.hasStackTraceOf(thrown));
    }
  }

  @Test
  public void watchReportsTheDifferenceBetweenSnapshots() {
    List<String> seen = new ArrayList<>();
    var events = new EntryBatches(EntryRange.getDefaultInstance(), WatchOptions.prefix(""),
        new EntryEvents(event -> seen.add(event.type() + " " + event.key())));
    for (String snapshot : List.of("a1 b2 c3", "b2 c4 d5")) {
      events.onSnapshotBegin();
      for (String entry : snapshot.split(" ")) {
        events.onSnapshotRecords(List.of(parse(MetadataRecord.class,
            "entry { key: '%s' version: %s }", entry.charAt(0), entry.charAt(1))));
      }
      events.onSnapshotEnd(Position.getDefaultInstance());
    }
    assertEquals(List.of("PUT a", "PUT b", "PUT c", "DELETE a", "PUT c", "PUT d"), seen);
  }

  @Test
  public void observerIgnoresSnapshotWithTheSameLeader() throws Exception {
    Kvorum kvorum = start();
    cluster.run("kvorumctl backup save backup");
    var election = kvorum.election("cron", LONG);
    var leaders = new LinkedBlockingQueue<Optional<Election.Leader>>();
    try (var observer = election.observe(leaders::add)) {
      assertEquals(Optional.empty(), next(leaders));
      cluster.kill(1);
      cluster.run("mv 1 lost");
      cluster.launch(1);
      cluster.awaitLog(1, "kvorumd waiting");
      cluster.run("kvorumctl cluster init --from-backup backup --trust-backup");
      cluster.run("kvorumctl cluster resume --lock-holders-stopped");
      long restored = cluster.client.putEntry(Fixtures.putOf("k")).getHeader().getApplied()
          .getGeneration();
      eventually(() -> observer.progress().position().map(Position::getGeneration)
          .equals(Optional.of(restored)));
      try (HeldLock office = election.campaign("me")) {
        assertEquals(Optional.of(office.number()), next(leaders).map(Election.Leader::number));
      }
    }
  }

  @Test
  public void closeReportsLostBeforeItReleases() throws Exception {
    Kvorum other = start();
    Set<String> seen = ConcurrentHashMap.newKeySet();
    try (Kvorum own = Kvorum.connect(cluster.endpoints())) {
      HeldLock held = own.inNamespace("app").lock("job", LONG).acquire();
      Runnable check = () -> {
        var rival = other.lock("job", LONG).tryAcquire(Duration.ofMillis(300));
        seen.add(Thread.currentThread().getName() + " " + held.isHeld() + " " + rival.isPresent());
        own.close();
      };
      held.addStateListener(state -> check.run());
      held.session().lost().thenRun(check);
    }
    assertEquals(Set.of("kvorum-state false false", "kvorum-session false false"), seen);
    assertEquals(Optional.empty(), other.get("job"));
  }

  @Test
  public void closeEndsWatchesWithoutLoggingAnError() throws Exception {
    start();
    MetadataWatcher watch;
    try (Kvorum own = Kvorum.connect(cluster.endpoints())) {
      watch = own.watchPrefix("", event -> { });
    }
    assertEquals(Code.CANCELLED, ((KvorumException) failureOf(watch.ended())).code());
    assertFalse(log.contains("has stopped"));
  }

  @Test
  public void watcherWithoutControllerWarns() throws Exception {
    start();
    cluster.kill(1);
    var request = SubscribeRequest.getDefaultInstance();
    try (var watcher = new MetadataWatcher(cluster.client, request, new MetadataCache()).start()) {
      eventually(() -> log.contains("cannot follow the metadata"));
    }
    var impatient = Kvorum.using(cluster.client.withTimeout(Duration.ofMillis(200)));
    assertEquals(Code.UNAVAILABLE, refusal(() -> impatient.watch("k", event -> { })).code());
  }

  @Test
  public void droppedEndpointsCloseTheirConnections() throws Exception {
    start();
    var endpoints = Endpoints.plaintext(cluster.endpoints());
    var channel = endpoints.channels.connect(cluster.endpoint(1), Times.after(PATIENCE));
    endpoints = null;
    eventually(() -> {
      System.gc();
      return channel.isShutdown();
    });
  }
}
