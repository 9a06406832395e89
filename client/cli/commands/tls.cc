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
#include "client/cli/json.h"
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

// The result of `tls check` for one controller.
struct CheckedController {
  std::string endpoint;
  Handshake handshake;
  std::string principal;  // the caller's principal, as the controller reports it
  std::string refusal;    // the error of a call after a successful handshake
  std::string warning;    // about the controller's certificate; does not affect the exit code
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
  if (!checked.handshake.chain.empty()) {
    checked.warning = tls::FindKeyWarning(checked.handshake.chain.front());
  }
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

Json ResultJson(const CheckedController& checked) {
  const std::vector<tls::Certificate>& chain = checked.handshake.chain;
  return {{"endpoint", checked.endpoint},
          {"accepted", checked.exit_code == ExitCode::kOk},
          {"tls_version", checked.handshake.version},
          {"certificate", chain.empty() ? "" : chain[0].subject},
          {"not_after", chain.empty() ? "" : tls::TimeText(chain[0].not_after)},
          {"principal", checked.principal},
          {"problem", checked.handshake.why + checked.refusal},
          {"warning", checked.warning}};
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
  if (context.tls.kafka != nullptr) {
    return context.Refuse(
        "tls check needs the --tls flags. To try --command-config, run `kvorumctl whoami`");
  }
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
    identity = tls::ReadIdentity(FilesOf(context.tls)).value;  // already validated at startup
  }
  if (identity.has_value() && !context.json()) {
    const tls::Certificate& own = identity->leaf();
    context.out << Format("you are {}, by {}, until {}\n", own.subject, own.issuer,
                          tls::TimeText(own.not_after));
  }
  Table table({"ENDPOINT", "TLS", "CERTIFICATE", "UNTIL", "YOU ARE", "RESULT"});
  ExitCode exit_code = ExitCode::kOk;
  std::string warnings;
  for (const std::string& endpoint : endpoints) {
    const CheckedController checked =
        CheckController(context, identity.has_value() ? &*identity : nullptr, endpoint);
    exit_code = exit_code == ExitCode::kOk ? checked.exit_code : exit_code;
    if (context.json()) {
      context.out << JsonLine(ResultJson(checked));
    } else {
      table.Add(Row(checked));
      warnings +=
          checked.warning.empty() ? "" : Format("warning: {}: {}\n", endpoint, checked.warning);
    }
  }
  if (!context.json()) {
    table.Print(context.out);
    context.err << warnings;
  }
  return exit_code;
}

// Creates a development CA and issues identities, each in its own directory.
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

  // Issues and saves an identity with the common name `name` and the other fields of `order`.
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
  std::string fault_;  // the first error, or empty
};

void PrintSettings(const CommandContext& context, const DevelopmentCertificates& made,
                   const CertificateArgs& args) {
  const std::string folder = made.directory();
  context.out << Format("created {} identities in {}, valid for 90 days and for development only\n",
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

// Parses the arguments into `with_hosts` and `users`. Returns an error message, or an empty string
// on success.
std::string ReadArguments(const CertificateArgs& args, tls::CertificateOrder& with_hosts,
                          std::vector<std::string>& users) {
  constexpr char kLetters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-@";
  for (const std::string& host : SplitList(args.hosts)) {
    if (!tls::AddHost(host, with_hosts)) {
      return fmt::format("--hosts: \"{}\" is neither a host name nor an IP address", host);
    }
  }
  users = SplitList(args.users);
  for (const std::string& user : users) {
    if (user.starts_with('.') || user.find_first_not_of(kLetters) != std::string::npos) {
      return fmt::format("--users: \"{}\" is not a valid directory name", user);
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
    return fail(args.directory + " is not empty; name a new directory, or move it aside",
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
    context.out << JsonLine({{"directory", made.directory()}, {"identities", made.names()}});
  } else {
    PrintSettings(context, made, args);
  }
  return ExitCode::kOk;
}

}  // namespace

void AddTlsCommands(CLI::App& app, CommandContext& context) {
  CLI::App* tls =
      app.add_subcommand("tls", "Diagnose TLS connections and create development certificates");
  tls->require_subcommand(1);

  const auto check = std::make_shared<CheckArgs>();
  CLI::App* checking = AddVerb(*tls, context, "check",
                               "Test the TLS connection to each controller and explain failures. "
                               "Exits with code 8 if either side rejects the other",
                               Check, check);
  checking->add_option("ENDPOINTS", check->endpoints,
                       "Check these controllers (default: --endpoints)");

  const auto make = std::make_shared<CertificateArgs>();
  CLI::App* making = tls->add_subcommand(
      "dev-certificates",
      "Create a CA and certificates for development, with one directory per identity");
  making->callback([&context, make] {
    context.is_offline = true;
    context.action = [&context, make] { return MakeCertificates(context, *make); };
  });
  making->add_option("DIR", make->directory, "Write to this directory, which must be new or empty")
      ->required();
  making->add_option("--controllers", make->controllers, "Create this many controller certificates")
      ->check(AtLeast(0, kMaxIdentities))
      ->capture_default_str();
  making->add_option("--brokers", make->brokers, "Create this many broker certificates")
      ->check(AtLeast(0, kMaxIdentities))
      ->capture_default_str();
  making
      ->add_option("--hosts", make->hosts,
                   "Include these host names and IP addresses in the certificates")
      ->capture_default_str();
  making->add_option("--users", make->users,
                     "Create certificates for these users in addition to admin");
}

}  // namespace kvorum::client::cli
