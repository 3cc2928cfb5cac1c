import Crypto
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication
import Testing
import struct LedgerCore.Digest

/// A log of somebody else, with its key and all its tiles.
struct ForeignLog {
    static let origin = "log.example/one"
    let signer: SigningKey
    let key: NoteKey
    private var log = LogTree()
    private var tiles: [String: [Digest]] = [:]

    init(_ seed: UInt8 = 1) throws {
        signer = .ed25519(try .init(rawRepresentation: [UInt8](repeating: seed, count: 32)))
        key = NoteKey(
            name: ForeignLog.origin, algorithm: .ed25519, publicKey: try signer.publicKey().bytes)
    }

    var size: UInt64 { log.size }

    mutating func grow(_ texts: [String]) {
        for tile in log.append(texts.map { Digest.sha256(Array($0.utf8)) }) {
            tiles["\(tile.level)/\(tile.index)"] = tile.hashes
        }
    }

    func checkpoint() throws -> Checkpoint {
        var checkpoint = Checkpoint(
            origin: ForeignLog.origin, size: log.size, root: log.root)
        checkpoint.signatures = [try key.sign(checkpoint, timeSeconds: 0, with: signer)]
        return checkpoint
    }

    func request(from oldSize: UInt64) throws -> WitnessRequest {
        let tiles = tiles
        let reader = TileReader(size: log.size) { tiles["\($0)/\($1)"] }
        return WitnessRequest(
            oldSize: oldSize, path: try required(reader.consistency(from: oldSize)),
            checkpoint: try checkpoint())
    }
}
