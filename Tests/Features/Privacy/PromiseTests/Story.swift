import Etcd
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import LocalEtcd
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Synchronization
import TestSupport
import Testing

/// Three members, a person for each role at each, and what the features have given Ada.
final class Story {
    let network: TestNetwork
    /// A bridged network, its page with her summary, and the code of her pass.
    let abroad: TestNetwork
    var visit = (page: "", code: "")
    let receiver: NoticeReceiver
    /// Holds etcd, the hospital's fragments, its replica and all backups.
    let folder: String
    private(set) var people: [Reader: TestPerson] = [:]
    /// The ids of the two Patients. The node chose them, so copies have them too.
    var ada = "", ben = ""
    /// The id of the Patient as whom the clinic has registered her.
    var adaAtClinic = ""
    /// Ada's middle name. Imported originals have it, as they would.
    var name = ""
    var step = Step.baseline
    private(set) var promises: [Promise] = []
    /// Paths for the routes with parameters.
    var paths: [String] = []
    /// The paths of all her files.
    var files: [String] = []
    /// The responses that had a marker, in all steps so far.
    var seen: [Sweep.Response] = []
    /// The routes that should have something to show, and have not answered anybody yet.
    var unanswered = Set(Participant.all.flatMap(\.filledRoutes))
    /// How long another member may take to learn of a step or a read. It is short once the test has
    /// failed.
    var patience = Duration.seconds(30)
    /// For records whose FHIR id is not their ledger id: the latter, which copies go by.
    var copyIDs: [Substring: String] = [:]
    /// The outcome of her erasure.
    var remainders = ""
    private var markerCount = 0

    var hospital: TestMember { self[.hospital] }
    var doctor: TestPerson { self[.doctor] }

    subscript(place: Place) -> TestMember { network[place.rawValue] }
    subscript(reader: Reader) -> TestPerson { people[reader] ?? self[reader.place].administrator }

    /// Runs `body` in a network that etcd orders, as replicas require.
    static func with(_ body: (Story) async throws -> Void) async throws {
        let folder = try TestFolder()
        let etcd = try LocalEtcd(folder: folder.path + "/etcd", count: 1)
        defer { withExtendedLifetime(folder) { etcd.stop() } }
        try await etcd.start()
        let receiver = try NoticeReceiver()
        defer { receiver.stop() }
        TestMember.noticeHosts.withLock { _ = $0.insert("127.0.0.1:\(receiver.port)") }
        try await TestNetwork.with(["Hospital", "Clinic", "Office"]) { configuration in
            configuration.etcd.endpoints = etcd.endpoints
            configuration.etcd.authority = etcd.authority
            configuration.etcd.key = etcd.key
            configuration.etcd.certificate = etcd.certificate
            guard configuration.founding.member == "Hospital" else { return }
            configuration.founding.etcd = etcd.endpoints
            let backends = (1...6).map {
                #"{"name":"s\#($0)","directory":"\#(folder.path)/fragments/\#($0)"}"#
            }
            try configuration.directory.create()
            try Data(#"{"providers":[\#(backends.joined(separator: ","))]}"#.utf8)
                .write(to: URL(filePath: configuration.directory.providersFile))
        } _: { network in
            try await TestNetwork.with(["Miramar"]) {
                try await body(try await Story(network, $0, receiver, folder: folder.path))
            }
        }
    }

    private init(
        _ network: TestNetwork, _ abroad: TestNetwork, _ receiver: NoticeReceiver, folder: String
    ) async throws {
        self.abroad = abroad
        self.receiver = receiver
        self.network = network
        self.folder = folder
        for reader in Reader.all {
            people[reader] = try await self[reader.place].enrol(
                reader.role, name: reader.role == .practitioner ? "Dr. \(reader.place)" : nil)
        }
        try await network.agree()
    }

    // MARK: Taking part

    /// A new marker. It needs a promise.
    func marker(_ name: String, _ fate: Marker.Fate = .kept) -> Marker {
        markerCount += 1
        return Marker(number: markerCount, name: "\(name) (\(fate))", fate: fate)
    }

    /// One for each fate.
    func markers(_ name: String) -> [Marker] { Marker.Fate.allCases.map { marker(name, $0) } }

    /// Adds a promise. Its record is read through all general routes too.
    func add(_ promise: Promise) {
        promises.append(promise)
        let record = promise.record
        let type = promise.record.type
        let page = "/patients/\(ada)/records/\(record)"
        paths += [
            "/fhir/\(record)", "/fhir/\(record)/_history", "/fhir/\(record)/_history/1",
            "/fhir/\(record)/$validate", "/fhir/\(type)?_count=200", "/fhir/\(type)/_history",
            "/fhir/Patient/\(ada)/\(type)", page, page + "?version=1", page + "/proof",
            "/fhir/\(record)/$meta", "/fhir/\(record)/_history/1/$meta", "/fhir/\(type)/$meta",
            "/api/v1/labels/\(record)", "/api/v1/proofs/\(record)?opening=true",
            "/corrections/\(record)/amend", "/corrections/\(record)/request",
            "/api/v1/erasures/scope?record=\(record)",
        ]
        if type == "DocumentReference" { paths += [page + "/files/0", page + "/files/0/proof"] }
    }

    /// Promises what holds for any record, and that she and her doctor see the marker at a path.
    func add(_ marker: Marker, in record: String, shownAt path: String? = nil) {
        let path = path ?? "/fhir/\(record)"
        // A share for treatment has no invoices.
        let readers: [Reader] = [.ada, .doctor] + (record.type == "Invoice" ? [] : [.specialist])
        add(
            Promise(
                marker: marker, record: record, readers: .readers(of: record.type),
                shown: readers.map { ($0, path) }))
    }

    /// Makes a reader the approver of a record's release.
    func tell(_ approver: Reader, of record: String) {
        for index in promises.indices where promises[index].record == record {
            promises[index].approver = approver
        }
    }

    /// Adds a place at which an earlier promise's marker must be seen.
    func show(_ name: String, to reader: Reader, at path: String) {
        for index in promises.indices where promises[index].marker.name.hasPrefix(name) {
            promises[index].shown.append((reader, path))
        }
    }

    // MARK: Writing

    /// Posts what must be accepted.
    @discardableResult
    func post(_ path: String, _ json: String = "{}", as reader: Reader = .doctor) async throws
        -> JSONView
    {
        let reply = try await self[reader].post(path, json: json)
        try #require(reply.status < 300, "\(path): \(reply.text)")
        return try reply.json
    }

    /// Creates a resource; gives its reference.
    func create(_ type: String, _ members: String, as reader: Reader = .doctor) async throws
        -> String
    {
        let made = try await post(
            "/fhir/\(type)", #"{"resourceType":"\#(type)",\#(members)}"#, as: reader)
        return "\(type)/\(try #require(made.at("id")))"
    }

    /// The element that files a resource under Ada.
    var subject: String { #""subject":{"reference":"Patient/\#(ada)"}"# }

    /// Now, as a form sends it.
    var now: String { Instant.format(Int64(network.nowMs) - 60_000).prefix(16) + ":00+00:00" }

    /// The reference of her newest record of a type.
    func newest(_ type: String) async throws -> String {
        let found = try await doctor.find("\(type)?patient=\(ada)&_sort=-_lastUpdated&_count=1")
        return "\(type)/\(try #require(found.first?.at("id"), "\(type)"))"
    }
}

/// The parts of a reference such as `Observation/7f3a`.
extension String {
    var type: String { String(prefix { $0 != "/" }) }
    var id: String { components(separatedBy: "/").last ?? "" }
}
