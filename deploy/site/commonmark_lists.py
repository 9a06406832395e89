"""A MkDocs hook that lets the site show lists as a repository's viewer does.

The pages are CommonMark, in which a list item's content is indented by the width of its marker. Python-Markdown
needs four spaces for each level, and an empty line before an item that follows a paragraph of the previous item.
"""
import re

ITEM = re.compile(r"(?:[-*]|\d+\.) +")


def on_page_markdown(markdown: str, **_: object) -> str:
    lines: list[str] = []
    open_items: list[int] = []  # the column at which the content of each open item starts
    in_code = follows_paragraph = False
    for line in markdown.splitlines():
        text = line.lstrip(" ")
        column = len(line) - len(text)
        if not text:
            lines.append("")
            follows_paragraph = True
            continue
        while not in_code and open_items and column < open_items[-1]:
            open_items.pop()
        item = None if in_code else ITEM.match(text)
        if item and follows_paragraph:
            lines.append("")
        lines.append("    " * len(open_items) + line[open_items[-1] if open_items else 0:])
        if item:
            open_items.append(column + item.end())
            follows_paragraph = False
        in_code ^= text.startswith("```")
    return "\n".join(lines)
