package kvorum.client;

import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.grpc.Status.Code;
import io.grpc.StatusRuntimeException;
import java.net.URI;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import kvorum.v1.Quorum.DescribeClusterRequest;
import kvorum.v1.QuorumServiceGrpc;

/**
 * A channel to each controller. A channel serves for one connection: gRPC's own reconnects pause
 * for up to two minutes and keep the old certificate. Owned by Endpoints; thread-safe.
 */
final class Channels {
  private static final int MAX_ANSWER_BYTES = 16 << 20;
  private static final Duration KEEP_FAILED = Duration.ofMillis(200);
  private static final Duration KEEP_CONNECTING = Duration.ofSeconds(10);

  private static final class Link {
    final ManagedChannel channel;
    final Deadline retryTime = Times.after(KEEP_FAILED);
    final Deadline giveUpTime = Times.after(KEEP_CONNECTING);
    volatile boolean wasReady;

    Link(ManagedChannel channel) {
      this.channel = channel;
    }

    boolean isSpent() {
      return switch (channel.getState(false)) {
        case READY -> false;
        case TRANSIENT_FAILURE -> retryTime.isExpired();
        default -> wasReady || giveUpTime.isExpired();
      };
    }
  }

  private final TlsOptions tls; // null: plaintext
  private final Map<String, Link> links = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private ChannelCredentials credentials;
  private volatile String fileFault = "";
  private boolean closed;

  Channels(TlsOptions tls) {
    this.tls = tls;
    credentials = tls == null ? InsecureChannelCredentials.create() : TlsFiles.read(tls);
  }

  /** A connected channel, or UNAVAILABLE with nothing sent. Connecting goes on after the wait. */
  ManagedChannel connect(String endpoint, Deadline deadline) {
    Link link = linkTo(endpoint);
    while (true) {
      ConnectivityState state = link.channel.getState(true);
      if (state == ConnectivityState.READY) {
        link.wasReady = true;
        return link.channel;
      }
      if (state == ConnectivityState.TRANSIENT_FAILURE || state == ConnectivityState.SHUTDOWN) {
        throw notConnected(endpoint, failureOf(link.channel));
      }
      var changed = new CountDownLatch(1);
      link.channel.notifyWhenStateChanged(state, changed::countDown);
      try {
        if (!changed.await(Times.nanosLeft(deadline), TimeUnit.NANOSECONDS)) {
          throw notConnected(endpoint, "it does not answer");
        }
      } catch (InterruptedException e) {
        throw KvorumException.interrupted();
      }
    }
  }

  /** The next call gets a new connection; calls that are open on this one go on. */
  synchronized void retire(ManagedChannel channel) {
    links.values().removeIf(link -> link.channel == channel);
    channel.shutdown();
  }

  synchronized void close() {
    closed = true;
    links.values().forEach(link -> link.channel.shutdownNow());
    links.clear();
  }

  private synchronized Link linkTo(String endpoint) {
    if (closed) {
      throw KvorumException.closed();
    }
    Link link = links.get(endpoint);
    if (link != null && !link.isSpent()) {
      return link;
    }
    if (link != null) {
      retire(link.channel);
    } else if (links.size() >= Endpoints.MAX_COUNT) {
      retire(links.values().iterator().next().channel);
    }
    try {
      link = new Link(open(Endpoints.parse(endpoint)));
    } catch (IllegalArgumentException e) {
      throw notConnected(endpoint, e.getMessage()); // a controller named it
    }
    links.put(endpoint, link);
    return link;
  }

  private ManagedChannel open(URI address) {
    if (tls != null) {
      try {
        credentials = TlsFiles.read(tls);
        fileFault = "";
      } catch (IllegalArgumentException e) {
        // Renewed files come one after the other; until they fit, the last good ones count.
        fileFault = "; " + e.getMessage();
      }
    }
    ManagedChannelBuilder<?> builder =
        Grpc.newChannelBuilderForAddress(address.getHost(), address.getPort(), credentials)
            .disableRetry()
            .maxInboundMessageSize(MAX_ANSWER_BYTES)
            .keepAliveTime(20, TimeUnit.SECONDS)
            .keepAliveTimeout(5, TimeUnit.SECONDS);
    if (tls != null && !tls.serverName().isEmpty()) {
      builder.overrideAuthority(tls.serverName());
    }
    return builder.build();
  }

  // A channel tells why it has failed only to a call, which it refuses at once.
  private static String failureOf(ManagedChannel channel) {
    try {
      QuorumServiceGrpc.newBlockingStub(channel)
          .withDeadline(Times.after(Duration.ofSeconds(1)))
          .describeCluster(DescribeClusterRequest.getDefaultInstance());
      return "it was not listening a moment ago";
    } catch (StatusRuntimeException e) {
      return KvorumException.describe(e.getStatus());
    }
  }

  private KvorumException notConnected(String endpoint, String why) {
    String advice = tls == null ? "" : fileFault + "; see 'kvorumctl tls check'";
    return KvorumException.local(
        Code.UNAVAILABLE, "no connection to " + endpoint + ": " + why + advice);
  }
}
