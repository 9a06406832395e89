#pragma once

#include <string>

#include "client/common/tls/certificate.h"

namespace kvorum::tls {

// Returns the subject as Kafka names a principal, which is the format of Java's
// X500Principal.getName(). Unlike `Certificate::subject`, it keeps characters beyond ASCII, escapes
// '=' and '#', and writes attributes that RFC 2253 does not name as an OID with a hexadecimal
// value.
std::string KafkaSubjectOf(const Certificate& certificate);

}  // namespace kvorum::tls
