#include "client/cli/tenant/access_options.h"

#include <optional>
#include <vector>

#include "client/cli/input.h"
#include "client/common/scram/bcrypt.h"
#include "client/common/scram/scram.h"
#include "client/common/tls/identity.h"
#include "client/common/tls/pem_text.h"

namespace kvorum::client::cli {
namespace {

// Rejects an empty value, such as an unset shell variable, which would otherwise mean "absent".
std::string ValidateTenantValue(const std::string& text) {
  return text.empty() ? "the value is empty" : "";
}

std::string TenantKeyOf(const std::string& password, const std::string& salt, int32_t iterations) {
  return DeriveScramKeys(v1::SCRAM_MECHANISM_SHA_256, password, salt, iterations).stored_key;
}

}  // namespace

CLI::Option* AddTenantPrincipalOption(CLI::App& command, TenantBindingArgs& args) {
  return command
      .add_option("--principal", *args.change.mutable_principal(),
                  "Specify the principal, for example User:alice. Clients without a certificate "
                  "or password are User:ANONYMOUS")
      ->check(ValidateTenantValue);
}

CLI::Option* AddTenantBindingOptions(CLI::App& command, TenantBindingArgs& args, bool is_new) {
  using Change = v1::TenantBindingChange;
  CLI::Option* principal = AddTenantPrincipalOption(command, args);
  const auto flag = [&](const std::string& name, void (Change::*set)(bool), bool value,
                        const std::string& help) {
    return command
        .add_flag_callback(
            name, [&args, set, value] { (args.change.*set)(value); }, help)
        ->needs(principal);
  };
  CLI::Option* password =
      command
          .add_option("--password-file", args.password_file,
                      "Read the principal's password from the first line of this file, or - for "
                      "standard input")
          ->check(ValidateTenantValue)
          ->needs(principal);
  CLI::Option* read_only = flag("--read-only", &Change::set_read_only, true,
                                "Allow the principal only to read and watch");
  CLI::Option* root = flag("--root", &Change::set_is_root, true,
                           "Grant etcd's root role, which can also manage users and roles")
                          ->excludes(read_only);
  flag("--certificate", &Change::set_accepts_certificate, true,
       "Let a certificate of the cluster's CA identify a user of a tenant with its own port");
  if (!is_new) {
    flag("--no-password", &Change::set_removes_password, true, "Remove the principal's password")
        ->excludes(password);
    flag("--read-write", &Change::set_read_only, false,
         "Allow the principal to read and write all keys, which is the default for a new one")
        ->excludes(read_only);
    flag("--no-root", &Change::set_is_root, false, "Revoke etcd's root role")->excludes(root);
  }
  return principal;
}

void AddTenantPortOptions(CLI::App& command, TenantPortArgs& args, bool is_new) {
  command
      .add_option("--port", *args.port.mutable_port(),
                  std::string("Serve the tenant on this port of etcd-tenant-ports, or alone on the "
                              "main port, or on the shared one") +
                      (is_new ? " (default: main for User:ANONYMOUS, otherwise shared)" : ""))
      ->type_name("NUMBER|main|shared")
      ->check(ValidateTenantValue);
  CLI::Option* client_ca =
      command
          .add_option("--client-ca", args.client_ca_file,
                      "Trust the CAs in this PEM file on the tenant's port. Their certificates "
                      "name its users")
          ->type_name("FILE")
          ->check(ValidateTenantValue);
  CLI::Option* required = command.add_flag_callback(
      "--require-certificate", [&args] { args.port.set_requires_certificate(true); },
      "Refuse connections to the tenant's port without a client certificate");
  const auto add_text = [&](const std::string& name, const std::string& type,
                            std::string* (v1::TenantPort::*field)(), const std::string& help,
                            const std::string& removal) {
    CLI::Option* option =
        command
            .add_option_function<std::string>(
                "--" + name,
                [&args, field](const std::string& text) { *(args.port.*field)() = text; }, help)
            ->type_name(type)
            ->check(ValidateTenantValue);
    if (!is_new) {
      command
          .add_flag_callback(
              "--no-" + name, [&args, field] { (args.port.*field)()->clear(); }, removal)
          ->excludes(option);
    }
  };
  add_text("server-certificate", "NAME", &v1::TenantPort::mutable_server_certificate,
           "Present the certificate in this subdirectory of etcd-certificates-directory on the "
           "tenant's port",
           "Present the listener's certificate");
  add_text("advertise", "URLS", &v1::TenantPort::mutable_advertised_urls,
           "Report these URLs in the member list, separated by commas",
           "Report the controllers' addresses in the member list");
  if (!is_new) {
    command
        .add_flag_callback(
            "--no-client-ca", [&args] { args.port.set_client_ca(""); }, "Remove the tenant's CAs")
        ->excludes(client_ca);
    command
        .add_flag_callback(
            "--no-require-certificate", [&args] { args.port.set_requires_certificate(false); },
            "Accept connections without a client certificate")
        ->excludes(required);
  }
}

void AddAllowAnonymousFlag(CLI::App& command, bool& allows_anonymous) {
  command.add_flag("--allow-anonymous", allows_anonymous,
                   "Confirm that clients without a password or a certificate get or keep access, "
                   "although the tenant or its keys are protected");
}

Reading<v1::TenantBindingChange> ReadTenantBindingChange(const CommandContext& context,
                                                         const TenantBindingArgs& args,
                                                         const v1::TenantInfo::Binding* present) {
  constexpr int32_t kIterations = 4096;
  v1::TenantBindingChange change = args.change;
  if (args.password_file.empty()) {
    return {change, ""};
  }
  const Reading<std::string> password = ReadFirstLine(args.password_file);
  const std::string salt = DrawSalt();
  if (!password.value || salt.empty()) {
    return {std::nullopt, password.value ? "cannot generate a random salt" : password.why};
  }
  if (Trim(*password.value) != *password.value) {
    context.err << "note: the password has leading or trailing white space, which is kept\n";
  }
  change.mutable_password()->set_salt(salt);
  change.mutable_password()->set_iterations(kIterations);
  change.mutable_password()->set_stored_key(TenantKeyOf(*password.value, salt, kIterations));
  change.mutable_password()->set_export_hash(HashWithBcrypt(*password.value));
  if (present != nullptr && present->iterations() > 0) {
    change.set_present_key(TenantKeyOf(*password.value, present->salt(), present->iterations()));
  }
  return {change, ""};
}

Reading<v1::TenantPort> ReadTenantPort(const TenantPortArgs& args) {
  v1::TenantPort port = args.port;
  if (args.client_ca_file.empty()) {
    return {port, ""};
  }
  const Reading<std::string> text = ReadText(args.client_ca_file);
  if (!text.value) {
    return {std::nullopt, text.why};
  }
  const Reading<std::vector<tls::Certificate>> authorities = tls::ParseCertificates(*text.value);
  if (!authorities.value) {
    return {std::nullopt, args.client_ca_file + ": " + authorities.why};
  }
  for (const std::string& label : tls::PemLabelsOf(*text.value)) {
    if (!label.ends_with("CERTIFICATE") && !label.ends_with("PRIVATE KEY") &&
        label != "EC PARAMETERS") {
      return {std::nullopt,
              Format("{}: a tenant would ignore the block \"{}\" in it; keep only the "
                     "CAs' certificates",
                     args.client_ca_file, label)};
    }
  }
  port.set_client_ca(tls::ChainAsPem(*authorities.value));  // without any key in the file
  return {port, ""};
}

}  // namespace kvorum::client::cli
