"""The registry of everything that can happen to a cluster."""
from dataclasses import dataclass
from random import Random
from typing import Callable

from .world import World

Play = Callable[[World, Random], None]


@dataclass(frozen=True)
class Action:
    play: Play
    applies: Callable[[World], object]
    needs_kraft: bool


ACTIONS: dict[str, Action] = {}


def action(applies: Callable[[World], object] = lambda _: True, needs_kraft: bool = False) -> Callable[[Play], Play]:
    """Registers a function under its name. It is chosen only while `applies` returns a true value."""
    def register(play: Play) -> Play:
        ACTIONS[play.__name__] = Action(play, applies, needs_kraft)
        return play
    return register
