import Contracts
import FHIR
import Foundation
import Identity
import LedgerCore
import NodeSupport
import Testing
import Vault

@testable import AccessAudit
@testable import RecordStore

/// Messages that are read and written without SwiftProtobuf, against it.
struct WireFieldTests {
    private let bare = Sidecar(
        record: .random(), version: 0, type: "", fhirID: "", lastUpdatedMs: 0, form: .raw,
        author: .random())

    private func full() -> Sidecar {
        var full = bare
        full.version = .max
        full.type = "Patient"
        full.fhirID = "a"
        full.mediaType = "text/ä"
        full.lastUpdatedMs = .max
        full.contentBytes = .max
        full.judgedIn = 128
        full.edits = [
            Edit(offset: 0, deleted: 0, inserted: []),
            Edit(offset: 300, deleted: 2, inserted: Array(0...255)),
        ]
        full.patient = .random()
        full.awaited = ["Encounter/1", ""]
        full.earlierAuthors = [.random(), .random()]
        full.claims = [.init(id: .sha256([1]), criteria: "identifier=1")]
        full.sensitivity.bits = 5
        full.origin = .init(
            custodian: .random(), share: .sha256([2]), transaction: .sha256([3]),
            requester: .random(), contexts: [.random()])
        return full
    }

    @Test func aSidecarIsReadBack() throws {
        for sidecar in [bare, full()] { #expect(try Sidecar(bytes: sidecar.bytes) == sidecar) }
    }

    @Test func aSidecarHasItsCanonicalEncoding() throws {
        for sidecar in [bare, full()] {
            let wire = try Wire.entry(WireSidecar.self, from: sidecar.bytes)
            #expect(wire.judgedIn == sidecar.judgedIn && wire.awaited == sidecar.awaited)
        }
    }

    @Test func aNewEventHasItsCanonicalEncoding() throws {
        let caller = Caller(
            person: .random(), member: .random(), roles: [.nurse, .auditor], tier: .ownKey,
            key: nil, evidence: .sha256([1]))
        var note = AccessNote(.opening, of: .random(), nil)
        note.step = .emergency
        note.source = .sha256([2])
        note.records = [.random(), .random()]
        note.custodian = .random()
        let request = AccessRequest(caller, purpose: .treat, workstation: "ward")
        let found = try EncodedEvent(NewEvent(note, of: request, atMs: 1 << 41), number: 300)
            .receipt
        var wanted = WireAccessReceipt()
        wanted.number = 300
        wanted.atMs = 1 << 41
        wanted.tier = 2
        wanted.salt = found.salt
        wanted.person = caller.person.bytes.field
        wanted.member = caller.member.bytes.field
        wanted.roles = ["auditor", "nurse"]
        wanted.evidence = caller.evidence.bytes.field
        wanted.workstation = "ward"
        wanted.purpose = "treat"
        wanted.kind = "opening"
        wanted.rule = "emergency"
        wanted.records = note.records.map(\.bytes.field)
        wanted.basis = try #require(note.source).bytes.field
        wanted.subject = try #require(note.subject).bytes.field
        wanted.custodian = try #require(note.custodian).bytes.field
        #expect(found == wanted && found.salt.count == 16)
    }

    @Test func aMalformedSidecarIsRefused() {
        let huge = [UInt8](repeating: 0xff, count: 9)
        // An unknown field, a short id, a fixed-size type, an unknown form, and bad varints.
        let tails: [[UInt8]] = [
            [0xa0, 1, 1], [0x52, 1, 7], [0x15, 0], [0x30, 9], [0x1a] + huge + [1],
            [0x10] + huge + huge + [1],
        ]
        for tail in tails {
            #expect(throws: MalformedBytes.self) { try Sidecar(bytes: bare.bytes + tail) }
        }
        let bytes = full().bytes
        for count in bytes.indices {
            let cut = Array(bytes.prefix(count))
            // Only a cut between two fields leaves a message.
            if let read = try? Sidecar(bytes: cut) { #expect(read.bytes == cut) }
        }
    }

    @Test func anEncodedEventHasTheDigestThatVerifiersCompute() throws {
        let id = { Identifier.random().bytes.field }
        let fields: [(inout WireAccessReceipt) -> Void] = [
            { _ in }, { $0.atMs = 1 << 41 }, { $0.number = 300 }, { $0.person = id() },
            { $0.member = id() }, { $0.roles = ["nurse", "auditor"] }, { $0.tier = 2 },
            { $0.evidence = id() }, { $0.client = "app" }, { $0.workstation = "ward" },
            { $0.purpose = "treat" }, { $0.kind = "opening" }, { $0.rule = "consent" },
            { $0.basis = id() }, { $0.subject = id() }, { $0.records = [id(), id()] },
            { $0.salt = id() }, { $0.custodian = id() }, { $0.told.node = id() },
        ]
        var receipt = WireAccessReceipt()
        for set in fields {
            set(&receipt)
            let event = try Wire.encode(receipt).withUnsafeBytes { try EncodedEvent($0) }
            let (keys, digest) = try event.chainEntry()
            #expect(keys == AccessChain.keys(of: receipt))
            #expect(digest == AccessChain.digest(of: receipt))
            #expect(event.number == receipt.number)
        }
    }
}
