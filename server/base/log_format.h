#pragma once

namespace kvorum {

// Makes the log on standard error one JSON object per line, with the fields time, level, component
// and message. RecentLog stays text. Any thread.
void UseJsonLog();
bool IsJsonLog();

}  // namespace kvorum
