import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.regex.Pattern;
import javax.security.auth.callback.Callback;
import javax.security.auth.callback.NameCallback;
import javax.security.auth.callback.PasswordCallback;
import org.apache.kafka.common.message.SaslAuthenticateRequestData;
import org.apache.kafka.common.message.SaslAuthenticateResponseData;
import org.apache.kafka.common.message.SaslHandshakeRequestData;
import org.apache.kafka.common.message.SaslHandshakeResponseData;
import org.apache.kafka.common.protocol.ApiMessage;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.security.scram.internals.ScramMechanism;
import org.apache.kafka.common.security.scram.internals.ScramSaslClient;

/** Logs in on a connection of Wire. Kafka's own SCRAM client also verifies the server. */
final class Sasl {
  private static final Pattern LOGIN = Pattern.compile("username=\"(.*)\" password=\"(.*)\"");

  /** Sends a request on the connection and returns the response. */
  interface Channel {
    ApiMessage send(ApiMessage request) throws IOException;
  }

  private Sasl() {}

  static void logIn(Map<String, Object> client, Channel channel) throws Exception {
    String mechanism = (String) client.get("sasl.mechanism");
    var login = LOGIN.matcher((String) client.get("sasl.jaas.config")).results().findAny().get();
    check(((SaslHandshakeResponseData) channel.send(
        new SaslHandshakeRequestData().setMechanism(mechanism))).errorCode());
    if (mechanism.equals("PLAIN")) {
      String token = "\0" + login.group(1) + "\0" + login.group(2);
      authenticate(channel, token.getBytes(StandardCharsets.UTF_8));
      return;
    }
    var scram = new ScramSaslClient(ScramMechanism.forMechanismName(mechanism), callbacks -> {
      for (Callback callback : callbacks) {
        if (callback instanceof NameCallback name) {
          name.setName(login.group(1));
        } else if (callback instanceof PasswordCallback password) {
          password.setPassword(login.group(2).toCharArray());
        }
      }
    });
    byte[] token = scram.evaluateChallenge(new byte[0]);
    while (!scram.isComplete()) {
      token = scram.evaluateChallenge(authenticate(channel, token));
    }
  }

  private static byte[] authenticate(Channel channel, byte[] token) throws IOException {
    var response = (SaslAuthenticateResponseData) channel.send(
        new SaslAuthenticateRequestData().setAuthBytes(token));
    check(response.errorCode());
    return response.authBytes();
  }

  private static void check(short errorCode) {
    Errors.forCode(errorCode).maybeThrow();
  }
}
