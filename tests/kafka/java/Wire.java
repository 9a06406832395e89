import com.fasterxml.jackson.databind.JsonNode;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.message.EnvelopeRequestData;
import org.apache.kafka.common.message.EnvelopeResponseData;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder;
import org.apache.kafka.common.security.ssl.DefaultSslEngineFactory;
import org.apache.kafka.common.utils.Utils;

/** Sends single requests of any version. Kafka's generated classes encode and decode them. */
final class Wire {
  private static final int TLS_ALERT = 21;

  private final Map<String, Socket> connections = new HashMap<>();
  private final Map<String, Object> client;
  private int correlationId;

  /** `client` holds the security properties of a Kafka client, and can be empty for plaintext. */
  Wire(Map<String, Object> client) {
    this.client = client;
  }

  /**
   * Uses the newest version if `version` is -1. Reports a lost connection as "disconnected". Unless
   * `forwarded` is null, the request goes in an Envelope with that principal and client address.
   */
  Object call(String address, String api, int version, JsonNode body, JsonNode forwarded)
      throws Exception {
    ApiKeys key = key(api);
    short chosen = version < 0 ? key.latestVersion(false) : (short) version;
    var header = new RequestHeader(key, chosen, "tests", ++correlationId);
    ByteBuffer request = serialize(header, parse(api, chosen, body));
    ByteBuffer response;
    try {
      if (!connections.containsKey(address)) {
        connect(address);
      }
      if (forwarded.isNull()) {
        response = exchange(address, request);
      } else {
        var envelope = (EnvelopeResponseData) send(address, envelope(request, forwarded));
        if (envelope.errorCode() != 0) {
          return Map.of("errorCode", envelope.errorCode(), "ofEnvelope", true);
        }
        response = envelope.responseData();
      }
    } catch (AuthenticationException e) {
      disconnect(address);
      return Map.of("errorCode", Errors.forException(e).code(), "ofLogin", true);
    } catch (IOException e) {
      disconnect(address);
      return Map.of("disconnected", true, "errorMessage", e.toString());
    }
    ApiMessage data = AbstractResponse.parseResponse(response, header).data();
    if (response.hasRemaining()) {
      throw new IllegalStateException(response.remaining() + " bytes follow the response " + data);
    }
    return converter(data).getMethod("write", data.getClass(), short.class)
        .invoke(null, data, chosen);
  }

  void disconnect(String address) {
    Utils.closeQuietly(connections.remove(address), address);
  }

  static ApiKeys key(String api) {
    return Arrays.stream(ApiKeys.values()).filter(key -> key.name.equals(api)).findAny().get();
  }

  static ApiMessage parse(String api, short version, JsonNode body) throws Exception {
    return (ApiMessage) converter(key(api).messageType.newRequest())
        .getMethod("read", JsonNode.class, short.class).invoke(null, body, version);
  }

  private static Class<?> converter(ApiMessage message) throws ClassNotFoundException {
    return Class.forName(message.getClass().getName() + "JsonConverter");
  }

  private static ByteBuffer serialize(RequestHeader header, ApiMessage body) {
    return RequestUtils.serialize(header.data(), header.headerVersion(), body, header.apiVersion());
  }

  private static ApiMessage envelope(ByteBuffer request, JsonNode forwarded) throws IOException {
    String[] parts = forwarded.get(0).asText().split(":", 2);
    var principal = new KafkaPrincipal(parts[0], parts[1]);
    return new EnvelopeRequestData().setRequestData(request)
        .setRequestPrincipal(new DefaultKafkaPrincipalBuilder(null, null).serialize(principal))
        .setClientHostAddress(InetAddress.getByName(forwarded.get(1).asText()).getAddress());
  }

  private void connect(String address) throws Exception {
    Socket socket = new Socket(Utils.getHost(address), Utils.getPort(address));
    socket.setSoTimeout(40_000);
    socket.setTcpNoDelay(true);
    if (client.getOrDefault("security.protocol", "").toString().endsWith("SSL")) {
      try (var tls = new DefaultSslEngineFactory()) {
        tls.configure(new ConfigDef().withClientSslSupport().parse(client));
        socket = tls.sslContext().getSocketFactory()
            .createSocket(socket, Utils.getHost(address), Utils.getPort(address), true);
      }
    }
    connections.put(address, socket);
    if (client.containsKey("sasl.mechanism")) {
      Sasl.logIn(client, request -> send(address, request));
    }
  }

  private ApiMessage send(String address, ApiMessage request) throws IOException {
    var header = new RequestHeader(ApiKeys.forId(request.apiKey()),
        request.highestSupportedVersion(), "tests", ++correlationId);
    return AbstractResponse.parseResponse(exchange(address, serialize(header, request)), header)
        .data();
  }

  private ByteBuffer exchange(String address, ByteBuffer request) throws IOException {
    Socket socket = connections.get(address);
    int size = request.remaining();
    socket.getOutputStream().write(ByteBuffer.allocate(4 + size).putInt(size).put(request).array());
    var input = new DataInputStream(socket.getInputStream());
    int responseSize = input.readInt();
    if (responseSize >> 24 == TLS_ALERT) {
      throw new IOException("the server answered a plaintext request with a TLS alert");
    }
    byte[] response = new byte[responseSize];
    input.readFully(response);
    return ByteBuffer.wrap(response);
  }
}
