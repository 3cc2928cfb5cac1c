package import AccessAudit
package import AccessPolicy
package import Contracts
import FeatureKit
package import HTTPTypes
package import Identity
import NodeSupport
import RecordStore
import Synchronization

/// One request's view of the records, and its audit trail.
package final class RequestAccessContext: Sendable {
    private let trail: AccessTrail
    /// The client's IP address.
    package let address: String
    /// Memory for the response; `nil` for anonymous callers, who get nothing large.
    package let lease: AnswerLease?
    /// One reader for the whole request, so that all its access decisions use the same inputs.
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

    /// Makes the audit events durable, before the response is sent.
    package func settle() async throws {
        guard let request = made.withLock({ $0?.request }) else { return }
        try await trail.settle(request)
    }

    /// Delays the response to the next time boundary, if records may be hidden from the caller.
    package func waitForStep(since start: ContinuousClock.Instant) async {
        await made.withLock { $0 }?.waitForStep(since: start)
    }
}

extension Handlers {
    /// The caller's view of the records, from which responses are built.
    package func reader(_ call: Call) throws -> RecordReader {
        try call.accessContext.reader { trail in
            let caller = try call.requireCaller()
            let request = AccessRequest(
                caller, purpose: try caller.purpose(call.head),
                workstation: try call.workstation())
            var reader = try node.access.reader(request, trail, records)
            if let lease = call.accessContext.lease {
                reader.room = ResponseMemoryBudget { try await lease.reserve($0) }
            }
            return reader
        }
    }
}

extension Caller {
    /// The purpose of use that the request states, or else the caller's default.
    package func purpose(_ head: HTTPRequest) throws -> PurposeOfUse {
        try statedPurpose(head) ?? .usual(for: self)
    }

    /// The purpose of use from `Cairn-Purpose`, which the caller's roles must allow.
    package func statedPurpose(_ head: HTTPRequest) throws -> PurposeOfUse? {
        guard let text = head.headerFields.value(.cairnPurpose) else { return nil }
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
    /// The client's address and the validated `Cairn-Workstation` header, for audit events.
    package func workstation() throws -> String {
        let name = try header(.cairnWorkstation).map { text in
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
        return AccessRequest.workstation(named: name, at: accessContext.address)
    }
}

extension PurposeOfUse {
    /// The purposes that a caller's roles allow.
    fileprivate static func own(of caller: Caller) -> [PurposeOfUse] {
        own(of: Set(caller.roles))
    }

    /// The caller's default purpose.
    package static func usual(for caller: Caller) -> PurposeOfUse {
        usual(for: caller.roles) ?? .treat
    }

    /// A list of codes as they stand in the header.
    fileprivate static func words(_ purposes: [PurposeOfUse]) -> String {
        purposes.map { $0.rawValue.uppercased() }.joined(separator: ", ")
    }
}
