package kvorum.client;

import static kvorum.client.Fixtures.PATIENCE;
import static kvorum.client.Fixtures.assertContains;
import static kvorum.client.Fixtures.eventually;
import static kvorum.client.Fixtures.getOf;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.nio.file.Files;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import kvorum.v1.Broker.GetBrokerRequest;
import kvorum.v1.Broker.PartitionLogEnd;
import kvorum.v1.Common.Propagation;
import kvorum.v1.EntryOuterClass.PutEntryRequest;
import kvorum.v1.ProducerId.AllocateProducerIdsRequest;
import kvorum.v1.Record.ConfigResourceType;
import kvorum.v1.Stream.SubscribeFilter;
import kvorum.v1.Stream.SubscribeRequest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests calls, broker sessions and metadata caches against real controllers. */
public class BrokerTest {
  private static final BrokerRuntime.Listener IGNORE = changes -> { };

  @RegisterExtension final LocalCluster cluster = new LocalCluster();

  static BrokerOptions options(int id) {
    return new BrokerOptions(id).endpoint("PLAINTEXT", "localhost", 9092).rack("r" + id)
        .feature("shiny", 0, 2).heartbeatInterval(Duration.ofMillis(200));
  }

  private BrokerRuntime serving(int id, String filter, BrokerRuntime.Listener listener) {
    var wanted = parse(SubscribeFilter.class, filter);
    var broker = new BrokerRuntime(cluster.client, options(id), wanted, listener).start();
    assertTrue(broker.session().awaitUnfenced(PATIENCE));
    return broker;
  }

  private Propagation putAndWait(String key) {
    return cluster.client.putEntry(parse(PutEntryRequest.class,
        "key: '%s' options { wait: WAIT_APPLIED_BY_ALL wait_timeout { seconds: 30 } }", key))
        .getHeader().getPropagation();
  }

  private void runAndCompare(BrokerRuntime broker, String... commands) throws Exception {
    for (String command : commands) {
      cluster.run("kvorumctl " + command);
      assertTrue(broker.cache().checkCopy(cluster.client, 1, PATIENCE), command);
    }
  }

  @Test
  public void copyHasTheControllersDigestAfterEveryKindOfRecord() throws Exception {
    cluster.start(1);
    Files.writeString(cluster.path("password"), "secret");
    String acl = " --resource-type topic --name t --principal User:u --operation read";
    try (var broker = serving(1, "", IGNORE); var second = serving(2, "", IGNORE)) {
      long epoch = broker.session().epoch();
      cluster.client.allocateProducerIds(
          parse(AllocateProducerIdsRequest.class, "broker_id: 1 broker_epoch: %d", epoch));
      cluster.client.putEntry(parse(PutEntryRequest.class,
          "namespace: 'n' key: 'ключ' owner { broker_id: 1 broker_epoch: %d }", epoch));
      runAndCompare(broker, "topic create t --partitions 4 --replication-factor 2", "entry put k v",
          "config set --topic t retention.ms=5 segment.ms=9", "config set --broker 1 own.word=x",
          "quota set --user u producer_byte_rate=9", "acl create" + acl, "broker drain 2",
          "credential set u --password-file password", "feature upgrade shiny=1");
      assertEquals(Optional.of("x"), broker.cache().snapshot()
          .config(ConfigResourceType.CONFIG_RESOURCE_TYPE_BROKER, "1", "own.word"));
      try (var late = serving(3, "", IGNORE)) {
        runAndCompare(late, "partition reassign t:0=3,1");
      }
      runAndCompare(second, "broker unregister 3 --yes", "config unset --topic t segment.ms",
          "quota unset --user u producer_byte_rate", "acl delete --yes" + acl, "entry delete k",
          "credential delete u", "feature downgrade shiny=0 --yes", "topic delete t");
    }
  }

  @Test
  public void filteredCopyForgetsWhatLeavesItsBroker() throws Exception {
    cluster.start(1);
    try (var whole = serving(1, "", IGNORE);
        var hosted = serving(2, "hosted_by_broker: true", IGNORE)) {
      cluster.run("kvorumctl topic create t --partitions 2 --replication-factor 2");
      cluster.run("kvorumctl partition reassign t:0=1 --wait applied");
      assertEquals(Set.of(1), hosted.cache().snapshot().topics().get("t").partitions().keySet());
      runAndCompare(whole, "partition reassign t:1=1 --wait applied");
      assertEquals(Map.of(), hosted.cache().snapshot().topics());
      assertFalse(hosted.cache().checkCopy(cluster.client, 2, PATIENCE));
    }
  }

  @Test
  public void writesAreCarriedOutOnceWhileLeadersAreKilledAndFrozen() throws Exception {
    cluster.start(3);
    var seen = new AtomicInteger();
    var stop = new AtomicBoolean();
    BrokerRuntime.Listener counter =
        changes -> seen.addAndGet(changes.entries().contains(EntryName.of("n")) ? 1 : 0);
    try (var broker = serving(1, "", counter)) {
      long epoch = broker.session().epoch();
      var written = CompletableFuture.supplyAsync(() -> {
        int count = 0;
        for (long version = 0; !stop.get(); count++) {
          var put = putOf("n").toBuilder().setExpectedVersion(version);
          version = cluster.client.putEntry(put.build()).getVersion();
        }
        return count;
      }, Thread::startVirtualThread);
      for (int round = 0; round < 3; round++) {
        int leader = cluster.leader();
        cluster.signal(leader, round == 0 ? "STOP" : "KILL");
        int before = seen.get();
        assertEquals(Propagation.Outcome.OUTCOME_APPLIED, putAndWait("k").getOutcome());
        eventually(() -> seen.get() > before + 20 || written.isDone());
        cluster.kill(leader);
        cluster.launch(leader);
      }
      stop.set(true);
      int count = written.get();
      assertTrue(broker.cache().awaitPosition(cluster.client.lastPosition().get(), PATIENCE));
      putAndWait("k");
      assertEquals(count, seen.get());
      assertEquals(epoch, broker.session().epoch());
      assertEquals(0, broker.watcher().progress().brokenPromiseCount());
    }
  }

  @Test
  public void clientThatKnowsOneFollowerFindsTheLeader() throws Exception {
    cluster.start(3);
    int leader = cluster.leader();
    var client = cluster.connect(Endpoints.plaintext(cluster.endpoint(leader % 3 + 1)));
    client.getEntry(getOf("who-leads"));
    var header = client.describeQuorumOfLeader().getHeader();
    assertEquals(header.getLeaderId(), header.getNodeId());
  }

  @Test
  public void listenerThatThrowsRejectsTheCommit() throws Exception {
    cluster.start(1);
    BrokerRuntime.Listener picky = changes -> {
      if (changes.entries().contains(EntryName.of("poison"))) {
        throw new IllegalStateException("not for me");
      }
    };
    try (var broker = serving(1, "", picky)) {
      assertContains("not for me", putAndWait("poison").getBrokers(0).getMessage());
      assertContains("not for me", Fixtures.failureOf(broker.ended()));
    }
  }

  @Test
  public void brokerBeginsAnewAfterRestoreAndTellsItsLogEnds() throws Exception {
    cluster.start(1);
    var end = parse(PartitionLogEnd.class, "topic_id: '0123456789abcdef'");
    BrokerOptions options = options(1).logEnds(() -> IntStream.range(0, 10_001)
        .mapToObj(index -> end.toBuilder().setPartitionIndex(index).build()).toList());
    try (var broker = new BrokerRuntime(cluster.client, options, IGNORE).start()) {
      assertTrue(broker.session().awaitUnfenced(PATIENCE));
      long epoch = broker.session().epoch();
      cluster.run("kvorumctl backup save saved");
      putAndWait("lost");
      cluster.kill(1);
      Files.move(cluster.path("1"), cluster.path("lost"));
      cluster.launch(1);
      eventually(() -> broker.session().lastError().toString().contains("NOT_INITIALIZED"));
      cluster.run("kvorumctl cluster init --from-backup saved");
      eventually(() -> broker.session().epoch() > epoch);
      eventually(() -> broker.cache().snapshot().entries().isEmpty());
      var ask = parse(GetBrokerRequest.class, "broker_id: 1");
      eventually(() -> cluster.client.getBroker(ask).getBroker().getToldLogEnds());
    }
  }

  @Test
  public void anotherClustersClientStopsForGood() throws Exception {
    cluster.start(1);
    var client = cluster.client.withClusterId("another");
    var everything = SubscribeRequest.getDefaultInstance();
    try (var broker = new BrokerRuntime(client, options(1), IGNORE);
        var watcher = new MetadataWatcher(client, everything, commit -> { })) {
      assertContains("INCONSISTENT_CLUSTER_ID", Fixtures.failureOf(broker.start().ended()));
      assertContains("INCONSISTENT_CLUSTER_ID", Fixtures.failureOf(watcher.start().ended()));
    }
  }
}
