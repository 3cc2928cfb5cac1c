"""Why something is refused."""

from messages import Malformed


class Refusal(Exception):
    """A proof does not hold; the reason is one of docs/reference/proof-format.md's."""

    def __init__(self, reason):
        super().__init__(reason)
        self.reason = reason


def require(condition, reason):
    if not condition:
        raise Refusal(reason)


def parsed(reason, parse, *arguments):
    """What `parse` gives; what it cannot read is refused for `reason`."""
    try:
        return parse(*arguments)
    except Malformed:
        raise Refusal(reason) from None


class Refused(Exception):
    """The contract's no; where the verifier has an own word for it, that one."""

    def __init__(self, why, reason=None):
        super().__init__(why)
        self.reason = reason


def demand(condition, why, error=Refused):
    if not condition:
        raise error(why)
