# SPDX-License-Identifier: GPL-2.0-or-later
"""Evaluates the alert rules of contrib/prometheus with promtool.

An alert is named without its prefix, and with its leg if it has one: "MirrorFailed", "LegDown:1"."""

import json
import re
import shutil
import subprocess
import tempfile
from collections.abc import Collection, Mapping
from pathlib import Path

from .sandbox import COMMAND_SECONDS, SetupError

ROOT = Path(__file__).resolve().parents[3]
RULES = ROOT / "contrib/prometheus/alerts.yml"
PREFIX = "Mirrorlog"
MINUTES = {"m": 1, "h": 60, "d": 24 * 60, "w": 7 * 24 * 60}


def run(*words: str, text: str = "") -> str:
    """Returns promtool's complaints; empty if it succeeds."""
    program = shutil.which("promtool", path=ROOT / "build/tools") or shutil.which("promtool")
    if not program:
        raise SetupError("promtool not found. Next: contrib/install-deps")
    done = subprocess.run([program, *words], input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=COMMAND_SECONDS, check=False)  # fmt: skip
    return f"promtool exits with {done.returncode}: {' '.join(done.stdout.split())}" if done.returncode else ""


def rule_texts() -> dict[str, str]:
    """The text of each rule, without comments."""
    text = re.sub(r"(?m)^ *#.*\n", "", RULES.read_text(encoding="utf-8"))
    _, *parts = re.split(rf"- alert: {PREFIX}(\w+)\n", text)
    return dict(zip(parts[::2], parts[1::2]))


def pending_minutes(alert: str) -> int:
    """The `for` time of its rule."""
    count, unit = re.findall(r"for: (\d+)(\w)\n", rule_texts()[alert.partition(":")[0]])[0]
    return int(count) * MINUTES[unit]


def test_rules(test: Mapping[str, object], step: str) -> str:
    """Runs one of promtool's unit tests against the rules, and returns its complaints."""
    with tempfile.NamedTemporaryFile("w", encoding="utf-8", suffix=".yml") as file:
        json.dump({"rule_files": [str(RULES)], "evaluation_interval": step, "tests": [{"interval": step, **test}]}, file)
        file.flush()
        return run("test", "rules", file.name)


def compare_alerts(series: Mapping[str, str], alerts: Collection[str], minutes: int, step_minutes: int = 1) -> str:
    """Returns how the alerts that fire after that time differ from these; empty if they do not.

    series: a number, which is held, or `FIRST+INCREMENT` for each step. The clock starts at 0."""
    steps, step = minutes // step_minutes, f"{step_minutes}m"
    expected = []
    for name, _, leg in (alert.partition(":") for alert in alerts):
        labels = f'alertname="{PREFIX}{name}"' + (f',leg="{leg}"' if leg else "")
        expected.append({"labels": f"{{{labels}}}", "value": 1})
    test = {
        "input_series": [{"series": name, "values": f"{value}x{steps}"} for name, value in series.items()],
        # alert_rule_test would need a copy of every annotation.
        "promql_expr_test": [{"expr": 'count by (alertname, leg) (ALERTS{alertstate="firing"})',
                              "eval_time": f"{steps * step_minutes}m", "exp_samples": expected}],
    }  # fmt: skip
    return test_rules(test, step)
