"""What the state held: docs/reference/proof-format.md, "State"."""

from trees import tagged


def _bit(path, position):
    return path[position // 8] >> (7 - position % 8) & 1


def _climb(state, found):
    """The root that the siblings lead to from the hash at the bottom."""
    path, depth = tagged("state-key", state.key), len(state.path)
    for level, sibling in enumerate(state.path):
        right = _bit(path, depth - 1 - level)
        pair = (sibling, found) if right else (found, sibling)
        found = tagged("state-node", *pair)
    return found


def _is_path(state):
    return len(state.path) <= 256 and all(len(sibling) == 32 for sibling in state.path)


def inner_root_of(state):
    """The root, where the other entry is in truth an inner node: its two children."""
    children = state.other_path, state.other_value
    alone = state.key and not state.present and not state.value
    if not alone or not _is_path(state) or any(len(child) != 32 for child in children):
        return None
    return _climb(state, tagged("state-node", *children))


def root_of(state):
    """The state root that a proof leads to; None where it proves nothing."""
    path = tagged("state-key", state.key)
    depth = len(state.path)
    if not _is_path(state):
        return None
    if state.present:
        if state.other_path or state.other_value:
            return None
        found = tagged("state-leaf", path, state.value)
    elif state.value:
        return None
    elif state.other_path:
        other = state.other_path
        if len(other) != 32 or other == path:
            return None
        if any(_bit(path, at) != _bit(other, at) for at in range(depth)):
            return None
        found = tagged("state-leaf", other, state.other_value)
    elif state.other_value:
        return None
    else:
        found = bytes(32)
    return _climb(state, found)
