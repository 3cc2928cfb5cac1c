import CFeatureFiles
import CairnKit

/// A deployment of Deploy/evm/anchor.vy, as of one block.
struct AnchorContract: Sendable {
    struct Lock: Sendable {
        enum State: UInt64 { case absent, locked, paid, refunded }

        var state: State
        let payer: EVMAddress
        /// 0 for a withdrawal.
        let expirySeconds: UInt64
        /// Whether it has ended in a block that is not known to be final.
        var isEnding = false

        /// The contract's `TERM`.
        static let termSeconds = Duration.days(7).ms / 1_000
    }

    let address: EVMAddress
    let block: EVMClient.Block
    private let client: EVMClient

    static let creation = EVMCall(data: Hex.decode(String(cString: cairn_anchor_creation)) ?? [])
    private static let runtime = Hex.decode(String(cString: cairn_anchor_runtime))

    /// `nil` unless the address has exactly this contract's code.
    init?(_ address: EVMAddress, at block: EVMClient.Block, _ client: EVMClient) async throws {
        let code = try await client.bytes("eth_getCode", "\(address)", block.number.quantity)
        guard code == Self.runtime else { return nil }
        self.address = address
        self.block = block
        self.client = client
    }

    /// Of the newest anchor; 0 before the first.
    func size() async throws -> UInt64 {
        try Self.number(await read(call("size()", []), words: 1)[0])
    }

    func anchor(size: UInt64) async throws -> (root: Digest, seconds: UInt64)? {
        let words = try await read(call("anchors(uint256)", [size.scalar]), words: 2)
        let seconds = try Self.number(words[1])
        return seconds == 0 ? nil : Digest(words[0]).map { ($0, seconds) }
    }

    func lock(_ hash: Digest, wei: UInt128) async throws -> Lock {
        let words = try await read(
            call("locks(bytes32,uint256)", [hash.bytes, wei.scalar]), words: 3)
        guard let state = Lock.State(rawValue: try Self.number(words[0])) else {
            throw Self.malformed
        }
        return Lock(
            state: state, payer: EVMAddress(word: words[1]),
            expirySeconds: try Self.number(words[2]))
    }

    /// - Parameter path: the consistency proof from the newest anchor.
    func anchoring(size: UInt64, root: Digest, path: [Digest]) -> EVMCall {
        let head = [size.scalar, root.bytes, (3 * 32).scalar, path.count.scalar]
        return call("anchor(uint256,bytes32,bytes32[])", head + path.map(\.bytes))
    }

    /// - Parameter arguments: ABI words, whose leading zeros may be left out.
    func call(_ signature: String, _ arguments: [[UInt8]], wei: UInt128 = 0) -> EVMCall {
        let words = arguments.flatMap { [UInt8](repeating: 0, count: 32 - $0.count) + $0 }
        return EVMCall(to: address, wei: wei, data: keccak256(signature.utf8).prefix(4) + words)
    }

    private static let malformed = EVMClient.failure("gave a malformed result of the contract")

    private func read(_ call: EVMCall, words: Int) async throws -> [[UInt8]] {
        let bytes = try await client.bytes("eth_call", call.json(), block.number.quantity)
        guard bytes.count == 32 * words else { throw Self.malformed }
        return (0..<words).map { Array(bytes.dropFirst(32 * $0).prefix(32)) }
    }

    /// Sizes and times are below 2^48, so that sums of them cannot overflow.
    private static func number(_ word: [UInt8]) throws -> UInt64 {
        guard let number = UInt64(Hex.encode(word), radix: 16), number < 1 << 48 else {
            throw malformed
        }
        return number
    }
}
