#include "server/node/log_meter.h"

namespace kvorum {

void LogMeter::OnEffects(TimePoint now, const raft::Effects& effects, Epoch led) {
  if (led == Epoch(0)) {
    pending_.clear();  // another leader may commit or overwrite them
  }
  for (const StorageWrite& write : effects.writes) {
    for (const RecordBatch& batch : write.append) {
      if (batch.epoch != led) {
        fetched_records_ += batch.record_count;
        continue;
      }
      appended_records_ += batch.record_count;
      pending_.push_back({batch.end_offset(), now});
    }
  }
  while (effects.high_watermark.has_value() && !pending_.empty() &&
         pending_.front().end <= *effects.high_watermark) {
    on_committed_(now - pending_.front().since);
    pending_.pop_front();
  }
}

}  // namespace kvorum
