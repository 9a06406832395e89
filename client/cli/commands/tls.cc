#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "client/cli/cli.h"
#include "client/cli/handshake.h"
#include "client/common/text/value_parser.h"
#include "client/common/tls/issue.h"

namespace kvorum::client::cli {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kCheckTimeout{2000};
constexpr char kAdmin[] = "admin";
constexpr int kMaxIdentities = 1000;

struct CheckArgs {
  std::vector<std::string> endpoints;
};

struct CertificateArgs {
  std::string directory;
  int controllers = 3;
  int brokers = 3;
  std::string hosts = "localhost,127.0.0.1";
  std::string users;
};

// What `tls check` has found out about one controller.
struct CheckedController {
  std::string endpoint;
  Handshake handshake;
  std::string principal;  // the caller's, as the controller says
  std::string refusal;    // of a call, behind a handshake that is all right
  ExitCode exit_code = ExitCode::kOk;
};

ExitCode ExitCodeOf(const Handshake& handshake) {
  switch (handshake.result) {
    case Handshake::Result::kAccepted:
      return ExitCode::kOk;
    case Handshake::Result::kUnreachable:
    case Handshake::Result::kSilent:
      return ExitCode::kUnavailable;
    case Handshake::Result::kNoTls:
      return ExitCode::kFailed;
    case Handshake::Result::kServerRefused:
    case Handshake::Result::kClientRefused:
      return ExitCode::kNotAllowed;
  }
  return ExitCode::kFailed;
}

CheckedController CheckController(const CommandContext& context, const tls::Identity* identity,
                                  const std::string& endpoint) {
  const milliseconds timeout = std::min(context.timeout, kCheckTimeout);
  CheckedController checked{.endpoint = endpoint};
  checked.handshake = TryHandshake(endpoint, identity, context.tls.server_name, timeout);
  checked.exit_code = ExitCodeOf(checked.handshake);
  if (checked.exit_code != ExitCode::kOk) {
    return checked;
  }
  const auto answer = context.client->DescribeQuorum({}, {timeout, endpoint});
  if (answer.ok()) {
    checked.principal = answer->security().principal();
  } else if (ExitCodeFor(answer.error()) == ExitCode::kNotAllowed) {
    checked.refusal = ToText(answer.error());
    checked.exit_code = ExitCode::kNotAllowed;
  }
  return checked;
}

std::string JsonLine(const CheckedController& checked) {
  const std::vector<tls::Certificate>& chain = checked.handshake.chain;
  return fmt::format(
      "{{\"endpoint\": {}, \"accepted\": {}, \"tls_version\": {}, \"certificate\": {}, "
      "\"not_after\": {}, \"principal\": {}, \"problem\": {}}}\n",
      JsonString(checked.endpoint), checked.exit_code == ExitCode::kOk,
      JsonString(checked.handshake.version), JsonString(chain.empty() ? "" : chain[0].subject),
      JsonString(chain.empty() ? "" : tls::TimeText(chain[0].not_after)),
      JsonString(checked.principal), JsonString(checked.handshake.why + checked.refusal));
}

std::vector<std::string> Row(const CheckedController& checked) {
  const std::vector<tls::Certificate>& chain = checked.handshake.chain;
  const auto text = [](const std::string& value) { return value.empty() ? "-" : value; };
  const std::string problem = checked.handshake.why + checked.refusal;
  return {checked.endpoint,
          text(checked.handshake.version),
          chain.empty() ? "-" : chain[0].subject,
          chain.empty() ? "-" : tls::TimeText(chain[0].not_after),
          text(checked.principal),
          problem.empty() ? "ok" : problem};
}

ExitCode Check(const CommandContext& context, const CheckArgs& args) {
  std::vector<std::string> endpoints = context.endpoints->configured();
  if (!args.endpoints.empty()) {
    Result<std::vector<std::string>> named =
        ParseEndpoints(fmt::format("{}", fmt::join(args.endpoints, ",")));
    if (!named.ok()) {
      PrintError(context.err, named.error());
      return ExitCode::kUsage;
    }
    endpoints = *std::move(named);
  }
  std::optional<tls::Identity> identity;
  if (context.tls != TlsOptions()) {
    identity = tls::ReadIdentity(FilesOf(context.tls)).value;  // it was read a moment ago
  }
  if (identity.has_value() && !context.json()) {
    const tls::Certificate& own = identity->leaf();
    context.out << Format("you are {}, by {}, until {}\n", own.subject, own.issuer,
                          tls::TimeText(own.not_after));
  }
  Table table({"ENDPOINT", "TLS", "CERTIFICATE", "UNTIL", "YOU ARE", "RESULT"});
  ExitCode exit_code = ExitCode::kOk;
  for (const std::string& endpoint : endpoints) {
    const CheckedController checked =
        CheckController(context, identity.has_value() ? &*identity : nullptr, endpoint);
    exit_code = exit_code == ExitCode::kOk ? checked.exit_code : exit_code;
    if (context.json()) {
      context.out << JsonLine(checked);
    } else {
      table.Add(Row(checked));
    }
  }
  if (!context.json()) {
    table.Print(context.out);
  }
  return exit_code;
}

// A CA for development and the identities that it gives out, a folder each. Lives for one command.
class DevelopmentCertificates {
 public:
  explicit DevelopmentCertificates(const CertificateArgs& args)
      : directory_(std::filesystem::absolute(args.directory).lexically_normal()) {}

  const std::string& fault() const { return fault_; }
  std::string directory() const { return directory_.string(); }
  const std::vector<std::string>& names() const { return names_; }

  void MakeAuthority() {
    constexpr std::chrono::days kLife{365};
    Reading<tls::IssuedCertificate> issued =
        tls::Issue({.common_names = {tls::kDevelopmentAuthority},
                    .is_authority = true,
                    .not_after = std::chrono::system_clock::now() + kLife},
                   nullptr);
    fault_ = issued.why;
    authority_ = std::move(issued.value).value_or(tls::IssuedCertificate());
    std::error_code error;
    std::filesystem::create_directories(directory_, error);
    if (error) {
      fault_ = fmt::format("{}: {}", directory_.string(), error.message());
    }
    Save("ca.key", authority_.key_pem, /*is_secret=*/true);
    Save("ca.crt", authority_.certificate_pem, /*is_secret=*/false);
  }

  // `order` says all but the name.
  void Give(const std::string& name, tls::CertificateOrder order) {
    order.common_names = {name};
    const Reading<tls::IssuedCertificate> issued = tls::Issue(order, &authority_);
    if (fault_.empty()) {
      fault_ = issued.value.has_value()
                   ? tls::SaveIdentity(directory_ / name, *issued.value, authority_.certificate_pem)
                   : issued.why;
    }
    names_.push_back(name);
  }

 private:
  void Save(const std::string& name, const std::string& text, bool is_secret) {
    if (fault_.empty()) {
      fault_ = tls::SaveText(directory_ / name, text, is_secret);
    }
  }

  const std::filesystem::path directory_;
  tls::IssuedCertificate authority_;
  std::vector<std::string> names_;
  std::string fault_;  // the first; empty: none
};

void PrintSettings(const CommandContext& context, const DevelopmentCertificates& made,
                   const CertificateArgs& args) {
  const std::string folder = made.directory();
  context.out << Format("made {} identities in {}, good for 90 days: for development only\n",
                        made.names().size(), folder);
  context.out << Format(
      "\nin the settings of each controller, N being its node id:\n"
      "tls-directory = \"{}/controller-N\"\nauthorization = \"on\"\nsuper-users = \"User:{}\"\n",
      folder, kAdmin);
  context.out << Format("\nfor kvorumctl:\nexport KVORUM_TLS_DIRECTORY='{}/{}'\n", folder, kAdmin);
  if (args.brokers > 0) {
    context.out << Format("\nfor broker N:\nexport KVORUM_TLS_DIRECTORY='{}/broker-N'\n", folder);
  }
}

// What is wrong with the command line; empty: nothing. Fills in what it says.
std::string ReadArguments(const CertificateArgs& args, tls::CertificateOrder& with_hosts,
                          std::vector<std::string>& users) {
  constexpr char kLetters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";
  for (const std::string& host : SplitList(args.hosts)) {
    if (!tls::AddHost(host, with_hosts)) {
      return fmt::format("--hosts: \"{}\" is neither a host's name nor an address", host);
    }
  }
  users = SplitList(args.users);
  for (const std::string& user : users) {
    if (user.starts_with('.') || user.find_first_not_of(kLetters) != std::string::npos) {
      return fmt::format("--users: \"{}\" cannot be the name of a folder", user);
    }
  }
  users.emplace_back(kAdmin);
  return "";
}

ExitCode MakeCertificates(const CommandContext& context, const CertificateArgs& args) {
  const auto fail = [&](const std::string& why, ExitCode code) {
    context.err << "error: " << PlainText(why) << "\n";
    return code;
  };
  tls::CertificateOrder with_hosts;
  std::vector<std::string> users;
  if (const std::string why = ReadArguments(args, with_hosts, users); !why.empty()) {
    return fail(why, ExitCode::kUsage);
  }
  std::error_code error;
  if (std::filesystem::exists(args.directory, error) &&
      !std::filesystem::is_empty(args.directory, error)) {
    return fail(args.directory + " is not empty; name a new folder, or delete it first",
                ExitCode::kConflict);
  }
  DevelopmentCertificates made(args);
  made.MakeAuthority();
  for (int i = 1; i <= args.controllers; ++i) {
    made.Give(fmt::format("controller-{}", i), with_hosts);
  }
  for (int i = 1; i <= args.brokers; ++i) {
    made.Give(fmt::format("broker-{}", i), with_hosts);
  }
  for (const std::string& user : users) {
    made.Give(user, {.for_servers = false});
  }
  if (!made.fault().empty()) {
    return fail(made.fault(), ExitCode::kFailed);
  }
  if (context.json()) {
    std::string names;
    for (const std::string& name : made.names()) {
      names += (names.empty() ? "" : ", ") + JsonString(name);
    }
    context.out << fmt::format("{{\"directory\": {}, \"identities\": [{}]}}\n",
                               JsonString(made.directory()), names);
  } else {
    PrintSettings(context, made, args);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTlsCommands(CLI::App& app, CommandContext& context) {
  CLI::App* tls = app.add_subcommand("tls", "Certificates: why one is refused, and some to try");
  tls->require_subcommand(1);

  const auto check = std::make_shared<CheckArgs>();
  CLI::App* checking = AddVerb(*tls, context, "check",
                               "Connect to each controller, and say why it or you refuse; 0 when "
                               "all is well, 8 when somebody refuses",
                               Check, check);
  checking->add_option("ENDPOINTS", check->endpoints, "Default: those of --endpoints");

  const auto make = std::make_shared<CertificateArgs>();
  CLI::App* making = tls->add_subcommand(
      "dev-certificates", "Make a CA and certificates for development, a folder each");
  making->callback([&context, make] {
    context.is_offline = true;
    context.action = [&context, make] { return MakeCertificates(context, *make); };
  });
  making->add_option("DIR", make->directory, "A folder that is new or empty")->required();
  making->add_option("--controllers", make->controllers, "How many")
      ->check(AtLeast(0, kMaxIdentities))
      ->capture_default_str();
  making->add_option("--brokers", make->brokers, "How many")
      ->check(AtLeast(0, kMaxIdentities))
      ->capture_default_str();
  making->add_option("--hosts", make->hosts, "Names and addresses at which they are called")
      ->capture_default_str();
  making->add_option("--users", make->users, "Further names, beside admin");
}

}  // namespace kvorum::client::cli
