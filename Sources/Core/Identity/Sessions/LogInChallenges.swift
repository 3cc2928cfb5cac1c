import Crypto
package import LedgerCore
import Synchronization

/// Single-use challenges for passkey login, valid for two minutes.
///
/// A challenge is a time and a counter under this process's HMAC key, so issuing one takes no
/// memory. Each person's last used counter is kept, which invalidates it and all earlier ones.
package final class LogInChallenges: Sendable {
    /// Time to find the device and unlock it.
    package static let lifetimeMs: UInt64 = 120_000

    private static let numberBytes = 8

    private let key = SymmetricKey(size: .bits256)
    private let state = Mutex((drawn: 0 as UInt64, used: [Identifier: UInt64]()))

    /// Creates an issuer with a fresh key.
    package init() {}

    /// A new challenge.
    package func make(nowMs: UInt64) -> [UInt8] {
        let number = state.withLock { state in
            state.drawn += 1
            return state.drawn
        }
        let body = Self.bytes(nowMs) + Self.bytes(number)
        return body + Array(HMAC<SHA256>.authenticationCode(for: body, using: key))
    }

    /// Consumes a challenge after the person's signature was verified; `false` if it is from
    /// another process, expired or used.
    package func use(_ challenge: [UInt8], by person: Identifier, nowMs: UInt64) -> Bool {
        let body = Array(challenge.prefix(2 * Self.numberBytes))
        let code = Array(challenge.dropFirst(body.count))
        guard HMAC<SHA256>.isValidAuthenticationCode(code, authenticating: body, using: key)
        else { return false }
        let madeMs = Self.number(body.prefix(Self.numberBytes))
        // A clock that was set back makes none of them last longer.
        guard madeMs <= nowMs, nowMs - madeMs < Self.lifetimeMs else { return false }
        let number = Self.number(body.dropFirst(Self.numberBytes))
        return state.withLock { state in
            guard number > state.used[person, default: 0] else { return false }
            state.used[person] = number
            return true
        }
    }

    /// Big-endian.
    private static func bytes(_ number: UInt64) -> [UInt8] {
        (0..<numberBytes).map { UInt8(truncatingIfNeeded: number >> (56 - 8 * $0)) }
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> UInt64 {
        bytes.reduce(0) { $0 << 8 | UInt64($1) }
    }
}
