import AccessAudit
import ClientKit
import Contracts
import FeatureKit
import Identity
import Inbox
import LedgerCore
import LedgerRuntime
import Notifications

@testable import Consent
@testable import NodeTestSupport

import struct LedgerCore.Digest

/// A hospital whose records name a doctor at a clinic.
struct RelationshipStage {
    let nodes: TwoNodes
    var hospital: SharingParty
    let clinic: SharingParty
    let doctor: Speaking

    /// - Parameter hospitalFollows: whether the hospital's node is the one that can be restarted.
    init(
        sharing: PolicyEnvironment.Model = .relationship, hospitalFollows: Bool = false
    ) async throws {
        nodes = try await TwoNodes(sharing: sharing)
        let (first, second) = try await nodes.parties()
        (hospital, clinic) = hospitalFollows ? (second, first) : (first, second)
        doctor = try await Speaking(.practitioner, at: clinic)
        try await nodes.agree()
        try await hospital.put("Practitioner", "d", doctor.identifier)
        try await hospital.put(
            "Organization", "clinic",
            #","identifier":[{"system":"urn:cairn:member","value":"\#(clinic.member)"}]"#)
    }

    /// Writes a visit, by default one at which the doctor takes part.
    func visit(
        _ id: String, of patient: String, status: String = "in-progress",
        by who: String = #"{"individual":{"reference":"Practitioner/d"}}"#, _ more: String = ""
    ) async throws {
        try await hospital.put(
            "Encounter", id,
            #","status":"\#(status)","class":{"code":"IMP"},"participant":[\#(who)],"#
                + #""subject":{"reference":"Patient/\#(patient)"}\#(more)"#)
    }

    /// Relationships that the hospital's node ever opened, the oldest first.
    func opened() throws -> [Digest] {
        let state = hospital.node.engine.state
        return try state.shares(of: clinic.member).map(\.id).filter {
            try state.basis($0)?.opened.kind == AccessRule.Kind.relationship.rawValue
        }
    }

    /// What the doctor hears of that came from the hospital.
    func told() async throws -> [String] {
        let request = AccessRequest(try doctor.caller, purpose: .treat, workstation: "ward 3")
        return try await clinic.node.access.notices(for: request, sinceMs: nil)
            .filter { $0.kind == .arrived }.map(\.about)
    }

    /// Waits until all was looked at that was written: two more patients come after it, one after
    /// the other.
    func settle() async throws {
        for _ in 0..<2 {
            let patient = try await hospital.create("Patient")
            try await visit("of-\(patient)", of: "\(patient)")
            let consents = hospital.node.access.consents
            try await TwoNodes.eventually("that is opened") {
                !consents.given(about: patient).isEmpty
            }
        }
    }

    func wait(
        _ what: String, for viewer: Viewer, _ reference: String, isRead: Bool
    ) async throws {
        let end = ContinuousClock.now + .seconds(20)
        while try await (viewer.refusal(reference) == nil) != isRead {
            guard ContinuousClock.now < end else { throw TwoNodes.Late(what: what) }
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    func waitForPurge(of share: Digest) async throws {
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(share)?.receipt.isEmpty == false
        }
    }
}
