# The manual as a site with search. `build/python/bin/mkdocs serve` previews it, and `mkdocs build` writes it to build/site.
site_name: Kvorum
site_description: A metadata store on gRPC that streams commits to brokers
site_dir: build/site
strict: true

theme:
  name: readthedocs
  highlightjs: false # it would load a script from another site
  navigation_depth: 3
extra_css: [site.css]
plugins: [search]
hooks: [deploy/site/commonmark_lists.py]

markdown_extensions:
  - pymdownx.superfences # allows code blocks in lists
  - pymdownx.highlight:
      use_pygments: false # the theme has no styles for it
  - toc:
      permalink: true

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

# Each use has the same shape: try it, go to production, its tasks, and its differences from what it replaces.
nav:
  - README.md
  - Start:
      - concepts/overview.md
      - concepts/comparison.md
      - concepts/guarantees.md
      - operations/install.md
      - operations/production.md
      - concepts/glossary.md
  - Brokers and the store:
      - Try it: development/try.md
      - Go to production: development/production.md
      - development/writing-a-broker.md
      - development/example-broker.md
      - development/fault-injection.md
      - concepts/early-fencing.md
      - development/store.md
      - development/sessions-and-locks.md
      - development/importing.md
      - development/pulsar.md
      - development/cpp.md
      - development/go.md
      - development/java.md
      - development/python.md
      - Differences: development/differences.md
  - etcd:
      - Try it: etcd/try.md
      - Go to production: etcd/production.md
      - etcd/tenants.md
      - etcd/inspect.md
      - etcd/migration.md
      - etcd/move-kubernetes.md
      - etcd/move-patroni.md
      - etcd/move-vault.md
      - etcd/subchart.md
      - etcd/programs.md
      - Differences: etcd/differences.md
  - Partitioned services:
      - Try it: services/try.md
      - Go to production: services/production.md
      - development/partitioned-services.md
      - services/failing-services.md
      - services/even-load.md
      - services/fast-failover.md
      - Differences: services/differences.md
  - Kafka:
      - Try it: kafka/try.md
      - Go to production: kafka/production.md
      - kafka/migration.md
      - kafka/kubernetes.md
      - kafka/other-machines.md
      - kafka/running.md
      - kafka/security.md
      - kafka/disaster-recovery.md
      - kafka/own-settings.md
      - Differences: kafka/differences.md
  - Operations:
      - operations/bootstrap.md
      - operations/docker.md
      - operations/kubernetes.md
      - operations/sizing.md
      - operations/security.md
      - operations/kvorumctl.md
      - operations/monitoring.md
      - operations/membership.md
      - operations/brokers.md
      - operations/balancing.md
      - operations/policies.md
      - operations/backup.md
      - operations/upgrade.md
      - operations/troubleshooting.md
      - operations/disaster-recovery.md
  - Reference:
      - reference/configuration.md
      - kafka/properties.md
      - reference/cli.md
      - reference/metrics.md
      - reference/api.md
      - reference/errors.md
      - reference/permissions.md
      - reference/limits.md
      - reference/equivalents.md
      - reference/revisions.md
  - Internals:
      - internals/design.md
      - internals/benchmarks.md
      - internals/testing.md
      - internals/simulator.md
      - internals/shards.md
