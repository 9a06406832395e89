#pragma once

#include <span>
#include <string_view>

#include "tests/fuzz/soundness.h"

namespace kvorum::fuzz {

// One of our parsers, with a check of the properties that must hold for any input.
struct Parser {
  std::string_view name;  // also the name of its folder in corpus/
  FaultFinder find_fault;
};

std::span<const Parser> Parsers();

}  // namespace kvorum::fuzz
