package kvorum.client;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/**
 * The node's connection to {@code kvorumctl node witness}, which ends the node's lease when the
 * connection closes. The channel is non-blocking, because an interrupt would close a blocking one.
 * Owned by Node. Thread-safe.
 */
final class WitnessLink {
  private static final long CHECK_INTERVAL_MILLIS = 1000;

  final Worker worker = new Worker("kvorum-witness", this::run);
  private final UnixDomainSocketAddress address;
  private final Duration lease;
  private SocketChannel channel; // null while there is no connection
  private String line = "";
  private String unsent = "";
  private boolean hasWarned;
  private boolean isClosed;

  WitnessLink(UnixDomainSocketAddress address, Duration lease) {
    this.address = address;
    this.lease = lease;
  }

  /** Call it after each renewal. It writes only a new registration, and never blocks. */
  synchronized void announce(String clusterId, int id, long epoch) {
    int cluster =
        Router.partitionFor(clusterId.getBytes(StandardCharsets.UTF_8), Integer.MAX_VALUE);
    String next = "0 " + cluster + " 1\n" + id + " " + epoch + " " + lease.toMillis() + "\n";
    if (!next.equals(line)) {
      line = next;
      unsent += next;
      flush();
    }
  }

  /** Lets the witness end the lease, so call it only after the last callback has returned. */
  synchronized void close() {
    isClosed = true;
    disconnect();
    notifyAll();
  }

  private void run() {
    do {
      try {
        check();
        hasWarned = false;
      } catch (IOException e) {
        if (!hasWarned) {
          Worker.LOG.log(Level.WARNING, "cannot reach the witness at " + address
              + ", so after a crash the partitions wait for the lease: " + e.getMessage());
        }
        hasWarned = true;
      }
    } while (awaitNextCheck());
  }

  /** Returns false after {@link #close}. */
  private synchronized boolean awaitNextCheck() {
    try {
      if (!isClosed) {
        wait(CHECK_INTERVAL_MILLIS);
      }
    } catch (InterruptedException e) {
      Worker.LOG.log(Level.DEBUG, "the connection to the witness ignores an interrupt");
    }
    return !isClosed;
  }

  private synchronized void check() throws IOException {
    if (channel != null && hasWitnessClosed()) {
      disconnect();
    }
    if (channel == null && !isClosed) {
      connect();
    }
    flush();
  }

  private boolean hasWitnessClosed() {
    try {
      return channel.read(ByteBuffer.allocate(1)) < 0;
    } catch (IOException e) {
      return true; // it has closed before it read the last line
    }
  }

  private void connect() throws IOException {
    channel = SocketChannel.open(StandardProtocolFamily.UNIX);
    unsent = line;
    try {
      channel.configureBlocking(false);
      if (!channel.connect(address) && !channel.finishConnect()) {
        throw new IOException("it accepts no connection");
      }
    } catch (IOException e) {
      disconnect();
      throw e;
    }
  }

  private void flush() {
    try {
      if (channel != null && !unsent.isEmpty()) {
        unsent = unsent.substring(channel.write(StandardCharsets.US_ASCII.encode(unsent)));
      }
    } catch (IOException e) {
      // The next check writes again, or finds the connection closed.
    }
  }

  private void disconnect() {
    try {
      if (channel != null) {
        channel.close();
      }
    } catch (IOException e) {
      // The descriptor is released all the same.
    }
    channel = null;
  }
}
