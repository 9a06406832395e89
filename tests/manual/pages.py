"""Reads the pages of the manual. It needs no packages, because the README's test runs before any are installed."""
import re

from harness import TOP


def read_page(page: str) -> str:
    return (TOP / page).read_text(encoding="utf-8")


def blocks_of(text: str) -> list[tuple[str, str]]:
    """Returns the commands of each `sh` block, with the output that the page shows for them."""
    return re.findall(r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", text, re.DOTALL)
