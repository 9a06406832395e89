#include "client/common/text/address_text.h"

#include <gtest/gtest.h>

namespace kvorum {
namespace {

TEST(AddressTextTest, SplitsEverySpelling) {
  struct Case {
    std::string_view text;
    AddressParts parts;
  };
  for (const Case& expected : {
           Case{"example:7400", {"example", "7400", false}},
           Case{"example", {"example", std::nullopt, false}},
           Case{"example:", {"example", "", false}},
           Case{":7400", {"", "7400", false}},
           Case{"[::1]:7400", {"::1", "7400", true}},
           Case{"[fe80::1%eth0]", {"fe80::1%eth0", std::nullopt, true}},
           Case{"::1:7400", {"::1", "7400", false}},
           Case{"[]:7400", {"", "7400", true}},
           Case{"[", {"[", std::nullopt, false}},
           Case{"", {"", std::nullopt, false}},
       }) {
    const AddressParts parts = SplitHostPort(expected.text);
    EXPECT_EQ(parts.host, expected.parts.host) << expected.text;
    EXPECT_EQ(parts.port, expected.parts.port) << expected.text;
    EXPECT_EQ(parts.has_brackets, expected.parts.has_brackets) << expected.text;
  }
}

TEST(AddressTextTest, PutsOnlyIpv6AddressesInBrackets) {
  EXPECT_EQ(JoinHostPort("example", 7400), "example:7400");
  EXPECT_EQ(JoinHostPort("10.0.0.1", 0), "10.0.0.1:0");
  EXPECT_EQ(JoinHostPort("::1", 7400), "[::1]:7400");
}

}  // namespace
}  // namespace kvorum
