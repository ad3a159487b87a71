# SPDX-License-Identifier: GPL-2.0-or-later
"""The results as a table, as JSON and as a plot."""

import dataclasses
import json
import math
import statistics
from xml.sax.saxutils import escape

from .rows import ROWS, Row

SUBJECTS = {"disk": "bare disk", "md": "md-cluster", "mirrorlogd": "mirrorlogd", "other": "other"}
FAILED = "failed"
WIDTH, LABEL, ROW_HEIGHT, BAR = 860, 290, 22, 14  # of the plot, in pixels
OCTAVES = 4  # the plot's axis goes from 1/16 to 16

Figures = dict[str, dict[str, list[float | None]]]  # by row and subject, one for each run; None if the other daemon has failed


@dataclasses.dataclass
class Result:
    key: str
    row: Row
    runs: dict[str, list[float | None]]

    @property
    def completed(self) -> dict[str, list[float]]:
        return {subject: found for subject, runs in self.runs.items() if (found := [run for run in runs if run is not None])}

    @property
    def values(self) -> dict[str, float]:
        return {subject: statistics.median(runs) for subject, runs in self.completed.items()}

    @property
    def ranges(self) -> dict[str, tuple[float, float]]:
        """Of each subject that has several runs, and of the ratios within a run."""
        ratios = [own / md for own, md in zip(self.completed.get("mirrorlogd", []), self.completed.get("md", [])) if md]
        return {name: (min(runs), max(runs)) for name, runs in {**self.completed, "ratio": ratios}.items() if len(runs) > 1}

    @property
    def ratio(self) -> float | None:
        return self.values["mirrorlogd"] / self.values["md"] if self.values.get("md") and "mirrorlogd" in self.values else None

    @property
    def target(self) -> str:
        bound = "<=" if self.row.less_is_better else ">="
        if self.row.value is not None:
            return f"{bound} {self.row.value:g} {self.row.unit}".rstrip()
        return "" if self.row.ratio is None else f"ratio {bound} {self.row.ratio:g}"

    @property
    def missed(self) -> bool:
        if "mirrorlogd" not in self.values or (self.row.value is None and "md" not in self.values):
            return False
        found, wanted = (self.ratio, self.row.ratio) if self.row.value is None else (self.values["mirrorlogd"], self.row.value)
        if wanted is None:
            return False
        return found is None or (found > wanted if self.row.less_is_better else found < wanted)


def results_of(figures: Figures) -> list[Result]:
    return [Result(key, row, figures[key]) for key, row in ROWS.items() if key in figures]


def _number(value: float | None) -> str:
    if value is None:
        return "-"
    return f"{value:,.0f}" if value >= 100 else f"{value:.2f}"


def _cell(result: Result, subject: str) -> str:
    runs = result.runs.get(subject, [])
    if failures := runs.count(None):
        return FAILED if failures == len(runs) else f"{FAILED} {failures}/{len(runs)}"
    return _number(result.values.get(subject))


def table(results: list[Result]) -> str:
    def line(title: str, unit: str, cells: list[str], ratio: str, remark: str) -> str:
        return f"{title:37} {unit:5} {''.join(f'{cell:>12}' for cell in cells)} {ratio:>6}  {remark}".rstrip()

    subjects = [subject for subject in SUBJECTS if subject != "other" or any(subject in result.runs for result in results)]
    lines = [line("", "unit", [SUBJECTS[subject] for subject in subjects], "ratio", "target")]
    for result in results:
        remark = result.target + (", MISSED" if result.missed else "")
        cells = [_cell(result, subject) for subject in subjects]
        lines.append(line(result.row.title, result.row.unit, cells, _number(result.ratio), remark))
        for end, title in enumerate(("    lowest", "    highest") if result.ranges else ()):
            ends = {name: both[end] for name, both in result.ranges.items()}
            lines.append(line(title, "", [_number(ends.get(subject)) for subject in subjects], _number(ends.get("ratio")), ""))
    return "\n".join(lines)


def as_json(results: list[Result]) -> str:
    rows = {result.key: {**result.values, "unit": result.row.unit, "ratio": result.ratio, "missed": result.missed,
                         "runs": result.runs, "range": result.ranges}
            for result in results}
    return json.dumps(rows, indent=1) + "\n"


def from_json(text: str) -> Figures:
    """Raises ValueError unless as_json() could have written the text."""
    try:
        figures = {key: {subject: [None if run is None and subject == "other" else float(run)
                                   for run in row.get("runs", {}).get(subject) or [row[subject]]]
                         for subject in SUBJECTS if subject in row or row.get("runs", {}).get(subject)}
                   for key, row in json.loads(text).items()}
    except (AttributeError, TypeError) as error:
        raise ValueError("not a result of this benchmark") from error
    if unknown := figures.keys() - ROWS.keys():
        raise ValueError(f"no such row: {', '.join(sorted(unknown))}")
    return figures


def _x(factor: float) -> float:
    """On a logarithmic axis, with md-cluster in the middle."""
    octaves = max(-OCTAVES, min(OCTAVES, math.log2(factor)))
    return LABEL + 50 + (WIDTH - LABEL - 100) * (octaves + OCTAVES) / (2 * OCTAVES)


def _bar(result: Result, y: int) -> str:
    exponent = -1 if result.row.less_is_better else 1
    factor = result.ratio**exponent
    middle, end = _x(1), _x(factor)
    colour, anchor, gap = ("#3a8f6b", "start", 5) if factor >= 1 else ("#c8642d", "end", -5)
    text = (f'<text x="{LABEL}" y="{y + 11}" text-anchor="end">{escape(result.row.title)}</text>'
            f'<rect x="{min(middle, end):.1f}" y="{y}" width="{abs(end - middle):.1f}" height="{BAR}" fill="{colour}"/>'
            f'<text x="{end + gap:.1f}" y="{y + 11}" text-anchor="{anchor}">{factor:.2f}</text>')
    return text


def as_svg(results: list[Result]) -> str:
    """One bar for each row that has a ratio: to the right where mirrorlogd is better than md-cluster."""
    plotted = [result for result in results if result.ratio]
    height = 50 + len(plotted) * ROW_HEIGHT
    parts = [f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" font-family="sans-serif" font-size="12">',
             '<rect width="100%" height="100%" fill="white"/>',
             f'<text x="{_x(1) - 10}" y="20" text-anchor="end">md-cluster is better (factor, log scale)</text>',
             f'<text x="{_x(1) + 10}" y="20">mirrorlogd is better</text>',
             *(_bar(result, 36 + number * ROW_HEIGHT) for number, result in enumerate(plotted)),
             f'<line x1="{_x(1)}" x2="{_x(1)}" y1="8" y2="{height - 10}" stroke="black"/>', "</svg>"]
    return "\n".join(parts) + "\n"
