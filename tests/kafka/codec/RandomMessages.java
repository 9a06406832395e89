import java.lang.reflect.Method;
import java.lang.reflect.ParameterizedType;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.protocol.Message;
import org.apache.kafka.common.protocol.types.BoundField;
import org.apache.kafka.common.protocol.types.Field;
import org.apache.kafka.common.protocol.types.Schema;
import org.apache.kafka.common.protocol.types.TaggedFields;

/** Fills Kafka's generated classes with random values, guided by their schemas. */
final class RandomMessages {
  private final Random random;

  RandomMessages(long seed) {
    random = new Random(seed);
  }

  /** Sets the fields that `version` has, and leaves some tagged fields at their defaults. */
  <T extends Message> T fill(T message, short version) throws ReflectiveOperationException {
    Schema schema = ((Schema[]) message.getClass().getField("SCHEMAS").get(null))[version];
    for (BoundField bound : schema.fields()) {
      if (bound.def.type instanceof TaggedFields tagged) {
        for (Field field : tagged.fields().values()) {
          if (random.nextInt(3) > 0) {
            set(message, field, version);
          }
        }
      } else {
        set(message, bound.def, version);
      }
    }
    return message;
  }

  private void set(Message message, Field field, short version)
      throws ReflectiveOperationException {
    String name = "set" + field.name.replace("_", "");
    Method setter =
        Arrays.stream(message.getClass().getMethods())
            .filter(m -> m.getName().equalsIgnoreCase(name))
            .findFirst()
            .orElseThrow();
    Object value;
    if (field.type.isNullable() && !isRequiredRecords(field) && random.nextInt(4) == 0) {
      value = null;
    } else if (field.type.toString().equals("UINT16")) {
      value = random.nextInt(1 << 16);
    } else if (setter.getGenericParameterTypes()[0] instanceof ParameterizedType list) {
      value = items(new ArrayList<>(), list, version);
    } else {
      value = value(setter.getParameterTypes()[0], version);
    }
    setter.invoke(message, value);
  }

  // The schemas of older releases call every field of records nullable.
  private static boolean isRequiredRecords(Field field) {
    return field.name.equals("unaligned_records");
  }

  private Object items(Collection<Object> items, ParameterizedType type, short version)
      throws ReflectiveOperationException {
    for (int left = random.nextInt(4); left > 0; left--) {
      items.add(value((Class<?>) type.getActualTypeArguments()[0], version));
    }
    return items;
  }

  @SuppressWarnings("unchecked")
  private Object value(Class<?> type, short version) throws ReflectiveOperationException {
    return switch (type.getSimpleName()) {
      case "boolean", "Boolean" -> random.nextBoolean();
      case "byte", "Byte" -> (byte) random.nextInt();
      case "short", "Short" -> (short) random.nextInt();
      case "int", "Integer" -> random.nextInt();
      case "long", "Long" -> random.nextLong();
      case "double" -> random.nextGaussian() * 1e9;
      case "String" -> text();
      case "Uuid" -> new Uuid(random.nextLong(), random.nextLong());
      case "byte[]" -> bytes();
      case "ByteBuffer" -> ByteBuffer.wrap(bytes());
      case "BaseRecords" -> Kafka.memoryRecords(bytes());
      default -> {
        Object created = type.getConstructor().newInstance();
        yield created instanceof Message message
            ? fill(message, version)
            : items(
                (Collection<Object>) created,
                (ParameterizedType) type.getGenericSuperclass(),
                version);
      }
    };
  }

  // Some lengths need a varint of two bytes.
  private int length() {
    return random.nextInt(10) == 0 ? 120 + random.nextInt(20) : random.nextInt(6);
  }

  private String text() {
    List<String> characters = List.of("a", "Z", "-", "\0", "\u00e9", "\u20ac", "\ud83d\ude00");
    StringBuilder text = new StringBuilder();
    for (int left = length(); left > 0; left--) {
      text.append(characters.get(random.nextInt(characters.size())));
    }
    return text.toString();
  }

  private byte[] bytes() {
    byte[] bytes = new byte[length()];
    random.nextBytes(bytes);
    return bytes;
  }
}
