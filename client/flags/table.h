#pragma once

#include <ostream>
#include <string>
#include <vector>

namespace kvorum::client::cli {

// Prints rows under fixed headings. Each column is as wide as its widest cell.
class Table {
 public:
  // A leading '>' in a heading aligns its column to the right, and is not printed.
  explicit Table(std::vector<std::string> headings);

  // Escapes control characters in the cells. REQUIRES: as many cells as headings.
  void Add(std::vector<std::string> cells);
  void Print(std::ostream& out) const;

 private:
  std::vector<bool> right_;
  std::vector<std::vector<std::string>> rows_;  // the first holds the headings
};

}  // namespace kvorum::client::cli
