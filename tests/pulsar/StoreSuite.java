import java.lang.reflect.Constructor;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.testng.IAnnotationTransformer;
import org.testng.ITestResult;
import org.testng.TestListenerAdapter;
import org.testng.TestNG;
import org.testng.annotations.DataProvider;
import org.testng.annotations.IConfigurationAnnotation;
import org.testng.annotations.ITestAnnotation;

/**
 * Runs the tests that Pulsar runs on every store, from its published jar, and then ProviderTest. It
 * replaces only their list of stores. Usage: StoreSuite ENDPOINTS [CLASS...]
 */
public final class StoreSuite implements IAnnotationTransformer {
  private static final String PACKAGE = "org.apache.pulsar.metadata.";
  private static final List<String> CLASSES = List.of("MetadataStoreTest",
      "MetadataStoreExtendedTest", "MetadataStoreBatchingTest", "MetadataStoreTableViewTest",
      "MetadataCacheTest", "CounterTest", "LockManagerTest", "LeaderElectionTest",
      "coordination.impl.LeaderElectionImplTest", "bookkeeper.EndToEndTest",
      "bookkeeper.LedgerManagerIteratorTest", "bookkeeper.LedgerUnderreplicationManagerTest",
      "bookkeeper.PulsarLayoutManagerTest", "bookkeeper.PulsarLedgerAuditorManagerTest",
      "bookkeeper.PulsarLedgerIdGeneratorTest", "bookkeeper.PulsarRegistrationClientTest",
      "bookkeeper.PulsarRegistrationManagerTest");
  /** Pulsar's other tests are about one particular store. */
  private static final Set<String> STORE_LISTS = Set.of("impl", "distributedImpl");
  private static final AtomicInteger NAMESPACE_COUNT = new AtomicInteger();

  static String endpoints;

  /** Gives each test its own namespace. */
  @DataProvider(name = "kvorum")
  public static Object[][] stores() {
    String url = "kvorum://" + endpoints + "/test-" + NAMESPACE_COUNT.incrementAndGet();
    Supplier<String> supplier = () -> url;
    return new Object[][] {{"Kvorum", supplier}};
  }

  @Override
  @SuppressWarnings("rawtypes") // as in the interface
  public void transform(ITestAnnotation test, Class type, Constructor constructor, Method method) {
    if (method != null && method.getDeclaringClass() != ProviderTest.class) {
      test.setEnabled(test.getEnabled() && STORE_LISTS.contains(test.getDataProvider()));
      test.setDataProvider("kvorum");
      test.setDataProviderClass(StoreSuite.class);
    }
  }

  /** The base classes would start ZooKeeper. */
  @Override
  @SuppressWarnings("rawtypes")
  public void transform(
      IConfigurationAnnotation step, Class type, Constructor constructor, Method method) {
    if (method.getDeclaringClass().getSimpleName().matches("BaseMetadata.*|TestRetrySupport")) {
      step.setEnabled(false);
    }
  }

  public static void main(String[] arguments) throws ClassNotFoundException {
    endpoints = arguments[0];
    List<Class<?>> classes = new ArrayList<>();
    for (String name : arguments.length > 1
        ? List.of(arguments).subList(1, arguments.length) : CLASSES) {
      classes.add(Class.forName(PACKAGE + name));
    }
    classes.add(ProviderTest.class);
    var results = new Results();
    var suite = new TestNG(/* useDefaultListeners= */ false);
    suite.setTestClasses(classes.toArray(Class<?>[]::new));
    suite.addListener(new StoreSuite());
    suite.addListener(results);
    suite.run();
    System.exit(suite.getStatus());
  }

  /** Prints one line for each test. */
  private static final class Results extends TestListenerAdapter {
    @Override
    public void onTestSuccess(ITestResult result) {
      print("PASSED", result);
    }

    @Override
    public void onTestFailure(ITestResult result) {
      print("FAILED", result);
    }

    @Override
    public void onTestSkipped(ITestResult result) {
      print("SKIPPED", result);
    }

    @Override
    public void onConfigurationFailure(ITestResult result) {
      print("FAILED", result);
    }

    private static void print(String outcome, ITestResult result) {
      System.out.printf("%s %s (%d ms)%n", outcome, result.getMethod().getQualifiedName(),
          result.getEndMillis() - result.getStartMillis());
      if (result.getThrowable() != null) {
        result.getThrowable().printStackTrace(System.out);
      }
    }
  }
}
