"""Hooks for MkDocs (mkdocs.yml), which let the same pages be read in the repository and as a site.

Pages are written in GitHub's Markdown, and may link to any file of the tree. A site has only what is below docs/,
so each linked file from outside becomes a page below tree/. A link that leads nowhere is left as it is, and MkDocs
reports it.
"""

import posixpath
import re
from pathlib import Path
from typing import Any, Optional

from mkdocs.structure.files import File, Files

TOP = Path(__file__).resolve().parent.parent
LINK = re.compile(r"(?<=\]\()[^)\s#:]+(?=[)#])")  # the path of a link, unless it is an address
FENCE_WITH_MARK = re.compile(r"^(```\w+) .*$", re.MULTILINE)
TABLE_ROW = re.compile(r"^\|.*$", re.MULTILINE)
CODE = re.compile(r"`[^`]+`")

# The path in the tree of each page that was made from a file outside docs/, by its path in the site.
sources: dict[str, str] = {}


def site_path(tree_path: str) -> str:
    if tree_path.startswith("docs/"):
        return tree_path.removeprefix("docs/")
    return "tree/" + tree_path.removesuffix(".md") + ".md"


def source_of(page: File) -> str:
    return sources.get(page.src_uri, "docs/" + page.src_uri)


def linked_file(page: File, link: str) -> Optional[str]:
    """The path in the tree that a link on the page leads to, or None if the tree has no such file."""
    path = posixpath.normpath(posixpath.join(posixpath.dirname(source_of(page)), link))
    return path if not path.startswith(("../", "/")) and (TOP / path).is_file() else None


def as_page(tree_path: str) -> str:
    """A page stays as it is. Any other file is shown as a listing, which searches leave out."""
    text = (TOP / tree_path).read_text(encoding="utf-8")
    if tree_path.endswith(".md"):
        return text
    language = Path(tree_path).suffix.removeprefix(".") or "text"
    return f"---\nsearch: {{exclude: true}}\n---\n# {tree_path}\n\n````{language}\n{text}\n````\n"


def github_anchor(heading: str, separator: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", separator)


def on_config(config: Any) -> None:
    config.mdx_configs["toc"]["slugify"] = github_anchor


def on_files(files: Files, config: Any) -> Files:
    """Adds the files outside docs/ that pages link to, and those that these link to in turn."""
    sources.clear()
    unread = list(files.documentation_pages())
    while unread:
        page = unread.pop()
        for link in LINK.findall(page.content_string):
            path = linked_file(page, link)
            if path is None or path.startswith("docs/") or site_path(path) in sources:
                continue
            sources[site_path(path)] = path
            added = File.generated(config, site_path(path), content=as_page(path))
            files.append(added)
            unread.append(added)
    return files


def on_page_markdown(markdown: str, page: Any, **_: Any) -> str:
    def link_in_site(link: re.Match[str]) -> str:
        path = linked_file(page.file, link[0])
        if path is None:
            return link[0]
        return posixpath.relpath(site_path(path), posixpath.dirname(page.file.src_uri) or ".")

    def with_plain_bars(row: re.Match[str]) -> str:
        return CODE.sub(lambda code: code[0].replace("\\|", "|"), row[0])

    # A search leaves out the internals, and shows the guide and the reference first.
    if page.file.src_uri.startswith("internals/"):
        page.meta["search"] = {"exclude": True}
    elif page.file.src_uri.startswith(("spec/", "tree/")):
        page.meta.setdefault("search", {"boost": 0.3})
    # MkDocs takes a block with a mark for the tests, such as "sh background", for ordinary text.
    markdown = FENCE_WITH_MARK.sub(r"\1", markdown)
    # GitHub needs a backslash before a bar in a table's code, and MkDocs would print it.
    markdown = TABLE_ROW.sub(with_plain_bars, markdown)
    return LINK.sub(link_in_site, markdown)
