package kvorum.client;

import io.grpc.MethodDescriptor;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import kvorum.v1.SessionServiceGrpc;

/** The methods that a controller has served. Owned by Endpoints. Thread-safe. */
final class ServedMethods {
  private final Set<String> served = ConcurrentHashMap.newKeySet();

  void add(MethodDescriptor<?, ?> method) {
    served.add(keyOf(method));
  }

  /**
   * Makes a proxy's refusal of a served method transient, because a proxy can answer anything while
   * it restarts. Returns any other error unchanged.
   */
  KvorumException review(MethodDescriptor<?, ?> method, KvorumException error) {
    boolean isDoubtful =
        !error.isFromController() && error.isRefusal() && served.contains(keyOf(method));
    return isDoubtful ? error.asRetriable() : error;
  }

  // A controller that opens sessions has all methods of their service.
  private static String keyOf(MethodDescriptor<?, ?> method) {
    return SessionServiceGrpc.SERVICE_NAME.equals(method.getServiceName())
        ? SessionServiceGrpc.SERVICE_NAME
        : method.getFullMethodName();
  }
}
