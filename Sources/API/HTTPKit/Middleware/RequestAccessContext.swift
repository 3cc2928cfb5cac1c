package import AccessAudit
package import AccessPolicy
package import Contracts
import FeatureKit
package import HTTPTypes
package import Identity
import NodeSupport
import RecordStore
import Synchronization

/// What one request sees of the records, and the notes that it leaves.
package final class RequestAccessContext: Sendable {
    private let trail: AccessTrail
    /// The client's.
    package let address: String
    /// Room for the answer; `nil` for strangers, who get nothing large.
    package let lease: AnswerLease?
    /// One for the whole request: what it decides by does not change on the way.
    private let made = Mutex<RecordReader?>(nil)

    package init(_ trail: AccessTrail, address: String, lease: AnswerLease?) {
        self.trail = trail
        self.address = address
        self.lease = lease
    }

    fileprivate func reader(_ make: (AccessTrail) throws -> RecordReader) throws -> RecordReader {
        if let known = made.withLock({ $0 }) { return known }
        let reader = try make(trail)
        made.withLock { $0 = reader }
        return reader
    }

    /// Has what was noted kept, before anything of it goes out.
    package func settle() async throws {
        guard let reader = made.withLock({ $0 }) else { return }
        try await trail.settle(reader.request)
    }

    /// Has an answer wait for a full step of time, where something may be hidden from who asks.
    package func waitForStep(since start: ContinuousClock.Instant) async {
        await made.withLock { $0 }?.waitForStep(since: start)
    }
}

extension Handlers {
    /// Records as the caller sees them: what answers are made of.
    package func reader(_ call: Call) throws -> RecordReader {
        try call.sight.reader { trail in
            let caller = try call.requireCaller()
            let request = AccessRequest(
                caller, purpose: try caller.purpose(call.head),
                workstation: try call.workstation() ?? call.sight.address)
            var reader = try node.access.reader(request, trail, records)
            if let lease = call.sight.lease {
                reader.room = ResponseMemoryBudget { try await lease.reserve($0) }
            }
            return reader
        }
    }
}

extension Caller {
    /// What they want records for: what the client says, if their roles go with it.
    package func purpose(_ head: HTTPRequest) throws -> PurposeOfUse {
        guard let text = head.headerFields[.cairnPurpose] else { return .usual(for: self) }
        guard let purpose = PurposeOfUse(rawValue: text.lowercased()) else {
            throw NodeError(
                .badRequest, "Cairn-Purpose is not a valid purpose of use",
                hint: PurposeOfUse.words(PurposeOfUse.allCases))
        }
        let own = PurposeOfUse.own(of: self)
        guard own.contains(purpose) else {
            throw NodeError(
                .forbidden, "your roles do not allow reading records for this purpose",
                hint: "omit Cairn-Purpose, or specify one of: \(PurposeOfUse.words(own))")
        }
        return purpose
    }
}

extension Call {
    /// What the client calls its place of work.
    package func workstation() throws -> String? {
        try header(.cairnWorkstation).map { text in
            guard (1...GatewayLimits.workstationBytesMax).contains(text.utf8.count),
                text.utf8.allSatisfy({ (0x20...0x7e).contains($0) })
            else {
                throw NodeError(
                    .badRequest,
                    "Cairn-Workstation must have 1 to \(GatewayLimits.workstationBytesMax) "
                        + "ASCII characters")
            }
            return text
        }
    }
}

extension PurposeOfUse {
    /// What somebody may want records for.
    fileprivate static func own(of caller: Caller) -> [PurposeOfUse] {
        own(of: Set(caller.roles))
    }

    /// What somebody wants records for who does not say it.
    package static func usual(for caller: Caller) -> PurposeOfUse {
        own(of: caller).first ?? .treat
    }

    /// A list of codes as they stand in the header.
    fileprivate static func words(_ purposes: [PurposeOfUse]) -> String {
        purposes.map { $0.rawValue.uppercased() }.joined(separator: ", ")
    }
}
