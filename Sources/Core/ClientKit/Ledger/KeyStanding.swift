import Contracts
package import LedgerCore

/// The status of a person's key on the ledger.
package enum KeyStanding: Sendable, Hashable {
    case inForce, revoked
    /// The key is unknown or belongs to another person.
    case unknown
}

extension CairnHTTPClient {
    /// A newly enrolled key is provable only from the next state root, due within a second.
    private static let standingAttemptsMax = 5
    private static let standingPauseMs = 500

    /// Fetches a key's status and verifies it with a state proof. The node can still return a stale
    /// status.
    ///
    /// - Parameters:
    ///   - network: digest of the trusted genesis.
    ///   - channel: the ledger to query.
    /// - Throws: ``ClientError``, or ``ProofRefusal`` if the proof is invalid.
    package func standing(
        of key: Digest, person: Identifier, network: Digest, channel: String
    ) async throws -> KeyStanding {
        var attempt = 1
        while true {
            let answer = try await send(
                ClientRequest(.get, "/api/v1/ledger/\(channel)/state-proof/key/\(key)"))
            let standing = try standing(
                of: key, person: person, network: network, proof: answer.body)
            guard standing == .unknown, attempt < Self.standingAttemptsMax else { return standing }
            attempt += 1
            try await Task.sleep(for: .milliseconds(Self.standingPauseMs))
        }
    }

    private func standing(
        of key: Digest, person: Identifier, network: Digest, proof bytes: [UInt8]
    ) throws -> KeyStanding {
        guard let proof = try? ProofFile.read(bytes) else {
            throw ClientError.unexpected(what: "the body is not a valid proof")
        }
        let genesis = [UInt8](proof.genesis)
        guard (try? Genesis(bytes: genesis))?.digest == network else {
            throw ClientError.unexpected(what: "the proof belongs to another network")
        }
        let report = try ProofVerifier(trust: .genesis(genesis), contracts: contracts).verify(bytes)
        guard let entry = report.state, entry.key == StateEntryKind.key.key(key.bytes) else {
            throw ClientError.unexpected(what: "the proof is not for the requested key")
        }
        let state = try? entry.value.map { try Wire.entry(WireKeyState.self, from: $0) }
        guard let state, Identifier(state.person) == person else { return .unknown }
        return state.revoked ? .revoked : .inForce
    }
}
