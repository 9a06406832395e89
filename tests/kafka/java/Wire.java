import com.fasterxml.jackson.databind.JsonNode;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.common.protocol.ApiKeys;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.requests.AbstractResponse;
import org.apache.kafka.common.requests.RequestHeader;
import org.apache.kafka.common.requests.RequestUtils;
import org.apache.kafka.common.utils.Utils;

/** Sends single requests of any version. Kafka's generated classes encode and decode them. */
final class Wire {
  private final Map<String, Socket> connections = new HashMap<>();
  private int correlationId;

  /** Uses the newest version if `version` is -1. Reports a lost connection as "disconnected". */
  Object call(String address, String api, int version, JsonNode body) throws Exception {
    ApiKeys key = key(api);
    short chosen = version < 0 ? key.latestVersion(false) : (short) version;
    var header = new RequestHeader(key, chosen, "tests", ++correlationId);
    ByteBuffer request = RequestUtils.serialize(
        header.data(), header.headerVersion(), parse(api, chosen, body), chosen);
    ByteBuffer response;
    try {
      response = exchange(address, request);
    } catch (IOException e) {
      Utils.closeQuietly(connections.remove(address), address);
      return Map.of("disconnected", true, "errorMessage", e.toString());
    }
    ApiMessage data = AbstractResponse.parseResponse(response, header).data();
    if (response.hasRemaining()) {
      throw new IllegalStateException(response.remaining() + " bytes follow the response " + data);
    }
    return converter(data).getMethod("write", data.getClass(), short.class)
        .invoke(null, data, chosen);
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

  private ByteBuffer exchange(String address, ByteBuffer request) throws IOException {
    Socket socket = connections.get(address);
    if (socket == null) {
      socket = new Socket(Utils.getHost(address), Utils.getPort(address));
      socket.setSoTimeout(40_000);
      socket.setTcpNoDelay(true);
      connections.put(address, socket);
    }
    int size = request.remaining();
    socket.getOutputStream().write(ByteBuffer.allocate(4 + size).putInt(size).put(request).array());
    var input = new DataInputStream(socket.getInputStream());
    byte[] response = new byte[input.readInt()];
    input.readFully(response);
    return ByteBuffer.wrap(response);
  }
}
