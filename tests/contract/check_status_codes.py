#!/usr/bin/env python3
"""Rejects gRPC status codes in the client libraries, outside each library's classifier and error type.

Other files may name a code only as the first argument of a new error, so they cannot base a decision on it.
"""
import dataclasses
import re
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
NAMES = ("OK|CANCELLED|UNKNOWN|INVALID_ARGUMENT|DEADLINE_EXCEEDED|NOT_FOUND|ALREADY_EXISTS|PERMISSION_DENIED|"
         "RESOURCE_EXHAUSTED|FAILED_PRECONDITION|ABORTED|OUT_OF_RANGE|UNIMPLEMENTED|INTERNAL|UNAVAILABLE|DATA_LOSS|"
         "UNAUTHENTICATED")


@dataclasses.dataclass(frozen=True)
class Library:
    sources: str  # a glob under client/
    owners: tuple[str, ...]  # the files of the classifier and the error type
    code: str  # matches a status code, or an expression that reads one
    constructor: str  # matches the text before the first argument of a new error
    decisions: tuple[str, ...]  # examples that the check must reject

    def offending_lines(self, text: str) -> list[int]:
        uses = re.finditer(rf"(?P<new>(?:{self.constructor})\s*)?(?:{self.code})", text)
        return [text.count("\n", 0, use.start()) + 1 for use in uses if not use["new"]]


LIBRARIES = (
    Library("cpp/**/*.[ch]*", ("failure.cc", "failure.h", "status.cc", "status.h"),
            rf"(?:grpc::)?StatusCode::\w+|grpc::(?:{NAMES})\b|\berror_code\(\)|"
            r"(?:error|failure|refusal)\w*(?:\(\))?(?:\.|->)code\b(?!\()",
            r"LocalError\(|grpc::Status\(",
            ("case grpc::StatusCode::INTERNAL:", "if (error.code == 14)", "switch (status.error_code())")),
    Library("python/kvorum/*.py", ("errors.py",), rf"""["'](?:{NAMES})["']|StatusCode|\w*\.code\b""",
            r"CallError\(", ('code in ("INTERNAL",)', "if error.code:", "grpc.StatusCode.OK")),
    Library("java/src/**/*.java", ("Failure.java", "KvorumException.java"),
            rf"\b(?:Code|Status)\.(?:{NAMES})\b|\.code\(\)|\.getCode\(\)", r"KvorumException\.(?:local|unanswered)\(",
            ("code == Code.INTERNAL", "switch (error.code())", "status.getCode()")),
    Library("go/*.go", ("errors.go",), r"\bcodes\.[A-Z]\w*|\.Code\b", r"Error\{Code:|status\.Errorf?\(",
            ("case codes.Internal:", "switch status.Code(err)", "failure.Code == 14")),
)


def main() -> None:
    problems = []
    for library in LIBRARIES:
        files = [file for file in (TOP / "client").glob(library.sources) if not file.stem.endswith("_test")]
        assert set(library.owners) <= {file.name for file in files}, f"{library.sources} lacks one of {library.owners}"
        assert all(map(library.offending_lines, library.decisions)), f"the check misses one of {library.decisions}"
        problems += [f"{file.relative_to(TOP)}:{line}: classify the error instead of using its code, or add a "
                     f"predicate to {library.owners[0]}" for file in files if file.name not in library.owners
                     for line in library.offending_lines(file.read_text(encoding="utf-8"))]
    sys.exit("\n".join(problems) or None)


if __name__ == "__main__":
    main()
