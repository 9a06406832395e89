#pragma once

#include <cstdint>

#include "server/backup/backup.h"
#include "server/kafka/kraft_files/import_builder.h"

// The steps in which a recovery from a broker's copy of the log differs from an import.
namespace kvorum::kafka {

// Replaces `log` with the state in `backup` if that is newer.
void PreferNewerBackup(const backup::Backup& backup, KraftLog& log, v1::KafkaImportReport& report);

// Advances the partitions' epochs and the producer ids beyond any that the lost controllers may
// have acknowledged before a broker fetched them.
void SkipUnfetchedChanges(KraftState& state, v1::KafkaImportReport& report);

// Adds the metadata that brokers do not have from `backup`, or reports its loss if that is null.
void AddControllerMetadata(const backup::Backup* backup, ImportBuilder& builder);

}  // namespace kvorum::kafka
