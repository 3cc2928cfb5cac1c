import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Replication
import Synchronization
import TestSupport
import Testing

/// The way to the authority.
final class TimestampLine: Sendable {
    let authority: StampingAuthority
    private let mode = Mutex("good")

    init() throws { authority = try StampingAuthority() }

    func set(_ mode: String) { self.mode.withLock { $0 = mode } }

    var transport: OutsideTransport {
        OutsideTransport { [self] url, mediaType, body, _, _ in
            #expect(url == "http://tsa.example" && mediaType == "application/timestamp-query")
            let mode = mode.withLock { $0 }
            if mode == "silent" { throw CocoaError(.fileReadUnknown) }
            if mode == "error" { return OutsideAnswer(status: 500, body: []) }
            return OutsideAnswer(status: 200, body: try authority.reply(mode, to: body))
        }
    }

    func plan(required: Bool) throws -> TimestampPlan {
        TimestampPlan(
            url: "http://tsa.example",
            authority: try TimestampAuthority(pem: try authority.root()), intervalMs: 100,
            windowMs: 20_000, isRequired: required)
    }
}
