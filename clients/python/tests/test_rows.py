"""Rows and tasks are built without their constructors, and parts of a task on first use."""

import dataclasses

import pytest

from holdfast_client import Holdfast, InvalidArgument, Task, _rows
from holdfast_client._background.run import Run

KINDS = [kind for kind in vars(_rows).values() if dataclasses.is_dataclass(kind)]


@pytest.mark.parametrize("kind", KINDS)
def test_load_gives_the_same_row_as_the_constructor(kind):
    assert not hasattr(kind, "__post_init__") and "__slots__" not in vars(kind)
    row = _rows.load(kind, {"id": "a"})
    assert vars(row) == vars(kind(**vars(row)))
    assert list(vars(row)) == [field.name for field in dataclasses.fields(kind)]


@pytest.fixture
def run():
    return Run(Holdfast()._scope.cluster, _rows.load(_rows.TaskRow, {"id": "t", "epoch": 1}), None)


def test_a_task_equals_the_result_of_its_constructor(run):
    assert vars(Task._of(run)) == vars(Task(**vars(run.row), _run=run))


def test_an_event_that_is_first_used_after_a_stop_is_set(run):
    run.stop_reason = "cancelled"
    assert Task._of(run).stopping.is_set()


def test_effects_that_are_first_used_after_the_end_are_refused(run):
    assert run._seal_effects() == []
    with pytest.raises(InvalidArgument, match="already sent"):
        Task._of(run).effects.items.put("late", 1)
