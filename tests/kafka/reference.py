"""Keeps KRaft's results of a comparison, so that most runs need to start only Kvorum."""
import json
import os
from pathlib import Path
from typing import Any, Callable

from harness import say

Results = dict[str, Any]


class Reference:
    """KRaft's results by scenario. They are stored only after a second run, of Kvorum or of KRaft, has agreed.

    `key` must cover everything that the results depend on, because all checkouts of a user share the stored results.
    `comparable` removes the parts of a result that may differ between runs.
    """

    def __init__(self, key: str, run_kraft: Callable[[], Results], comparable: Callable[[Any], Any]) -> None:
        self._run_kraft, self._comparable = run_kraft, comparable
        self._file = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / f"kvorum/kraft/{key}.json"

    def _new_results(self) -> Results:
        return dict(json.loads(json.dumps(self._run_kraft())))

    def check(self, compare: Callable[[Results], list[str]], is_complete: bool = True) -> list[str]:
        """Returns the complaints of `compare` about KRaft's results, or the scenarios in which KRaft varies.

        `is_complete` says whether `compare` looks at every scenario.
        """
        is_stored = self._file.exists()
        results = json.loads(self._file.read_text()) if is_stored else self._new_results()
        complaints = compare(results)
        if complaints or not (is_stored or is_complete):
            print(*complaints, sep="\n")
            say("running KRaft again to confirm its results")
            second = self._new_results()
            if unstable := [f"UNSTABLE {name}: two runs of KRaft disagree\n  {results[name]}\n  {second[name]}"
                            for name in results if self._comparable(results[name]) != self._comparable(second[name])]:
                self._file.unlink(missing_ok=True)
                return unstable
        if not is_stored:
            self._file.parent.mkdir(parents=True, exist_ok=True)
            partial = self._file.with_suffix(f".{os.getpid()}")
            partial.write_text(json.dumps(results, indent=1))
            partial.replace(self._file)
        say(f"KRaft's results are in {self._file}")
        return complaints
