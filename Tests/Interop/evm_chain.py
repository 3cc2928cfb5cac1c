"""Serves eth-tester's py-evm chain by JSON-RPC on loopback. Prints its port; ends with its input.

py-evm checks and executes the transactions. This file adds a pool that replaces by price, a finalized
block that can stay behind, and faults, all steered by the methods that begin with `test_`.
"""

import json
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import rlp
from eth_tester import EthereumTester, PyEVMBackend

tester = EthereumTester(PyEVMBackend(PyEVMBackend.generate_genesis_params({"gas_limit": 8_000_000})))
rich = tester.get_accounts()[0]
settings = {"price": 2 * 10**9, "holds": False, "down": False, "finalized": None}
pool = {}
received = []
calls = []
hanging = threading.Event()
turn = threading.Lock()


def height(name):
    if name == "finalized":
        return "latest" if settings[name] is None else settings[name]
    return name if name == "latest" else int(name, 16)


def block(name, _):
    found = tester.get_block_by_number(height(name))
    numbers = {key: hex(found[key]) for key in ("number", "timestamp")}
    return {**numbers, "hash": found["hash"], "baseFeePerGas": hex(found["base_fee_per_gas"])}


def state(name):
    """Like a node that is no archive, it keeps only the newest states."""
    if tester.get_block_by_number(height(name))["number"] < tester.get_block_by_number()["number"] - 1:
        raise ValueError("missing trie node")
    return height(name)


def message(call):
    return {"from": rich, **call, "value": int(call["value"], 16)}


def send(raw):
    typed = raw.startswith("0x02")
    fields = rlp.decode(bytes.fromhex(raw[4 if typed else 2 :]))
    nonce, tip, price = (int.from_bytes(fields[n], "big") for n in ((1, 2, 3) if typed else (0, 1, 1)))
    if any(new * 10 < old * 11 for new, old in zip((tip, price), pool.get(nonce, ()))):
        raise ValueError("replacement transaction underpriced")
    received.append({"nonce": nonce, "price": price, "raw": raw})
    if settings["holds"]:
        pool[nonce] = (tip, price)
        return "0x"
    pool.clear()
    return tester.send_raw_transaction(raw)


def freeze():
    settings["finalized"] = tester.get_block_by_number()["number"]
    settings["snapshot"] = tester.take_snapshot()


def reorganise():
    tester.revert_to_snapshot(settings["snapshot"])
    tester.mine_blocks(2)


def wait(seconds):
    tester.time_travel(tester.get_block_by_number("pending")["timestamp"] + seconds)
    tester.mine_blocks()


METHODS = {
    "eth_chainId": lambda: hex(tester.backend.chain.chain_id),
    "eth_gasPrice": lambda: hex(settings["price"]),
    "eth_getBlockByNumber": block,
    "eth_getBalance": lambda address, at: hex(tester.get_balance(address, state(at))),
    "eth_getTransactionCount": lambda address, at: hex(tester.get_nonce(address, state(at))),
    "eth_getCode": lambda address, at: tester.get_code(address, state(at)),
    "eth_call": lambda call, at: execute(message(call), state(at)),
    "eth_estimateGas": lambda call: hex(tester.estimate_gas(message(call))),
    "eth_sendRawTransaction": send,
    "test_fund": lambda to: tester.send_transaction(
        {"from": rich, "to": to, "value": 10**19, "gas": 21_000}
    ),
    "test_set": lambda name, value=None: settings.update({name: value}),
    "test_received": lambda: received,
    "test_calls": lambda: sum(name.startswith("eth_") for name in calls),
    "test_hanging": hanging.is_set,
    "test_freeze": freeze,
    "test_reorganise": reorganise,
    "test_wait": wait,
}


def execute(call, at):
    """Runs a call unsigned: eth-tester's own `call` signs, slowly and only for its own accounts."""
    number = tester.get_block_by_number(at)["number"]
    chain = tester.backend.chain
    sender, to, data = (bytes.fromhex(call[key][2:]) for key in ("from", "to", "data"))
    vm = chain.get_vm(chain.get_canonical_block_header_by_number(number))
    result = vm.execute_bytecode(
        sender, 0, 10**6, to, sender, call["value"], data, vm.state.get_code(to)
    )
    if result.is_error:
        raise ValueError("execution reverted")
    return "0x" + result.output.hex()


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        calls.append(request["method"])
        if settings["down"] and request["method"].startswith("eth_"):
            if settings["down"] == "hangs":
                self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n{")
                hanging.set()
                self.rfile.read()
                hanging.clear()
            elif settings["down"] in (402, 429):
                self.send_error(settings["down"])
            return
        try:
            with turn:
                answer = {"result": METHODS[request["method"]](*request["params"])}
        except Exception as error:
            # With the path, as a careless provider might: it is the API key.
            answer = {"error": {"code": -32000, "message": f"{self.path}: {error}"}}
        body = json.dumps({"jsonrpc": "2.0", "id": request["id"], **answer}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
sys.stdin.read()
