import java.util.Scanner;
import java.util.concurrent.CompletableFuture;
import org.apache.pulsar.metadata.api.MetadataStoreConfig;
import org.apache.pulsar.metadata.api.extended.MetadataStoreExtended;
import org.apache.pulsar.metadata.bookkeeper.PulsarLedgerIdGenerator;

/** Prints "id NUMBER" with a new ledger id for each line of input. Usage: LedgerIds URL */
public final class LedgerIds {
  private LedgerIds() {}

  public static void main(String[] arguments) throws Exception {
    var store = MetadataStoreExtended.create(arguments[0], MetadataStoreConfig.builder().build());
    var generator = new PulsarLedgerIdGenerator(store, "/ledgers");
    for (var input = new Scanner(System.in); input.hasNextLine(); input.nextLine()) {
      var id = new CompletableFuture<Long>();
      generator.generateLedgerId((code, result) -> id.complete(result));
      System.out.println("id " + id.join());
    }
    System.exit(0);
  }
}
