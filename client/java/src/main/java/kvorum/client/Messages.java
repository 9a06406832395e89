package kvorum.client;

import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import io.grpc.Status.Code;
import java.util.List;
import kvorum.v1.Common.ResponseHeader;
import kvorum.v1.Error.ErrorReason;

/** Accesses the fields that all requests, or all responses, have in common. */
final class Messages {
  private static final int MAX_REQUEST_BYTES = (4 << 20) + (256 << 10);

  private Messages() {}

  /** Returns the value of a field, or null if the message's type has no such field. */
  static Object get(Message message, String name) {
    FieldDescriptor field = message.getDescriptorForType().findFieldByName(name);
    return field == null ? null : message.getField(field);
  }

  @SuppressWarnings("unchecked") // a message's builder builds the same type
  static <M extends Message> M with(M message, String name, Object value) {
    FieldDescriptor field = message.getDescriptorForType().findFieldByName(name);
    return (M) message.toBuilder().setField(field, value).build();
  }

  static ResponseHeader header(Message response) {
    return (ResponseHeader) get(response, "header");
  }

  /**
   * Rejects requests that no controller accepts, and text that protobuf would silently send as "?".
   */
  static void validate(Message request) {
    validateText("", request);
    int size = request.getSerializedSize();
    if (size > MAX_REQUEST_BYTES) {
      throw KvorumException.local(Code.INVALID_ARGUMENT, ErrorReason.REQUEST_TOO_LARGE,
          "the request has " + size + " bytes, and a controller takes " + MAX_REQUEST_BYTES);
    }
  }

  private static void validateText(String name, Object value) {
    if (value instanceof Message message) {
      message.getAllFields().forEach((field, inner) -> validateText(field.getName(), inner));
    } else if (value instanceof List<?> items) {
      items.forEach(item -> validateText(name, item));
    } else if (value instanceof String text && hasLoneSurrogate(text)) {
      throw KvorumException.local(Code.INVALID_ARGUMENT, ErrorReason.INVALID_REQUEST,
          name + " has half of a surrogate pair, which UTF-8 cannot hold");
    }
  }

  private static boolean hasLoneSurrogate(String text) {
    for (int i = 0; i < text.length(); ) {
      int point = text.codePointAt(i);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        return true;
      }
      i += Character.charCount(point);
    }
    return false;
  }
}
