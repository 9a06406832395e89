package kvorum.client;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannelBuilder;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.NettySslContextChannelCredentials;
import java.net.URI;
import javax.net.ssl.SSLContext;

/**
 * Creates channels on gRPC's private copy of Netty, whichever transports the application has.
 * Debian has no such copy, so the build adapts the imports of the files in this folder.
 */
final class Transport {
  private Transport() {}

  static ChannelCredentials credentials(SSLContext context) {
    return NettySslContextChannelCredentials.create(new JdkTlsContext(context));
  }

  static ManagedChannelBuilder<?> channelBuilder(URI address, ChannelCredentials credentials) {
    return NettyChannelBuilder.forAddress(address.getHost(), address.getPort(), credentials);
  }
}
