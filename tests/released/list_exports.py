"""Prints the public interface of the holdfast_client in PYTHONPATH, one fact per line.

A compatible change, such as a new method or optional parameter, only adds lines.
"""

import dis
import importlib
import inspect
import pkgutil
import re
import typing
from collections.abc import Callable

PACKAGE = "holdfast_client"
described: set[type] = set()


def is_public(name: str) -> bool:
    return not name.startswith("_") or name.endswith("__")


def is_ours(value: object) -> bool:
    return str(getattr(value, "__module__", "")).startswith(PACKAGE)


def show(fact: str) -> None:
    """Addresses, names of private modules and the "~" of a TypeVar are not part of the interface.

    Each value of a Literal is a fact of its own, so that a new value only adds a line.
    """
    if literal := re.search(r"(?<=Literal\[)'[^']*'(, '[^']*')+", fact):
        for value in literal[0].split(", "):
            show(fact[: literal.start()] + value + fact[literal.end() :])
        return
    print(re.sub(rf" at 0x[0-9a-f]+|{PACKAGE}\._[\w.]*\.|~", "", fact))


def follow(annotation: object) -> None:
    """Describe the classes that a caller reaches through a type, even if they are not exported."""
    origin = typing.get_origin(annotation) or annotation
    if isinstance(origin, type) and is_ours(origin):
        describe_class(origin)
    for argument in annotation if isinstance(annotation, list) else typing.get_args(annotation):
        follow(argument)


def describe_function(path: str, function: Callable[..., object]) -> None:
    signature = inspect.signature(function)
    required = []
    for position, parameter in enumerate(signature.parameters.values()):
        is_positional = parameter.kind < parameter.KEYWORD_ONLY
        show(f"{path}({position if is_positional else ''}) {parameter.kind.name} {parameter}")
        follow(parameter.annotation)
        if parameter.default is parameter.empty and not str(parameter).startswith("*"):
            required.append(parameter.name)
    kind = "async def" if inspect.iscoroutinefunction(function) else "def"
    show(f"{path}: {kind}, requires {sorted(required)}, returns {signature.return_annotation}")
    follow(signature.return_annotation)


def assigned_attributes(cls: type) -> list[str]:
    """The attributes that the constructor sets, which need no annotation in the class."""
    constructor = vars(cls).get("__init__")
    instructions = dis.get_instructions(constructor) if inspect.isfunction(constructor) else ()
    return [each.argval for each in instructions if each.opname == "STORE_ATTR"]


def describe_class(cls: type) -> None:
    if cls in described:
        return
    described.add(cls)
    path = cls.__name__
    show(f"{path} requires the keys {sorted(getattr(cls, '__required_keys__', ()))}")
    for base in cls.__mro__:
        if is_public(base.__name__):
            show(f"{path} is a {base.__name__}")
    for base in filter(is_ours, cls.__mro__):
        for name in filter(is_public, assigned_attributes(base)):
            show(f"{path}.{name}")
        for name, annotation in inspect.get_annotations(base).items():
            if is_public(name):
                show(f"{path}.{name}: {annotation}")
                follow(annotation)
    for name, member in inspect.getmembers(cls):
        function = member.fget if isinstance(member, property) else member
        if is_public(name) and callable(function) and is_ours(function):
            describe(f"{path}.{name}", function)


def describe(path: str, value: object) -> None:
    show(path)
    if inspect.isfunction(value) or inspect.ismethod(value):
        describe_function(path, value)
    else:
        follow(value)


def main() -> None:
    package = importlib.import_module(PACKAGE)
    names = [found.name for found in pkgutil.iter_modules(package.__path__)]
    modules = [importlib.import_module(f"{PACKAGE}.{name}") for name in filter(is_public, names)]
    for module in [package, *modules]:
        for name in module.__all__:
            describe(f"{module.__name__}.{name}", getattr(module, name))


main()
