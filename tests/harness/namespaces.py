"""Gives a test a network or mounts of its own."""
import ctypes
import os

from .processes import run

CLONE_NEWNET = 0x40000000
CLONE_NEWNS = 0x20000


def enter_network() -> None:
    """Moves the calling thread to a new network namespace, so that fixed ports and addresses collide with nothing.

    Raises OSError if it cannot, for example without root.
    """
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET) != 0:
        raise OSError(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}")
    run("ip", "link", "set", "lo", "up")


def enter_mounts() -> None:
    """Moves the calling thread to a new mount namespace, so that its mounts end with the test.

    Raises OSError if it cannot, for example without root.
    """
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS) != 0:
        raise OSError(f"cannot create a mount namespace: {os.strerror(ctypes.get_errno())}")
    run("mount", "--make-rprivate", "/")
