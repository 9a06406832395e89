#pragma once

#include <string>
#include <utility>

#include "kvorum/v1/backup.pb.h"

namespace kvorum::kafka {

// Adds an obstacle to the report. Both texts are full sentences.
inline void AddObstacle(v1::KafkaImportReport& report, std::string problem, std::string remedy) {
  v1::KafkaImportReport::Obstacle& obstacle = *report.add_obstacles();
  obstacle.set_problem(std::move(problem));
  obstacle.set_remedy(std::move(remedy));
}

}  // namespace kvorum::kafka
