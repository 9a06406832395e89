package kvorum.client;

import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.ApplicationProtocolNegotiator;
import io.netty.handler.ssl.SslContext;
import java.util.Arrays;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSessionContext;

/**
 * Gives Netty the JDK's TLS, with HTTP/2 offered by ALPN. Debian's Netty is built without its own
 * code for that, and does not find Debian's OpenSSL binding either.
 */
final class JdkTlsContext extends SslContext {
  private final SSLContext context;

  JdkTlsContext(SSLContext context) {
    this.context = context;
  }

  /** Creates an engine, in which gRPC then enables host name verification. */
  @Override
  public SSLEngine newEngine(ByteBufAllocator allocator, String host, int port) {
    SSLEngine engine = context.createSSLEngine(host, port);
    engine.setUseClientMode(true);
    SSLParameters parameters = engine.getSSLParameters();
    parameters.setProtocols(new String[] {"TLSv1.3", "TLSv1.2"});
    parameters.setApplicationProtocols(new String[] {"h2"});
    engine.setSSLParameters(parameters);
    return engine;
  }

  @Override
  public SSLEngine newEngine(ByteBufAllocator allocator) {
    throw new UnsupportedOperationException("the controller's name must be known");
  }

  /**
   * The results of ALPN that gRPC accepts. Netty reports null for every engine but its own. The JDK
   * refuses a protocol that was not offered, and a server without HTTP/2 fails at the preface.
   */
  @Override
  @SuppressWarnings("deprecation") // of the type that SslContext prescribes
  public ApplicationProtocolNegotiator applicationProtocolNegotiator() {
    return () -> Arrays.asList("h2", null);
  }

  @Override
  public boolean isClient() {
    return true;
  }

  @Override
  public List<String> cipherSuites() {
    return List.of(context.getDefaultSSLParameters().getCipherSuites());
  }

  @Override
  public SSLSessionContext sessionContext() {
    return context.getClientSessionContext();
  }

  @Override
  public long sessionCacheSize() {
    return sessionContext().getSessionCacheSize();
  }

  @Override
  public long sessionTimeout() {
    return sessionContext().getSessionTimeout();
  }
}
