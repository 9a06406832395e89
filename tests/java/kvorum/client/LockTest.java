package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.getOf;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.grpc.Status.Code;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Metadata.CommitRequest;
import kvorum.v1.Metadata.Operation;
import kvorum.v1.Session.ListSessionsRequest;
import kvorum.v1.Session.OpenSessionRequest;
import kvorum.v1.Session.SessionInfo;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Sessions, locks, elections and filters of entries, against real controllers. */
public class LockTest {
  private static final EntryName NAME = new EntryName("locks", "job");
  private static final Duration LONG = Duration.ofMinutes(5);

  @RegisterExtension final LocalCluster cluster = new LocalCluster();
  private final ExecutorService threads = Executors.newCachedThreadPool();

  @AfterEach
  public void endThreads() {
    threads.shutdownNow();
  }

  private List<SessionInfo> sessions() {
    return cluster.client.listSessions(ListSessionsRequest.getDefaultInstance()).getSessionsList();
  }

  private void awaitWaiters(int count) {
    eventually(() -> sessions().stream().filter(SessionInfo::getIsWaiting).count() == count);
  }

  private void writeUnder(HeldLock held) {
    cluster.client.commit(CommitRequest.newBuilder().addPreconditions(held.guard())
        .addOperations(Operation.newBuilder().setPutEntry(putOf("guarded"))).build());
  }

  @Test
  public void entryLivesWhileItsSessionIsRenewed() throws Exception {
    cluster.start(1);
    cluster.leader();
    try (var session = ClientSession.open(cluster.client, Duration.ofSeconds(3), "kept")) {
      cluster.client.putEntry(putOf("k").toBuilder().setSessionId(session.id()).build());
      cluster.client.openSession(parse(OpenSessionRequest.class, "ttl { seconds: 4 }"));
      eventually(() -> sessions().size() < 2); // a younger and longer one has run out
      assertTrue(session.isValid());
      cluster.client.getEntry(getOf("k"));
    }
    assertEquals(ErrorReason.UNKNOWN_KEY,
        refusal(() -> cluster.client.getEntry(getOf("k"))).reason());
  }

  @Test
  public void lockAndQueueOutliveTheLeader() throws Exception {
    cluster.start(3);
    var lock = new ClusterLock(cluster.client, NAME, LONG);
    HeldLock held = lock.acquire();
    List<Future<HeldLock>> waiters = new ArrayList<>();
    for (int count = 1; count <= 3; count++) {
      waiters.add(threads.submit(lock::acquire));
      awaitWaiters(count);
    }
    cluster.kill(cluster.leader());
    for (Future<HeldLock> waiter : waiters) {
      writeUnder(held);
      assertFalse(waiter.isDone());
      long before = held.number();
      held.close();
      held = waiter.get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      assertTrue(held.number() > before);
    }
    held.close();
    assertFalse(held.isHeld() || held.session().lost().isDone());
  }

  @Test
  public void holderThatIsCutOffKnowsItBeforeTheNextOneBegins() throws Exception {
    cluster.start(1);
    var own = cluster.connect(Endpoints.plaintext(cluster.endpoints()));
    HeldLock first = new ClusterLock(own, NAME, Duration.ofSeconds(2)).acquire();
    own.endpoints.channels.close();
    try (var second = new ClusterLock(cluster.client, NAME, LONG).tryAcquire(PATIENCE).get()) {
      assertFalse(first.isHeld());
      first.session().lost().get(PATIENCE.toSeconds(), TimeUnit.SECONDS);
      assertEquals(ErrorReason.LOCK_NOT_HELD, refusal(() -> writeUnder(first)).reason());
      writeUnder(second);
    }
  }

  @Test
  public void whoGivesUpLeavesNothingBehind() throws Exception {
    cluster.start(1);
    var lock = new ClusterLock(cluster.client, NAME, LONG);
    try (HeldLock held = lock.tryAcquire(Duration.ZERO).orElseThrow()) {
      assertEquals(Optional.empty(), lock.tryAcquire(Duration.ZERO));
      assertEquals(Optional.empty(), lock.tryAcquire(Duration.ofMillis(200)));
      Future<HeldLock> interrupted = threads.submit(lock::acquire);
      awaitWaiters(1);
      interrupted.cancel(true);
      writeUnder(held);
      var onEntry = new ClusterLock(cluster.client, EntryName.of("guarded"), LONG);
      assertEquals(ErrorReason.NOT_A_LOCK, refusal(onEntry::acquire).reason());
      var tooShort = new ClusterLock(cluster.client, NAME, Duration.ZERO);
      assertEquals(Code.INVALID_ARGUMENT, refusal(tooShort::acquire).code());
      eventually(() -> sessions().size() == 1);
    }
  }

  @Test
  public void observerHearsOfEachLeaderAndOfNoOtherEntry() throws Exception {
    cluster.start(1);
    var election = new Election(cluster.client, NAME, LONG);
    BlockingQueue<String> heard = new LinkedBlockingQueue<>();
    try (var watcher = election.observe(
        leader -> heard.add(leader.map(who -> who.value().toStringUtf8()).orElse("nobody")))) {
      assertEquals("nobody", Fixtures.next(heard));
      cluster.client.putEntry(putOf("job2").toBuilder().setNamespace("locks").build());
      cluster.client.putEntry(putOf("job"));
      try (HeldLock office = election.campaign(ByteString.copyFromUtf8("a"))) {
        assertEquals("a", Fixtures.next(heard));
        office.proclaim(ByteString.copyFromUtf8("b"));
        assertEquals("b", Fixtures.next(heard));
        assertEquals(office.number(), election.leader().orElseThrow().number());
      }
      assertEquals("nobody", Fixtures.next(heard));
      assertEquals(Optional.empty(), election.leader());
      assertEquals(0, watcher.progress().brokenPromiseCount());
    }
  }
}
