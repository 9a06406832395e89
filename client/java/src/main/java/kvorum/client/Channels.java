package kvorum.client;

import io.grpc.ChannelCredentials;
import io.grpc.ConnectivityState;
import io.grpc.Deadline;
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
 * Keeps a channel to each controller. Each channel is used for one connection only, because gRPC's
 * own reconnects wait up to two minutes and keep the old certificate. Owned by Endpoints.
 * Thread-safe.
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

  private final TlsOptions tls; // null for plaintext
  private final Map<String, Link> links = new LinkedHashMap<>(16, 0.75f, /* accessOrder= */ true);
  private ChannelCredentials credentials;
  private volatile String fileFault = "";
  private boolean closed;

  Channels(TlsOptions tls) {
    this.tls = tls;
    credentials = tls == null ? InsecureChannelCredentials.create() : TlsFiles.read(tls);
  }

  /**
   * Returns a connected channel, or throws UNAVAILABLE without sending anything. The connection
   * attempt continues after the deadline.
   */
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

  /** Returns the endpoint's channel if it is connected, and otherwise null. */
  synchronized ManagedChannel ifConnected(String endpoint) {
    Link link = links.get(endpoint);
    boolean isConnected =
        link != null && link.wasReady && link.channel.getState(false) == ConnectivityState.READY;
    return isConnected ? link.channel : null;
  }

  /** Makes the next call use a new connection. Calls that are open on this one continue. */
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
        // Files are renewed one at a time, so keep the last valid set until they match again.
        fileFault = "; " + e.getMessage();
      }
    }
    ManagedChannelBuilder<?> builder =
        Transport.channelBuilder(address, credentials)
            .disableRetry()
            .maxInboundMessageSize(MAX_ANSWER_BYTES)
            .keepAliveTime(20, TimeUnit.SECONDS)
            .keepAliveTimeout(5, TimeUnit.SECONDS);
    if (tls != null && !tls.serverName().isEmpty()) {
      builder.overrideAuthority(tls.serverName());
    }
    return builder.build();
  }

  // Returns why a channel has failed, using a call that the channel refuses at once.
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
