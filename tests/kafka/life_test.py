#!/usr/bin/env python3
"""Plays seeded sequences of an operator's actions and of disasters on real controllers.

After each action, no acknowledged topic may be missing on a controller or a running broker, and the quorum must be
fully healthy. A failure prints the options that repeat it with the shortest sequence that was found.
"""
import sys
import traceback
from pathlib import Path
from random import Random

import clusters
from harness import say
from installation import sandbox
from life import disasters, routine
from life.world import Origin, World

ACTIONS = {action.__name__: action for action in (*routine.ACTIONS, *disasters.ACTIONS)}


def plan(seed, arguments):
    """Returns an origin and steps. Each step has its own seed, so that it survives the removal of others."""
    random = Random(seed)
    quorum = random.choice(("run", "static", "static", "dynamic", "dynamic", "auto-join"))
    origin = Origin(quorum, random.choice((1, 3, 3, 3, 5)),
                    random.random() < 0.4 and quorum != "run" and arguments.kraft,
                    random.random() < 0.25, arguments.stock_brokers)
    names = [name for name in ACTIONS if arguments.kraft or name != "hand_back_and_switch"]
    steps = [f"{random.choice(names)}:{random.randrange(100)}" for _ in range(arguments.actions)]
    return arguments.origin or origin, arguments.steps.split(",") if arguments.steps else steps


def play(name, bin_dir, origin, steps):
    """Returns the steps up to a failure, or None."""
    played = []
    try:
        with sandbox(name) as box:
            world = World(box, bin_dir, origin)
            world.found()
            world.check()
            for step in steps:
                say(f"  {step}")
                played.append(step)
                action, _, seed = step.partition(":")
                ACTIONS[action](world, Random(seed))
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
    parser.add_argument("--seeds", type=int, default=1)
    parser.add_argument("--actions", type=int, default=12, help="for each seed")
    parser.add_argument("--kraft", action="store_true", help="also take over from real KRaft, and hand back to it")
    parser.add_argument("--stock-brokers", action="store_true", help="run Kafka's brokers instead of models")
    parser.add_argument("--origin", type=Origin.parse, help="for example static,3,taken-over,secured,stock")
    parser.add_argument("--steps", help=f"play these instead of random ones: {', '.join(ACTIONS)}")
    parser.add_argument("--no-shrink", action="store_true", help="do not search for a shorter failing sequence")
    arguments = parser.parse_args()
    failures = 0
    for seed in range(arguments.first_seed, arguments.first_seed + arguments.seeds):
        origin, steps = plan(seed, arguments)
        say(f"seed {seed}: {origin}")
        name, bin_dir = f"life-{seed}-{origin}", Path(arguments.target)
        if (failed := play(name, bin_dir, origin, steps)) is not None:
            failures += 1
            failed = failed if arguments.no_shrink else shrink(f"{name}-shorter", bin_dir, origin, failed)
            say(f"FAILED seed {seed}: --origin {origin} --steps {','.join(failed)}")
    say(f"{arguments.seeds - failures} of {arguments.seeds} seeds passed")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
