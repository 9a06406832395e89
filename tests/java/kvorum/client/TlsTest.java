package kvorum.client;

import static kvorum.client.Fixtures.assertContains;
import static kvorum.client.Fixtures.getOf;
import static kvorum.client.Fixtures.parse;
import static kvorum.client.Fixtures.putOf;
import static kvorum.client.Fixtures.refusal;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import kvorum.v1.Error.ErrorReason;
import kvorum.v1.Stream.SubscribeRequest;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Tests mutual TLS with a real controller that enforces permissions. */
public class TlsTest {
  @RegisterExtension final LocalCluster cluster = new LocalCluster();

  @BeforeEach
  public void makeCertificates() throws Exception {
    for (String folder : List.of("ours", "theirs")) {
      cluster.run("kvorumctl tls dev-certificates " + folder + " --users guest --hosts "
          + cluster.host + ",tunnel.test");
    }
  }

  private TlsOptions of(String folder) {
    return TlsOptions.in(cluster.path(folder));
  }

  private ControllerClient as(TlsOptions options) {
    return cluster.connect(Endpoints.tls(cluster.endpoint(1), options));
  }

  private void startSecured() throws Exception {
    cluster.start(
        1, "--tls-directory ours/controller-1 --authorization on --super-users User:admin");
    as(of("ours/admin")).putEntry(putOf("k"));
  }

  private KvorumException refusalOf(ControllerClient client) {
    return refusal(() -> client.withEndpoint(cluster.endpoint(1)).getEntry(getOf("k")));
  }

  private void assertFault(String expected, TlsOptions options) {
    assertContains(expected, assertThrows(IllegalArgumentException.class, () -> as(options)));
  }

  @Test
  public void bothSidesAreChecked() throws Exception {
    startSecured();
    TlsOptions admin = of("ours/admin");
    TlsOptions stranger = of("theirs/admin");
    as(admin.withServerName("tunnel.test")).getEntry(getOf("k"));
    assertContains("other.test", refusalOf(as(admin.withServerName("other.test"))));
    for (var client : List.of(cluster.client,
        as(new TlsOptions(admin.certificate(), admin.key(), stranger.authorities(), "")),
        as(new TlsOptions(stranger.certificate(), stranger.key(), admin.authorities(), "")))) {
      assertContains("no connection", refusalOf(client));
    }
    var asBroker = parse(SubscribeRequest.class, "broker_id: 1");
    try (var watcher = new MetadataWatcher(as(of("ours/guest")), asBroker, commit -> { })) {
      assertContains("AUTHORIZATION_FAILED", Fixtures.failureOf(watcher.start().ended()));
    }
  }

  @Test
  public void environmentNamesTheEndpointsAndTheFiles() throws Exception {
    startSecured();
    var variables = Map.of("KVORUM_ENDPOINTS", cluster.endpoints(),
        "KVORUM_TLS_DIRECTORY", cluster.path("ours/admin").toString());
    cluster.connect(Endpoints.fromEnvironment(variables)).getEntry(getOf("k"));
    try (var defaults = Endpoints.fromEnvironment(Map.of("KVORUM_ENDPOINTS", ""))) {
      assertEquals(List.of("localhost:7400"), defaults.configured());
    }
  }

  @Test
  public void neverFallsBackToPlaintext() throws Exception {
    cluster.start(1);
    cluster.client.putEntry(putOf("k"));
    assertContains("kvorumctl tls check", refusalOf(as(of("ours/admin"))));
  }

  @Test
  public void renewedFilesCountOnceTheyFitTogether() throws Exception {
    startSecured();
    ControllerClient client = as(of("ours/guest"));
    cluster.run("cp ours/admin/tls.crt ours/guest/tls.crt");
    assertEquals(ErrorReason.ENTRY_AUTHORIZATION_FAILED, refusalOf(client).reason());
    cluster.run("openssl pkey -traditional -in ours/admin/tls.key -out ours/guest/tls.key");
    cluster.kill(1);
    cluster.launch(1);
    client.getEntry(getOf("k"));
  }

  @Test
  public void filesAreUnderstoodOrTheirFaultIsNamed() throws Exception {
    TlsOptions guest = of("ours/guest");
    cluster.run("cp ours/admin/tls.key ours/guest/tls.key");
    assertFault("tls.key: it does not belong", guest);
    cluster.run("openssl req -x509 -newkey rsa:2048 -subj /CN=x -passout pass:word -keyout locked"
        + " -out ours/guest/tls.crt");
    cluster.run("cp locked ours/guest/tls.key");
    assertFault("tls.key: it needs a passphrase", guest);
    cluster.run("openssl pkey -traditional -in locked -passin pass:word -out ours/guest/tls.key");
    for (Path file : List.of(guest.key(), guest.certificate())) { // as Notepad saves them
      Files.writeString(file, "\ufeff" + Files.readString(file).replace("\n", "\r\n"));
    }
    as(guest);
    Files.writeString(guest.authorities(), "");
    assertFault("ca.crt: it holds no certificate", guest);
    assertFault("nobody/tls.crt: it cannot be read", of("nobody"));
  }
}
