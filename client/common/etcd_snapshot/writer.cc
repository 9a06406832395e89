#include "client/common/etcd_snapshot/writer.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <tuple>

#include "client/common/etcd_snapshot/format.h"
#include "client/common/text/wire_format.h"

namespace kvorum::etcd_snapshot {
// Not anonymous, because Writer::Impl has members of these types.
inline namespace writer_parts {

constexpr uint64_t kPageBytes = 4096;
// A leaf spans several pages, because one page each would waste half the file for values of 2 KiB.
constexpr size_t kLeafBytes = 8 * kPageBytes;
constexpr size_t kMaxChildren = 100;
constexpr uint64_t kFreeListPage = 2;
constexpr uint64_t kRootPage = 3;
constexpr uint64_t kMetaBucketPage = 4;
constexpr uint64_t kFirstBucketPage = 5;

void AppendLittleEndian(std::string& out, uint64_t value, int bytes) {
  for (int i = 0; i < bytes; ++i) {
    out += static_cast<char>(value >> (8 * i));
  }
}

std::string BigEndianBytes(uint64_t value) {
  std::string out;
  AppendLittleEndian(out, value, 8);
  std::reverse(out.begin(), out.end());
  return out;
}

std::string RevisionBytes(int64_t revision, uint64_t index) {
  return BigEndianBytes(static_cast<uint64_t>(revision)) + '_' + BigEndianBytes(index);
}

// Stands in for a string in order to measure a message without copying it.
struct ByteCounter {
  size_t count = 0;
  void operator+=(std::string_view bytes) { count += bytes.size(); }
};

template <typename Out>
void AppendMessage(Out& out, const Key& key) {
  if (key.key.empty()) {
    return;  // the revision marker
  }
  wire_format::AppendBytes(kKeyField, key.key, out);
  wire_format::AppendNumber(kCreateField, key.create_revision, out);
  wire_format::AppendNumber(kModField, key.mod_revision, out);
  wire_format::AppendNumber(kVersionField, key.version, out);
  if (!key.value.empty()) {
    wire_format::AppendBytes(kValueField, key.value, out);
  }
  wire_format::AppendNumber(kLeaseField, key.lease, out);
}

template <typename Out>
void AppendMessage(Out& out, const Lease& lease) {
  wire_format::AppendNumber(kIdField, lease.id, out);
  wire_format::AppendNumber(kTtlField, lease.ttl_seconds, out);
}

// The position among all keys serves as the index within the revision. It only has to be unique.
std::string RowKey(const Key& key, size_t position) {
  std::string bytes = RevisionBytes(key.mod_revision, position);
  return key.key.empty() ? bytes + kDeletionMark : bytes;
}

std::string RowKey(const Lease& lease, size_t /*position*/) {
  return BigEndianBytes(static_cast<uint64_t>(lease.id));
}

struct RowOrder {
  bool operator()(const Key& a, const Key& b) const {
    return std::tie(a.mod_revision, a.key) < std::tie(b.mod_revision, b.key);
  }
  bool operator()(const Lease& a, const Lease& b) const {
    return static_cast<uint64_t>(a.id) < static_cast<uint64_t>(b.id);
  }
};

uint64_t PagesFor(size_t bytes) { return (bytes + kPageBytes - 1) / kPageBytes; }

// Builds one page and its overflow pages.
class PageBuilder {
 public:
  PageBuilder(uint64_t id, PageType type, size_t count) : id_(id), type_(type), count_(count) {}

  void AddRow(std::string_view key, std::string_view value, uint32_t flags = 0) {
    const size_t offset = DataOffset();
    AppendLittleEndian(elements_, flags, 4);
    AppendLittleEndian(elements_, offset, 4);
    AppendLittleEndian(elements_, key.size(), 4);
    AppendLittleEndian(elements_, value.size(), 4);
    AddData(key);
    AddData(value);
  }

  void AddBucket(std::string_view name, uint64_t root) {
    std::string header;
    AppendLittleEndian(header, root, 8);
    header.resize(kBucketHeaderBytes);
    AddRow(name, header, kBucketFlag);
  }

  void AddChild(std::string_view first_key, uint64_t page) {
    AppendLittleEndian(elements_, DataOffset(), 4);
    AppendLittleEndian(elements_, first_key.size(), 4);
    AppendLittleEndian(elements_, page, 8);
    AddData(first_key);
  }

  void AddData(std::string_view bytes) { data_ += bytes; }

  void AppendTo(std::string& out) const {
    const uint64_t pages = PagesFor(kPageHeaderBytes + elements_.size() + data_.size());
    const size_t end = out.size() + pages * kPageBytes;
    out.reserve(end);
    AppendLittleEndian(out, id_, 8);
    AppendLittleEndian(out, static_cast<uint16_t>(type_), 2);
    AppendLittleEndian(out, count_, 2);
    AppendLittleEndian(out, pages - 1, 4);
    out.append(elements_).append(data_).resize(end);
  }

 private:
  size_t DataOffset() const { return count_ * kElementBytes - elements_.size() + data_.size(); }

  const uint64_t id_;
  const PageType type_;
  const size_t count_;
  std::string elements_;
  std::string data_;
};

// Lays out and writes the B+ tree of one bucket: first the leaves, then each level of branches.
template <typename Row>
class TreeWriter {
 public:
  // The rows form a heap, because heapsort can be paused after any row.
  void Add(const Row& row) {
    rows_.push_back(row);
    std::push_heap(rows_.begin(), rows_.end(), RowOrder());
    ++unsorted_;
  }

  // Continues the layout, and deducts the work from `budget`. Returns true once it is complete.
  bool Prepare(uint64_t first_page, size_t& budget) {
    for (; budget > 0 && unsorted_ > 0; --budget, --unsorted_) {
      std::pop_heap(rows_.begin(), rows_.begin() + static_cast<ptrdiff_t>(unsorted_), RowOrder());
    }
    end_page_ = std::max(end_page_, first_page);
    while (budget > 0 && !is_prepared_) {
      budget -= std::min(budget, PlaceLeaf());
      if (placed_rows_ == rows_.size()) {
        PlaceBranches();
        is_prepared_ = true;
      }
    }
    return is_prepared_;
  }

  uint64_t root_page() const { return nodes_.back().page; }
  uint64_t end_page() const { return end_page_; }

  // Appends the next node. Returns false if all have been written.
  bool AppendNext(std::string& out) {
    if (written_nodes_ == nodes_.size()) {
      return false;
    }
    const Node& node = nodes_[written_nodes_++];
    PageBuilder page(node.page, node.type, node.count);
    std::string message;
    for (size_t i = node.first; i < node.first + node.count; ++i) {
      if (node.type == PageType::kBranch) {
        page.AddChild(KeyAt(nodes_[i].first_row), nodes_[i].page);
      } else {
        message.clear();
        AppendMessage(message, rows_[i]);
        page.AddRow(KeyAt(i), message);
      }
    }
    page.AppendTo(out);
    return true;
  }

 private:
  struct Node {
    PageType type;
    uint64_t page;
    size_t first;  // an index into rows_ for a leaf, and into nodes_ for a branch
    size_t count;
    size_t first_row;
  };

  std::string KeyAt(size_t row) const { return RowKey(rows_[row], row); }

  // Returns the number of rows in the new leaf.
  size_t PlaceLeaf() {
    const size_t first = placed_rows_;
    size_t bytes = kPageHeaderBytes;
    for (; placed_rows_ < rows_.size(); ++placed_rows_) {
      ByteCounter row{kElementBytes + KeyAt(placed_rows_).size()};
      AppendMessage(row, rows_[placed_rows_]);
      if (placed_rows_ > first && bytes + row.count > kLeafBytes) {
        break;
      }
      bytes += row.count;
    }
    nodes_.push_back({PageType::kLeaf, end_page_, first, placed_rows_ - first, first});
    end_page_ += PagesFor(bytes);
    return placed_rows_ - first;
  }

  // Divides each level evenly, because bbolt panics when it rebalances a branch with one child.
  void PlaceBranches() {
    static_assert(kPageHeaderBytes + kMaxChildren * (kElementBytes + kRevisionBytes + 1) <=
                  kPageBytes);
    for (size_t level = 0; nodes_.size() - level > 1;) {
      const size_t children = nodes_.size() - level;
      const size_t parents = (children + kMaxChildren - 1) / kMaxChildren;
      for (size_t i = 0; i < parents; ++i) {
        const size_t first = level + children * i / parents;
        const size_t end = level + children * (i + 1) / parents;
        nodes_.push_back(
            {PageType::kBranch, end_page_++, first, end - first, nodes_[first].first_row});
      }
      level += children;
    }
  }

  std::deque<Row> rows_;  // not a vector, whose growth would copy all rows in one call
  std::deque<Node> nodes_;
  size_t unsorted_ = 0;
  size_t placed_rows_ = 0;
  size_t written_nodes_ = 0;
  uint64_t end_page_ = 0;
  bool is_prepared_ = false;
};

// The rows of a bucket that is written as one leaf.
using SmallBucket = std::map<std::string, std::string>;

void AppendLeaf(uint64_t id, const SmallBucket& rows, std::string& out) {
  PageBuilder page(id, PageType::kLeaf, rows.size());
  for (const auto& [key, value] : rows) {
    page.AddRow(key, value);
  }
  page.AppendTo(out);
}

uint64_t PagesOfLeaf(const SmallBucket& rows) {
  size_t bytes = kPageHeaderBytes;
  for (const auto& [key, value] : rows) {
    bytes += kElementBytes + key.size() + value.size();
  }
  return PagesFor(bytes);
}

// etcd searches a user's roles by bisection.
std::string MessageOfUser(User user) {
  std::ranges::sort(user.roles);
  std::string message;
  wire_format::AppendBytes(kNameField, user.name, message);
  wire_format::AppendBytes(kPasswordField, user.password, message);
  for (const std::string_view role : user.roles) {
    wire_format::AppendBytes(kRolesField, role, message);
  }
  std::string options;
  wire_format::AppendNumber(1, user.has_no_password ? 1 : 0, options);
  wire_format::AppendBytes(kOptionsField, options, message);
  return message;
}

std::string MessageOfRole(const Role& role) {
  std::string message;
  wire_format::AppendBytes(kNameField, role.name, message);
  for (const Role::Permission& permission : role.permissions) {
    std::string item;
    wire_format::AppendNumber(kTypeField,
                              !permission.writes ? kRead
                              : permission.reads ? kReadWrite
                                                 : kWrite,
                              item);
    wire_format::AppendBytes(kStartField, permission.key, item);
    if (!permission.range_end.empty()) {
      wire_format::AppendBytes(kEndField, permission.range_end, item);
    }
    wire_format::AppendBytes(kPermissionsField, item, message);
  }
  return message;
}

}  // namespace writer_parts

class Writer::Impl {
 public:
  explicit Impl(int64_t revision) : revision_(revision) {
    EVP_DigestInit_ex(hash_.get(), EVP_sha256(), nullptr);
    // etcdutl takes the revision from the last row, for `status` and for --bump-revision. So the
    // file has a deletion of the empty key at its revision, which no client can observe.
    if (revision > 1) {
      keys.Add(Key{.key = {}, .value = {}, .mod_revision = revision});
    }
  }

  std::string Next(size_t max_bytes) {
    std::string chunk;
    while (chunk.size() < max_bytes && (sent_ < buffer_.size() || Refill())) {
      const size_t count = std::min(max_bytes - chunk.size(), buffer_.size() - sent_);
      chunk.append(buffer_, sent_, count);
      sent_ += count;
    }
    return chunk;
  }

  // Returns the page after the small buckets, which precede the two trees.
  uint64_t first_tree_page() const {
    uint64_t page = kFirstBucketPage;
    for (const auto& [name, rows] : auth_buckets) {
      page += PagesOfLeaf(rows);
    }
    return page;
  }

  TreeWriter<Key> keys;
  TreeWriter<Lease> leases;
  std::map<std::string_view, SmallBucket> auth_buckets;  // their names sort before the others

 private:
  // Replaces the buffer with the next part of the file. Returns false at the end.
  bool Refill() {
    buffer_.clear();
    sent_ = 0;
    if (!hash_) {
      return false;
    }
    if (!has_started_) {
      has_started_ = true;
      AppendFixedPages();
    } else if (!keys.AppendNext(buffer_) && !leases.AppendNext(buffer_)) {
      buffer_.resize(kHashBytes);
      EVP_DigestFinal_ex(hash_.get(), reinterpret_cast<unsigned char*>(buffer_.data()), nullptr);
      hash_.reset();
      return true;
    }
    EVP_DigestUpdate(hash_.get(), buffer_.data(), buffer_.size());
    return true;
  }

  void AppendFixedPages() {
    for (const uint64_t id : {0U, 1U}) {
      std::string meta;
      for (const uint64_t field : std::array<uint64_t, 4>{kMagic, kFormatVersion, kPageBytes, 0}) {
        AppendLittleEndian(meta, field, 4);
      }
      for (const uint64_t field : {kRootPage, uint64_t{0}, kFreeListPage, leases.end_page(), id}) {
        AppendLittleEndian(meta, field, 8);
      }
      AppendLittleEndian(meta, MetaChecksum(meta), 8);
      PageBuilder page(id, PageType::kMeta, 0);
      page.AddData(meta);
      page.AppendTo(buffer_);
    }
    PageBuilder(kFreeListPage, PageType::kFreeList, 0).AppendTo(buffer_);

    PageBuilder root(kRootPage, PageType::kLeaf, auth_buckets.size() + 3);
    std::string leaves;
    for (const auto& [name, rows] : auth_buckets) {
      const uint64_t page = kFirstBucketPage + leaves.size() / kPageBytes;
      root.AddBucket(name, page);
      AppendLeaf(page, rows, leaves);
    }
    root.AddBucket(kKeyBucket, keys.root_page());
    root.AddBucket(kLeaseBucket, leases.root_page());
    root.AddBucket(kMetaBucket, kMetaBucketPage);
    root.AppendTo(buffer_);

    PageBuilder meta(kMetaBucketPage, PageType::kLeaf, 2);
    meta.AddRow(kFinishedCompaction, RevisionBytes(revision_, 0));
    meta.AddRow(kScheduledCompaction, RevisionBytes(revision_, 0));
    meta.AppendTo(buffer_);
    buffer_ += leaves;
  }

  const int64_t revision_;
  // Null once the hash has been written.
  std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash_{EVP_MD_CTX_new(), EVP_MD_CTX_free};
  bool has_started_ = false;
  std::string buffer_;
  size_t sent_ = 0;  // of buffer_
};

Writer::Writer(int64_t revision) : impl_(std::make_unique<Impl>(revision)) {}

Writer::~Writer() = default;

void Writer::Add(const Key& key) { impl_->keys.Add(key); }

void Writer::Add(const Lease& lease) { impl_->leases.Add(lease); }

void Writer::EnableAuthentication(const Accounts& accounts) {
  impl_->auth_buckets[kAuthBucket] = {{std::string(kAuthEnabled), "\x01"},
                                      {std::string(kAuthRevision), BigEndianBytes(1)}};
  SmallBucket& users = impl_->auth_buckets[kUserBucket];
  for (const User& user : accounts.users) {
    users.emplace(user.name, MessageOfUser(user));
  }
  SmallBucket& roles = impl_->auth_buckets[kRoleBucket];
  for (const Role& role : accounts.roles) {
    roles.emplace(role.name, MessageOfRole(role));
  }
}

bool Writer::Prepare(size_t max_items) {
  return impl_->keys.Prepare(impl_->first_tree_page(), max_items) &&
         impl_->leases.Prepare(impl_->keys.end_page(), max_items);
}

uint64_t Writer::size() const { return impl_->leases.end_page() * kPageBytes + kHashBytes; }

std::string Writer::Next(size_t max_bytes) { return impl_->Next(max_bytes); }

}  // namespace kvorum::etcd_snapshot
