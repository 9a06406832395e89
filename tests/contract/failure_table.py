"""Reads failures.txt, which explains its format."""
import dataclasses
from pathlib import Path
from typing import Iterator

TABLE = Path(__file__).resolve().parent / "failures.txt"
LIBRARIES = ("cpp", "python", "java", "go")
ONLY_BEFORE, ONLY_AFTER = ("node", "broker"), ("session",)


@dataclasses.dataclass(frozen=True)
class Case:
    operation: str
    origin: str
    status: str
    has_worked: bool

    def __str__(self) -> str:
        phase = "after" if self.has_worked else "before"
        return f"{self.operation}: {self.status} from a {self.origin}, {phase} a success"


def _outcomes(operation: str, cell: str) -> Iterator[tuple[bool, str]]:
    before, _, after = cell.partition("/")
    if before != "-" and operation not in ONLY_AFTER:
        yield False, before
    if (after or before) != "-" and operation not in ONLY_BEFORE:
        yield True, after or before


def expected_outcomes(library: str) -> dict[Case, str]:
    lines = [line.split() for line in TABLE.read_text(encoding="utf-8").splitlines() if line and line[0] != "#"]
    (_, _, *operations), *rows = (words for words in lines if words[0] != "except")
    outcomes = {Case(operation, origin, status, has_worked): outcome
                for origin, status, *cells in rows for operation, cell in zip(operations, cells, strict=True)
                for has_worked, outcome in _outcomes(operation, cell)}
    for words in (words for words in lines if words[0] == "except"):
        _, excepted, operation, status, cell, *reason = words
        assert excepted in LIBRARIES and reason, f"an exception needs a library and a reason: {' '.join(words)}"
        if excepted == library:
            replaced = {case: outcome for has_worked, outcome in _outcomes(operation, cell) for case in outcomes
                        if case.operation == operation and case.has_worked == has_worked
                        and status in ("all", case.status)}
            assert not replaced.items() <= outcomes.items(), f"remove this obsolete exception: {' '.join(words)}"
            outcomes |= replaced
    return outcomes
