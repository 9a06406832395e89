#pragma once

namespace kvorum::client::cli {

// Call this first in main(). It prevents a closed stdout from being reused by the next file or
// socket, and makes writes to a broken pipe fail instead of terminating the process.
void PrepareOutput();

}  // namespace kvorum::client::cli
