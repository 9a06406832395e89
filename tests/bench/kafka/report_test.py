#!/usr/bin/env python3
"""Checks the ratios, verdicts and bars that kafka_bench derives from its samples."""
import re
import unittest
from xml.etree import ElementTree

import chart
import report


def results(**samples):
    return {"settings": {"partitions": 200000, "brokers": 300, "in_flight": 64, "kafka": "4.4.0", "cores": 2},
            "samples": samples, "notes": []}


def cells(**samples):
    return [re.split(r" {2,}", line.strip())[1:] for line in report.table(results(**samples)).splitlines()[1:]]


class ReportTest(unittest.TestCase):
    def test_a_ratio_is_above_one_when_kvorum_has_the_better_median(self):
        self.assertEqual(cells(kraft={"failover": [9000, 2500, 2400], "configs": [600]},
                               kvorum={"failover": [100, 1, 101], "configs": [300]}),
                         [["2,500 ms", "100 ms", "25.0", "25", "met"], ["600/s", "300/s", "0.5", "5", "missed"]])

    def test_a_narrow_miss_is_not_rounded_to_its_target(self):
        self.assertEqual(cells(kraft={"producer": [1999]}, kvorum={"producer": [100]})[0][2:],
                         ["19.9", "20", "missed"])

    def test_only_an_absolute_target_is_judged_without_kraft(self):
        self.assertEqual(cells(kvorum={"topic": [20], "topic.missed": [2]}),
                         [["-", "20 ms", "-", "2"], ["-", "2 of 1,000", "-", "at most 1", "missed"]])

    def test_no_missed_topics_meets_the_target(self):
        self.assertEqual(cells(kraft={"topic.missed": [310]}, kvorum={"topic.missed": [0]})[0][-1], "met")

    def test_bars_are_proportional_and_rows_without_a_gain_are_drawn(self):
        svg = ElementTree.fromstring(chart.draw(results(
            kraft={"failover": [2000], "hang": [15000]}, kvorum={"failover": [100], "fence": [50], "hang": [30000]})))
        bars = [(shape.get("class"), float(shape.get("width")) / chart.BAR_WIDTH)
                for shape in svg if shape.get("class") in report.SYSTEMS]
        self.assertEqual(bars, [("kraft", 1), ("kvorum", 0.05), ("kraft", 0.5), ("kvorum", 1)])

    def test_a_chart_needs_both_systems(self):
        with self.assertRaisesRegex(ValueError, "both systems"):
            chart.draw(results(kvorum={"failover": [100]}))


if __name__ == "__main__":
    unittest.main()
