kvorum_library(kvorum_text DEPS fmt::fmt protobuf::libprotobuf)
