#pragma once

#include <CLI/CLI.hpp>

#include "tests/bench/systems/contenders.h"

namespace kvorum::bench {

// Adds the flags that choose the systems to measure.
inline void AddContenderFlags(CLI::App& app, ContenderOptions& options) {
  app.add_option("--beside", options.other_daemons, "Also measure the kvorumd of other builds")
      ->delimiter(',')
      ->check(CLI::ExistingFile);
  CLI::Option* etcd = app.add_option("--etcd", options.etcd, "Use this etcd (build/etcd/etcd)")
                          ->check(CLI::ExistingFile);
  app.add_flag("--no-etcd", options.no_etcd, "Leave etcd out")->excludes(etcd);
  app.add_option("--floor", options.floors, "Also measure a bare gRPC server on these APIs")
      ->delimiter(',')
      ->check(CLI::IsMember({"callback", "queue"}));
  app.add_flag("--tls", options.tls, "Enable TLS and ACLs in Kvorum");
  app.add_flag("--event-engine", options.event_engine,
               "Run Kvorum and the bare servers on gRPC's default engine");
}

}  // namespace kvorum::bench
