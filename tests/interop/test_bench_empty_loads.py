"""`tools/bench-compare regions` never reports the zeros of a load that completed no request."""

import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[2] / "tools/compare"))

from large.programs import Failed
from regions.measurements import measure
from regions.system import PATIENCE_S, Load, Result

EMPTY = Result(per_s=0, p50_ms=0)
COMPLETE = Result(per_s=1000, p50_ms=36)


class ScriptedSystem:
    title = "scripted"

    def __init__(self, *results):
        self.results = list(results)
        self.loads = []

    def load(self, node, load):
        self.loads.append(load)
        return self.results.pop(0)


def puts(seconds):
    return Load("put", clients=64, warmup_s=0.06, seconds=seconds)


def test_a_complete_load_runs_once():
    system = ScriptedSystem(COMPLETE)
    assert measure(system, 1, puts(0.25)) == COMPLETE
    assert system.loads == [puts(0.25)]


@pytest.mark.parametrize("first", [EMPTY, Result(0, 400), Result(4, 0)])
def test_an_empty_load_is_repeated_for_twice_as_long(first, capsys):
    system = ScriptedSystem(first, EMPTY, COMPLETE)
    assert measure(system, 1, puts(0.25)) == COMPLETE
    assert system.loads == [puts(0.25), puts(0.5), puts(1)]
    assert "scripted: 64 clients completed no request in 0.25 s" in capsys.readouterr().err


@pytest.mark.parametrize(("seconds", "runs"), [(PATIENCE_S - 1, 2), (PATIENCE_S, 1)])
def test_a_long_empty_load_fails(seconds, runs):
    system = ScriptedSystem(EMPTY, EMPTY, COMPLETE)
    with pytest.raises(Failed, match="64 clients completed no request"):
        measure(system, 1, puts(seconds))
    assert len(system.loads) == runs
