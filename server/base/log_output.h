#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum {

// Makes the log on standard error one JSON object per line, with the fields time, level, component
// and message. RecentLog stays text. Any thread.
void UseJsonLog();
bool IsJsonLog();

// Passes all later lines through bounded queues, so that no thread waits for the reader of standard
// error. A server calls it once. A command does not, because its reader expects every line.
void StartLogQueues();

// Logs a change to permissions or to the quorum. Such lines have their own queue, so other lines
// never replace them.
void LogAuditedChange(std::string_view message);

// Writes `text` to standard error as it is, after the lines that precede it.
void WriteToLog(std::string_view text);

// Waits until the queued lines are written, for at most a second.
void FlushLog();

// Calls FlushLog, and exits without running destructors.
[[noreturn]] void ExitNow(int exit_code);

// The lines that were lost since the start, because their queue was full or the write failed.
struct DroppedLogLines {
  int64_t audit = 0;  // of LogAuditedChange
  int64_t other = 0;
};
DroppedLogLines CountDroppedLogLines();

}  // namespace kvorum
