import com.google.protobuf.ByteString;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import kvorum.client.Kvorum;
import kvorum.client.KvorumException;

/** The load of library_bench.py on the Java library, with one thread for each caller. */
public final class Load {
  private static final ByteString VALUE = ByteString.copyFromUtf8("v".repeat(256));
  private static final int MAX_WARM_UP_SECONDS = 90;
  private static final int MAX_COMPILE_MILLIS_PER_SECOND = 100;

  private Load() {}

  /** Returns the elapsed seconds, without the time to start the threads. */
  private static double inParallel(int callers, Consumer<List<String>> work)
      throws InterruptedException {
    var gate = new CountDownLatch(1);
    List<Thread> threads = new ArrayList<>();
    for (int caller = 0; caller < callers; caller++) {
      List<String> keys = List.of("bench-a" + caller, "bench-b" + caller);
      threads.add(new Thread(() -> {
        try {
          gate.await();
          work.accept(keys);
        } catch (InterruptedException e) {
          Thread.currentThread().interrupt();
        }
      }));
    }
    threads.forEach(Thread::start);
    long begin = System.nanoTime();
    gate.countDown();
    for (Thread thread : threads) {
      thread.join();
    }
    return (System.nanoTime() - begin) / 1e9;
  }

  private static String measure(Consumer<String> call, int callers, double seconds)
      throws InterruptedException {
    var failed = new AtomicInteger();
    List<Long> all = Collections.synchronizedList(new ArrayList<>());
    long end = System.nanoTime() + (long) (seconds * 1e9);
    double elapsed = inParallel(callers, keys -> {
      List<Long> times = new ArrayList<>();
      for (long start = System.nanoTime(); start - end < 0; start = System.nanoTime()) {
        try {
          call.accept(keys.get(times.size() % 2));
          times.add(System.nanoTime() - start);
        } catch (KvorumException e) {
          failed.incrementAndGet();
        }
      }
      all.addAll(times);
    });
    Collections.sort(all);
    return all.size() / elapsed + " " + all.get(all.size() / 2) / 1e6 + " "
        + all.get((int) (all.size() * 0.99)) / 1e6 + " " + failed;
  }

  /** Runs the load until the JIT compiler is nearly idle, because it competes for the cores. */
  private static void warmUp(Consumer<String> call, int callers) throws InterruptedException {
    var compiler = ManagementFactory.getCompilationMXBean();
    // The time counts when a compilation ends, so one quiet second is not enough.
    for (int second = 0, quiet = 0; second < MAX_WARM_UP_SECONDS && quiet < 3; second++) {
      long before = compiler.getTotalCompilationTime();
      measure(call, callers, 1);
      long spent = compiler.getTotalCompilationTime() - before;
      quiet = spent < MAX_COMPILE_MILLIS_PER_SECOND ? quiet + 1 : 0;
    }
  }

  public static void main(String[] args) throws InterruptedException {
    int callers = Integer.parseInt(args[2]);
    try (var client = Kvorum.connect(args[0])) {
      Consumer<String> put = key -> client.put(key, VALUE);
      Consumer<String> call = args[1].equals("put") ? put : client::get;
      inParallel(callers, keys -> keys.forEach(put));
      warmUp(call, callers);
      System.out.println(measure(call, callers, Double.parseDouble(args[3])));
    }
  }
}
