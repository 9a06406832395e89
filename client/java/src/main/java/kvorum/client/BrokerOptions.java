package kvorum.client;

import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;
import kvorum.v1.Broker.PartitionLogEnd;
import kvorum.v1.Broker.RegisterBrokerRequest;
import kvorum.v1.Common.Endpoint;
import kvorum.v1.Common.SupportedFeature;

/** A broker's identity and session settings. Set them all before using the object. */
public final class BrokerOptions {
  final RegisterBrokerRequest.Builder registration = RegisterBrokerRequest.newBuilder();
  Supplier<List<PartitionLogEnd>> logEnds; // null if the broker cannot report them
  boolean earlyFencing;
  Duration heartbeatInterval = Duration.ofSeconds(2);
  Duration acknowledgeInterval = Duration.ofMillis(100);
  Duration callTimeout = Duration.ofSeconds(3);
  Duration shutdownTimeout = Duration.ofSeconds(10);

  public BrokerOptions(int brokerId) {
    registration.setBrokerId(brokerId);
  }

  /** Adds a listener for the broker's own clients. A broker needs 1 to 32. */
  public BrokerOptions endpoint(String name, String host, int port) {
    registration.addEndpoints(Endpoint.newBuilder().setName(name).setHost(host).setPort(port));
    return this;
  }

  public BrokerOptions rack(String rack) {
    registration.setRack(rack);
    return this;
  }

  /** Asks to be fenced as soon as this process is gone and its port refuses connections. */
  public BrokerOptions earlyFencing(boolean isWanted) {
    earlyFencing = isWanted;
    return this;
  }

  /** Adds a feature and the range of levels that the broker supports. */
  public BrokerOptions feature(String name, int minLevel, int maxLevel) {
    registration.addFeatures(
        SupportedFeature.newBuilder().setName(name).setMinLevel(minLevel).setMaxLevel(maxLevel));
    return this;
  }

  /**
   * Sets the epoch of the previous process if it shut down cleanly, so its replicas may still lead.
   */
  public BrokerOptions previousEpoch(long epoch) {
    registration.setPreviousBrokerEpoch(epoch);
    return this;
  }

  /**
   * Sets the source of each replica's log end. It is called after a restore, on the session's
   * thread.
   */
  public BrokerOptions logEnds(Supplier<List<PartitionLogEnd>> supplier) {
    logEnds = supplier;
    return this;
  }

  /**
   * Sets the heartbeat interval (default 2 s). Keep it well below the controllers' session timeout
   * (default 9 s).
   */
  public BrokerOptions heartbeatInterval(Duration interval) {
    heartbeatInterval = Times.positive("heartbeatInterval", interval);
    return this;
  }

  /** Sets the minimum time between two acknowledgements (default 100 ms). */
  public BrokerOptions acknowledgeInterval(Duration interval) {
    acknowledgeInterval = Times.positive("acknowledgeInterval", interval);
    return this;
  }

  /**
   * Sets the timeout of a registration, heartbeat or acknowledgement, including retries (default 3
   * s).
   */
  public BrokerOptions callTimeout(Duration timeout) {
    callTimeout = Times.positive("callTimeout", timeout);
    return this;
  }

  /** Sets how long closing waits for the controller to allow the shutdown (default 10 s). */
  public BrokerOptions shutdownTimeout(Duration timeout) {
    shutdownTimeout = Times.positive("shutdownTimeout", timeout);
    return this;
  }
}
