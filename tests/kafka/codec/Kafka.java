import java.lang.reflect.Constructor;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import org.apache.kafka.metadata.MetadataRecordSerde;
import org.apache.kafka.raft.Batch;
import org.apache.kafka.raft.internals.RecordsIterator;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.snapshot.RecordsSnapshotReader;

/** Reaches the classes of Kafka whose packages or signatures differ between releases. */
final class Kafka {
  private static final int MAX_BATCH_BYTES = 8 << 20;

  /** Returns the first of these classes that exists. The names are relative to org.apache.kafka. */
  static Class<?> find(String... names) throws ClassNotFoundException {
    for (String name : names) {
      try {
        return Class.forName("org.apache.kafka." + name);
      } catch (ClassNotFoundException absent) {
        continue;
      }
    }
    throw new ClassNotFoundException(String.join(", ", names));
  }

  static Method method(Class<?> type, String name, int parameters) {
    return Arrays.stream(type.getMethods())
        .filter(m -> m.getName().equals(name) && m.getParameterCount() == parameters)
        .findFirst()
        .orElseThrow(() -> new AssertionError(type + " has no method " + name));
  }

  static Object memoryRecords(byte[] bytes) throws ReflectiveOperationException {
    Class<?> type = find("common.record.internal.MemoryRecords", "common.record.MemoryRecords");
    return method(type, "readableRecords", 1).invoke(null, ByteBuffer.wrap(bytes));
  }

  /** Decodes batches as a broker reads its log, and checks their checksums. */
  static List<Batch<ApiMessageAndVersion>> readLog(byte[] bytes)
      throws ReflectiveOperationException {
    Constructor<?> constructor = RecordsIterator.class.getConstructors()[0];
    return drain(constructor.newInstance(readerArguments(constructor, bytes)));
  }

  /** Decodes a snapshot as a broker does, which requires its header. */
  static List<Batch<ApiMessageAndVersion>> readSnapshot(byte[] bytes)
      throws ReflectiveOperationException {
    Method of =
        Arrays.stream(RecordsSnapshotReader.class.getMethods())
            .filter(m -> m.getName().equals("of"))
            .findFirst()
            .orElseThrow();
    return drain(of.invoke(null, readerArguments(of, bytes)));
  }

  private static Object[] readerArguments(Executable reader, byte[] bytes)
      throws ReflectiveOperationException {
    Object records = memoryRecords(bytes);
    List<Object> arguments = new ArrayList<>();
    for (Class<?> type : reader.getParameterTypes()) {
      arguments.add(
          switch (type.getSimpleName()) {
            case "Records" -> records;
            case "RawSnapshotReader" ->
                Proxy.newProxyInstance(
                    type.getClassLoader(),
                    new Class<?>[] {type},
                    (self, called, values) -> called.getName().equals("records") ? records : null);
            case "RecordSerde" -> new MetadataRecordSerde();
            case "BufferSupplier" -> type.getMethod("create").invoke(null);
            case "int" -> MAX_BATCH_BYTES;
            case "boolean" -> true; // validate checksums
            default -> type.getConstructor().newInstance();
          });
    }
    return arguments.toArray();
  }

  @SuppressWarnings("unchecked")
  private static List<Batch<ApiMessageAndVersion>> drain(Object iterator) {
    List<Batch<ApiMessageAndVersion>> batches = new ArrayList<>();
    ((Iterator<Batch<ApiMessageAndVersion>>) iterator).forEachRemaining(batches::add);
    return batches;
  }
}
