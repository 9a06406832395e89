"""Reads the pages of the manual, and their order in the site's navigation."""
import re

import yaml

from harness import TOP


def read_page(page: str) -> str:
    return (TOP / page).read_text(encoding="utf-8")


def pages_of_use(use: str) -> list[str]:
    """Returns the pages of one section of the navigation, in the order in which they are read."""
    navigation = yaml.safe_load((TOP / "mkdocs.yml").read_text(encoding="utf-8"))["nav"]
    [entries] = [section[use] for section in navigation if isinstance(section, dict) and use in section]
    return ["docs/" + (entry if isinstance(entry, str) else next(iter(entry.values()))) for entry in entries]


def blocks_of(text: str) -> list[tuple[str, str]]:
    """Returns the commands of each `sh` block, with the output that the page shows for them."""
    return re.findall(r"```sh\n(.*?)```(?:\n\n```text\n(.*?)```)?", text, re.DOTALL)
