# pragma version 0.4.3
# pragma evm-version london

# One member's checkpoints, and the payments locked for it (docs/guides/public-anchor.md).
#
# A call that has succeeded reverts if it is repeated, so a node may always send it again.
# Nodes and verifiers recognise the contract by its exact code: after a change they must still accept
# the earlier one. Scripts/generate-anchor.sh compiles it.

struct Anchor:
    root: bytes32
    time: uint256

struct Lock:
    state: uint256
    payer: address
    expiry: uint256

LOCKED: constant(uint256) = 1
PAID: constant(uint256) = 2
REFUNDED: constant(uint256) = 3
# Fixed, so that whoever takes an invoice's place first has simply paid it.
TERM: constant(uint256) = 7 * 24 * 60 * 60

owner: public(address)
size: public(uint256)
anchors: public(HashMap[uint256, Anchor])
# By hash and amount.
locks: public(HashMap[bytes32, HashMap[uint256, Lock]])


@deploy
def __init__():
    self.owner = msg.sender


@internal
@pure
def parent(left: bytes32, right: bytes32) -> bytes32:
    return sha256(concat(b"\x01", left, right))


# `path` is the consistency proof from the last anchor (RFC 9162, section 2.1.4.2).
@external
def anchor(size: uint256, root: bytes32, path: DynArray[bytes32, 63]):
    before: uint256 = self.size
    assert msg.sender == self.owner and size > before
    if before > 0:
        old: bytes32 = self.anchors[before].root
        new: bytes32 = old
        position: uint256 = before - 1
        last: uint256 = size - 1
        used: uint256 = 0
        started: bool = False
        for level: uint256 in range(64):
            if last == 0:
                break
            if position & 1 == 0:
                if not started and position != 0:
                    old = path[0]
                    new = old
                    used = 1
                started = True
                if position < last:
                    new = self.parent(new, path[used])
                    used += 1
            elif started:
                old = self.parent(path[used], old)
                new = self.parent(path[used], new)
                used += 1
            position >>= 1
            last >>= 1
        assert last == 0 and used == len(path)
        assert old == self.anchors[before].root and new == root
    self.size = size
    self.anchors[size] = Anchor(root=root, time=block.timestamp)


@external
@payable
def lock(hash: bytes32, deadline: uint256):
    assert block.timestamp <= deadline and self.locks[hash][msg.value].state == 0
    self.locks[hash][msg.value] = Lock(state=LOCKED, payer=msg.sender, expiry=block.timestamp + TERM)


@external
def redeem(preimage: bytes32, amount: uint256):
    hash: bytes32 = sha256(preimage)
    entry: Lock = self.locks[hash][amount]
    assert entry.state == LOCKED and msg.sender in [self.owner, entry.payer]
    self.locks[hash][amount].state = PAID
    raw_call(self.owner, b"", value=amount)


@external
def refund(hash: bytes32, amount: uint256):
    entry: Lock = self.locks[hash][amount]
    assert entry.state == LOCKED and msg.sender == entry.payer and block.timestamp > entry.expiry
    self.locks[hash][amount].state = REFUNDED
    raw_call(entry.payer, b"", value=amount)


# A transfer out of the owner's account that happens at most once.
@external
@payable
def withdraw(id: bytes32, deadline: uint256, receiver: address):
    assert msg.sender == self.owner
    assert block.timestamp <= deadline and self.locks[id][msg.value].state == 0
    self.locks[id][msg.value] = Lock(state=PAID, payer=msg.sender, expiry=0)
    raw_call(receiver, b"", value=msg.value)
