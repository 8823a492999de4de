#!/usr/bin/env python3
"""Draws the SVG files of this folder: the diagram of the system, and charts of tables in docs/results.md.

    docs/images/draw.py            writes them
    docs/images/draw.py --check    fails if one is out of date
"""

import sys
from html import escape
from itertools import chain, dropwhile, takewhile
from pathlib import Path

IMAGES = Path(__file__).resolve().parent
INK, MUTED, GRID, BLUE, GREY = "#1f2328", "#59636e", "#d8dee4", "#2a78d6", "#a8b1bb"
PALE_BLUE, PALE_ORANGE, PALE_GREEN, PALE_GREY = "#dcebfb", "#fde8d9", "#dcf3e6", "#f3f5f7"
PEERS = ("JAX", "PyTorch", "ONNX Runtime")
Row = dict[str, str]
Bar = tuple[str, str]  # a label, and a number as the page writes it


class Drawing:
    """Coordinates are pixels from the top left. The background is white, so that dark themes can show it."""

    def __init__(self, width: int, height: int, title: str) -> None:
        self.parts = [
            f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}"'
            ' font-family="Helvetica, Arial, sans-serif" role="img">',
            f"<title>{escape(title)}</title>",
            '<marker id="tip" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto">'
            f'<path d="M0 0L8 4L0 8z" fill="{MUTED}"/></marker>',
        ]
        self.box(0, 0, width, height, "#ffffff")

    def box(self, x: float, y: float, width: float, height: float, fill: str, stroke: str = "none") -> None:
        size = f'width="{width:.0f}" height="{height:.0f}"'
        self.parts.append(f'<rect x="{x:.0f}" y="{y:.0f}" {size} rx="4" fill="{fill}" stroke="{stroke}"/>')

    def text(self, x: float, y: float, text: str, anchor: str = "middle", strong: bool = False) -> None:
        style = f'font-size="14" font-weight="bold" fill="{INK}"' if strong else f'font-size="13" fill="{MUTED}"'
        self.parts.append(f'<text x="{x:.0f}" y="{y:.0f}" text-anchor="{anchor}" {style}>{escape(text)}</text>')

    def line(self, path: str, arrow: bool = False) -> None:
        style = f'stroke="{MUTED}" stroke-width="1.4" marker-end="url(#tip)"' if arrow else f'stroke="{GRID}"'
        self.parts.append(f'<path d="{path}" fill="none" {style}/>')

    def dot(self, x: float, y: float, fill: str) -> None:
        self.parts.append(f'<circle cx="{x:.0f}" cy="{y:.0f}" r="5" fill="{fill}"/>')

    def card(self, x: int, y: int, width: int, fill: str, title: str, *lines: str, copies: int = 1) -> None:
        for behind in reversed(range(copies)):
            self.box(x + 5 * behind, y - 5 * behind, width, 80, fill, MUTED)
        for i, line in enumerate((title, *lines)):
            self.text(x + width / 2, y + 25 + 19 * i, line, strong=i == 0)

    def svg(self) -> str:
        return "\n".join([*self.parts, "</svg>\n"])


def system() -> Drawing:
    d = Drawing(880, 560, "Workers train on log files against parameter servers; a bundle scores, ranks and recommends")
    d.box(175, 10, 500, 280, PALE_GREY)
    d.text(425, 32, "mtps train: one process, or MPI ranks on many hosts", strong=True)
    d.card(10, 65, 135, "#ffffff", "Log files", "CSV, JSON Lines,", "Parquet, ...", copies=3)
    d.card(186, 65, 156, PALE_BLUE, "Workers", "forward, backward,", "each on its own rows", copies=3)
    d.card(480, 65, 170, PALE_ORANGE, "Parameter servers", "sharded tables,", "network, optimisers", copies=3)
    d.card(730, 65, 140, "#ffffff", "Checkpoint", "HDF5; loads on", "any layout")
    for path in ("M156 105H184", "M352 88H478", "M480 122H353", "M662 88H728", "M730 122H663"):
        d.line(path, arrow=True)
    for x, y, label in ((415, 80, "push gradients"), (417, 140, "pull weights"), (702, 80, "save"), (702, 140, "resume,"),
                        (702, 155, "hot start")):  # fmt: skip
        d.text(x, y, label)

    # The second row is a job that follows a log.
    d.card(10, 195, 135, "#ffffff", "Growing log", "new files, side", "tables, late labels", copies=3)
    d.card(186, 195, 156, PALE_BLUE, "Guard and journal", "sets bad data aside;", "rollback, replay")
    d.card(480, 195, 170, PALE_ORANGE, "Check and publish", "holds a worse", "model back")
    d.card(730, 195, 140, "#ffffff", "Bundles", "numbered versions", "of the model")
    for path in ("M156 235H184", "M264 195V147", "M565 146V193", "M651 235H728", "M800 146V193"):
        d.line(path, arrow=True)
    for x, y, label in ((411, 240, "with --follow"), (617, 175, "changed rows"), (828, 175, "export")):
        d.text(x, y, label)

    # The third row is what a request to recommend does with a bundle.
    d.box(175, 320, 700, 125, PALE_GREY)
    d.text(525, 342, "mtps serve over HTTP, or the library in C and Python", strong=True)
    d.card(10, 355, 135, "#ffffff", "Request", "a user's id, context,", "latest events")
    d.card(186, 355, 200, PALE_GREEN, "Retrieve", "searches the catalogue; drops", "seen and filtered items")
    d.card(440, 355, 200, PALE_GREEN, "Rank", "scores every task, and", "sorts by a named score")
    d.card(694, 355, 170, "#ffffff", "Answer", "the best items,", "with their scores")
    d.card(10, 470, 135, "#ffffff", "Request", "candidates or rows", "of your own")
    for path in ("M800 276V318", "M146 395H184", "M387 395H438", "M641 395H692", "M146 510H540V437"):
        d.line(path, arrow=True)
    d.text(360, 502, "skips retrieval")
    d.text(870, 515, "A model can also be exported to ONNX or Triton.", "end")
    return d


def table(header: str) -> list[Row]:
    """The table of results.md or measurements.md whose first line begins with this text."""
    lines = "".join((IMAGES.parent / page).read_text() for page in ("results.md", "measurements.md")).splitlines()
    below = dropwhile(lambda line: not line.startswith(header), lines)
    names, _, *rows = (
        [cell.strip().replace("`", "") for cell in line.strip("|").split("|")]
        for line in takewhile(lambda line: line.startswith("|"), below)
    )
    return [dict(zip(names, row, strict=True)) for row in rows]


def number(cell: str) -> float:
    return float(cell.replace(",", "").rstrip("†"))


def bars(title: str, unit: str, groups: dict[str, list[Bar]], one_scale: bool) -> Drawing:
    """A heading for each group, and its bars. Grey bars are the peers'."""
    left, span, pitch, y = 300, 370, 24, 30
    d = Drawing(760, y + sum(pitch * len(group) + 34 for group in groups.values()) + 8, title)
    d.text(10, 22, title, "start", strong=True)
    for heading, group in groups.items():
        scaled = chain(*groups.values()) if one_scale else group
        scale = span / max(number(value) for _, value in scaled)
        d.text(left, y + 25, heading, "start", strong=True)
        y += 34
        for label, value in group:
            width = number(value) * scale
            d.text(left - 10, y + 13, label, "end")
            d.box(left, y, width, 17, GREY if label in PEERS else BLUE)
            d.text(left + width + 6, y + 13, value + unit, "start")
            y += pitch
    return d


def speed() -> Drawing:
    rows, groups = table("| model | mtps, samples/s"), {}
    for peer in ("JAX", "PyTorch"):
        column = f"times as fast as {peer}"
        groups[f"against {peer}"] = [(peer, "1.0"), *((r["model"], r[column]) for r in rows if r.get(column))]
    return bars("Training speed of mtps as a multiple of the peer's (2 cores, f32)", " ×", groups, one_scale=True)


def hosts() -> Drawing:
    groups = {"each host has a tenth of a core": [(r["emulated hosts"], r["rows/s"]) for r in table("| emulated hosts |")]}
    return bars("Rows a second on emulated hosts, with default settings", "", groups, one_scale=True)


def scoring() -> Drawing:
    rows, candidates = table("| scorer | 1 row"), table("| scorer | 200 candidates")
    columns = (("1 row", rows), ("256 rows", rows), ("200 candidates", candidates))
    groups = {column: [(r["scorer"], r[column]) for r in scorers] for column, scorers in columns}
    return bars("Time of a call on one thread (shorter is better; each group has its own scale)", " µs", groups, one_scale=False)


def quality() -> Drawing:
    """Dots and not bars, because the axes do not begin at zero."""
    rows, tasks = table("| KuaiRand-Pure |"), ("click", "like", "long_view", "finish")
    title, left, pitch = "AUC on the last two days of KuaiRand-Pure (each task has its own scale)", 160, 150
    d = Drawing(760, 80 + 26 * len(rows), title)
    d.text(10, 22, title, "start", strong=True)
    for i, row in enumerate(rows):
        d.text(left - 16, 80 + 26 * i, row["KuaiRand-Pure"].split(",")[0], "end")
    for k, task in enumerate(tasks):
        x, aucs = left + pitch * k, [number(row[task]) for row in rows]
        d.text(x + 60, 52, task, strong=True)
        for i, auc in enumerate(aucs):
            at, y = x + 80 * (auc - min(aucs)) / (max(aucs) - min(aucs)), 76 + 26 * i
            d.line(f"M{x} {y}H{at:.0f}")
            d.dot(at, y, BLUE if auc == max(aucs) else GREY)
            d.text(at + 10, y + 4, f"{auc:.3f}", "start")
    return d


def main() -> None:
    for draw in (system, speed, hosts, scoring, quality):
        path, svg = IMAGES / f"{draw.__name__}.svg", draw().svg()
        if sys.argv[1:] != ["--check"]:
            path.write_text(svg)
        elif not path.exists() or path.read_text() != svg:
            sys.exit(f"error: {path} is out of date\nhint: run docs/images/draw.py")


if __name__ == "__main__":
    main()
