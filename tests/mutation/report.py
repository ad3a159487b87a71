# SPDX-License-Identifier: GPL-2.0-or-later
"""Prints the outcome for each place of a sample."""

from collections import Counter

from sample import Mutant, Sample


def outcome(sample: Sample, mutant: Mutant, reason: str) -> tuple[str, str]:
    """Returns the class, and the rest of the sentence."""
    if mutant.detection:
        return "detected", f" by {mutant.detection}" + (" (but it is recorded as equivalent)" if reason else "")
    if reason:
        return "recorded as equivalent", f": {reason}"
    left = len(sample.tests) - len(mutant.settled)
    rest = f"; unfinished after {mutant.cpu_seconds:.1f} CPU s alone, {left} tests left" if left else ""
    if not mutant.was_executed:
        return "never executed", rest
    was_decisive = any(run.decisive >> mutant.number & 1 for run in sample.baselines.values())
    hint = f"; changes the course of {mutant.changed_seeds} seeds" if mutant.changed_seeds else ""
    if not was_decisive and any(run.executed >> mutant.number & 1 for run in sample.baselines.values()):
        hint += f"; the expression was {'true' if mutant.place.value else 'false'} in all baseline runs"
    return "survived", f" {mutant.survived} tests ({mutant.survived_alone} alone){hint}{rest}"


def show(sample: Sample, equivalents: dict[str, str], only_open: bool = False) -> bool:
    """Returns whether each mutant is detected or equivalent."""
    counts: Counter[str] = Counter()
    unfinished = 0
    for mutant in sorted(sample.mutants, key=lambda mutant: (mutant.place.file, mutant.line)):
        verdict, details = outcome(sample, mutant, equivalents.get(mutant.place.name, ""))
        counts[verdict] += 1
        is_open = verdict in ("survived", "never executed")
        unfinished += is_open and len(mutant.settled) < len(sample.tests)
        if is_open or not only_open:
            print(f"{mutant.place.name} line {mutant.line}: {verdict}{details}", *mutant.diff, "", sep="\n")
    for run in sample.baselines.values():
        if run.failure:
            print(f"not counted, because it fails without a mutant: {run.test}: {run.failure}")
    if sample.skipped:
        print("skipped on this host:", ", ".join(sorted(sample.skipped)))
    print(f"{len(sample.mutants)} places, {len(sample.tests)} tests:",
          ", ".join(f"{count} {verdict}" for verdict, count in sorted(counts.items())) + f"; {unfinished} unfinished")
    return not counts["survived"] and not counts["never executed"]
