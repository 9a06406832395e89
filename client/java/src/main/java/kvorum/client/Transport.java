package kvorum.client;

import io.grpc.ChannelCredentials;
import io.grpc.ManagedChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.grpc.netty.shaded.io.grpc.netty.NettySslContextChannelCredentials;
import io.grpc.netty.shaded.io.netty.handler.ssl.ApplicationProtocolConfig;
import io.grpc.netty.shaded.io.netty.handler.ssl.ClientAuth;
import io.grpc.netty.shaded.io.netty.handler.ssl.IdentityCipherSuiteFilter;
import io.grpc.netty.shaded.io.netty.handler.ssl.JdkSslContext;
import java.net.URI;
import java.util.List;
import javax.net.ssl.SSLContext;

/** Creates channels on gRPC's private copy of Netty, whichever transports the application has. */
final class Transport {
  // A fixed window replaces the pings that measure the bandwidth. It is large, for snapshots over
  // long links.
  private static final int WINDOW_BYTES = 16 << 20;
  private static final ApplicationProtocolConfig HTTP2 = new ApplicationProtocolConfig(
      ApplicationProtocolConfig.Protocol.ALPN,
      ApplicationProtocolConfig.SelectorFailureBehavior.NO_ADVERTISE,
      ApplicationProtocolConfig.SelectedListenerFailureBehavior.ACCEPT, "h2");

  private Transport() {}

  /** Uses the JDK's TLS with its default ciphers. gRPC enables the check of the host name. */
  static ChannelCredentials credentials(SSLContext context) {
    return NettySslContextChannelCredentials.create(new JdkSslContext(context, /* isClient= */ true,
        List.of(context.getDefaultSSLParameters().getCipherSuites()),
        IdentityCipherSuiteFilter.INSTANCE, HTTP2, ClientAuth.NONE,
        new String[] {"TLSv1.3", "TLSv1.2"}, /* startTls= */ false));
  }

  static ManagedChannelBuilder<?> channelBuilder(URI address, ChannelCredentials credentials) {
    return NettyChannelBuilder.forAddress(address.getHost(), address.getPort(), credentials)
        .flowControlWindow(WINDOW_BYTES);
  }
}
