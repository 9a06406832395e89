#!/usr/bin/env python3
"""Plays seeded sequences of an operator's actions and of disasters on real controllers.

After each action, no acknowledged topic may be missing on a controller or a running broker, no producer id may be given
twice, no retention may return to an older value, and the quorum must be fully healthy. A failure prints the options
that repeat it with the shortest sequence that was found.
"""
import sys
import time
import traceback
from collections import Counter
from functools import partial
from pathlib import Path
from random import Random

import clusters
from harness import say
from installation import sandbox
from life import disasters, routine  # noqa: F401 (the import registers the actions)
from life.actions import ACTIONS
from life.world import Origin, World

HAND_BACK = routine.hand_back_and_switch.__name__


def origin_of(seed, arguments):
    """Any five consecutive seeds cover all kinds of quorum. With --kraft, every third is taken over and handed back."""
    random, is_taken_over = Random(seed), arguments.kraft and seed % 3 == 0
    quorum = ("static", "dynamic", "auto-join", "static", "dynamic" if is_taken_over else "run")[seed % 5]
    size = 3 if seed % 5 < 2 else random.choice((1, 3, 3, 5))
    is_grown = size > 1 and random.random() < 0.5 and not (arguments.stock_brokers and quorum == "static")
    return Origin(quorum, size, is_taken_over, seed % 4 == 0, arguments.stock_brokers, is_grown)


def draw_steps(world, seed, count, uses):
    """Prefers the actions that have not run yet. Each step has its own seed, to survive the removal of others."""
    random = Random(seed)
    hand_back_at = random.randrange(count) if world.origin.is_taken_over and HAND_BACK in uses else None
    for index in range(count):
        name = HAND_BACK if index == hand_back_at else min(
            (name for name in uses if ACTIONS[name].applies(world)),
            key=lambda name: (min(uses[name], 1), random.random()))
        uses[name] += 1
        yield f"{name}:{random.randrange(100)}"


def play(name, bin_dir, origin, steps):
    """Returns the steps up to a failure, or None. `steps` is a list, or a function that draws them for a world."""
    played = []
    try:
        with sandbox(name) as box:
            world = World(box, bin_dir, origin)
            world.found()
            world.check()
            while len(world.voters) < origin.size:
                routine.add_voter(world, Random(len(world.voters)))
                world.check()
            for step in steps(world) if callable(steps) else steps:
                action, _, seed = step.partition(":")
                if ACTIONS[action].applies(world):
                    say(f"  {step}")
                    played.append(step)
                    ACTIONS[action].play(world, Random(seed))
                    world.check()
    except AssertionError:
        traceback.print_exc()
        return played
    return None


def shrink(name, bin_dir, origin, steps):
    if len(steps) > 1 and play(name, bin_dir, origin, steps[-1:]):
        return steps[-1:]
    for index in reversed(range(len(steps) - 1)):
        steps = play(name, bin_dir, origin, steps[:index] + steps[index + 1:]) or steps
    return steps


def main():
    parser = clusters.argument_parser(__doc__)
    parser.add_argument("--first-seed", type=int, default=1)
    parser.add_argument("--daily", action="store_true", help="add today's date to the seeds, so that they are new")
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--actions", type=int, default=12, help="for each seed")
    parser.add_argument("--kraft", action="store_true", help="also take over from real KRaft, and hand back to it")
    parser.add_argument("--stock-brokers", action="store_true", help="run Kafka's brokers instead of models")
    parser.add_argument("--origin", type=Origin.parse, help="for example static,3,taken-over,secured,stock,grown")
    parser.add_argument("--steps", help=f"play these instead of random ones: {', '.join(ACTIONS)}")
    parser.add_argument("--require-all", action="store_true", help="fail if an action never ran")
    parser.add_argument("--no-shrink", action="store_true", help="do not search for a shorter failing sequence")
    arguments = parser.parse_args()
    failures = 0
    uses = Counter({name: 0 for name, action in ACTIONS.items() if arguments.kraft or not action.needs_kraft})
    first = arguments.first_seed + (int(time.strftime("%Y%m%d000")) if arguments.daily else 0)
    for seed in range(first, first + arguments.seeds):
        origin = arguments.origin or origin_of(seed, arguments)
        steps = (arguments.steps.split(",") if arguments.steps
                 else partial(draw_steps, seed=seed, count=arguments.actions, uses=uses))
        say(f"seed {seed}: {origin}")
        name, bin_dir = f"life-{seed}-{origin}", Path(arguments.target)
        if (failed := play(name, bin_dir, origin, steps)) is not None:
            failures += 1
            failed = failed if arguments.no_shrink else shrink(f"{name}-shorter", bin_dir, origin, failed)
            say(f"FAILED seed {seed}: --origin {origin} --steps {','.join(failed)}")
    say(f"{arguments.seeds - failures} of {arguments.seeds} seeds passed")
    if unused := [name for name in uses if arguments.require_all and not uses[name]]:
        say(f"FAILED: these actions never ran: {', '.join(unused)}")
    return 1 if failures or unused else 0


if __name__ == "__main__":
    sys.exit(main())
