#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

// The one table of Kafka's server properties. The start, the check, the import and the reference
// page all come from it.
namespace kvorum::kafka {

enum class PropertyUse {
  kUsed,
  kLimit,        // used, and a value beyond the range of its setting becomes the nearest one within
  kStatic,       // used as a default or bound when configs are validated
  kAdmission,    // used, but Kvorum's own settings have no equivalent
  kIrrelevant,   // it has no meaning for Kvorum
  kUnsupported,  // it has no effect, which a warning says
  kRestricted,   // some values stop the start, if the listener's protocol uses the property
  kPlugin,       // it stops the start, unless kIgnorePluginsKey lists it
  kSecurityPlugin,  // it stops the start
};

// Properties that Kvorum treats alike.
struct PropertyRule {
  PropertyUse use;
  std::string_view names;        // separated by spaces
  std::string_view detail = {};  // what Kvorum does with them, or why it does nothing
  // The advice for controllers that run with Kvorum's own settings. {} stands for the value.
  std::string_view advice = {};
  std::string_view setting = {};        // the setting of Kvorum that receives the value
  std::string_view builtin_class = {};  // of a plug-in, the one whose behavior Kvorum has
};

inline constexpr std::string_view kOwnSettingPrefix = "kvorum.";
inline constexpr std::string_view kIgnorePluginsKey = "kvorum.ignore-plugins";
inline constexpr std::string_view kRevocationListsKey = "kvorum.revocation-lists";
inline constexpr std::string_view kEnforceAdmissionKey = "kvorum.enforce-admission";

std::span<const PropertyRule> PropertyRules();

// Returns what `kvorumd kafka start` does with the rule's properties.
std::string UseOf(const PropertyRule& rule);

// `name` has no listener prefix. Returns null if Kafka does not know the name.
const PropertyRule* FindPropertyRule(std::string_view name);

}  // namespace kvorum::kafka
