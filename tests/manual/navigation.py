"""Reads the order of the manual's pages from the site's navigation."""
import yaml

from harness import TOP


def pages_of_use(use: str) -> list[str]:
    """Returns the pages of one section of the navigation, in the order in which they are read."""
    navigation = yaml.safe_load((TOP / "mkdocs.yml").read_text(encoding="utf-8"))["nav"]
    [entries] = [section[use] for section in navigation if isinstance(section, dict) and use in section]
    return ["docs/" + (entry if isinstance(entry, str) else next(iter(entry.values()))) for entry in entries]
