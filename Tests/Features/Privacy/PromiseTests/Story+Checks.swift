import FHIRAPI
import AccessAudit
import AccessPolicy
import Contracts
import FHIR
@testable import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import SearchIndex
import Testing

extension Story {
    /// A reader who was shown a marker.
    private typealias Sighting = (promise: Promise, request: Sweep.Request)

    /// Notes her files and the ids of copies, once the features have given her their data.
    func takeStock() async throws {
        for row in try await hospital.node.records.erasure.scope(.subject(ada)) {
            paths.append("/api/v1/proofs/\(row.record)?opening=true")
            // A claim's id is the same at the insurer.
            if row.type == "Binary" || promises.contains(where: { $0.record == row.reference }),
                row.type != "Claim"
            {
                copyIDs[row.fhirID[...]] = "\(row.record)"
            }
            guard row.type == "Binary" else { continue }
            files.append("/fhir/\(row.reference)")
            paths.append("/fhir/\(row.reference)/_history/1")
        }
    }

    /// Who may see each marker now, by its number.
    var readers: [Int: Set<Reader>] {
        Dictionary(
            uniqueKeysWithValues: promises.map { ($0.marker.number, $0.readers(after: step)) })
    }

    /// Checks all promises after a step.
    func check(_ sweep: Sweep) async throws {
        var logs = try await accessLogs()
        let before = try Place.allCases.map { try events(at: $0, after: 0).last?.number ?? 0 }
        let plan = try Plan(self)
        let shown = try await expectShown(plan, sweep)
        var responses = shown
        for requests in [{ plan.requests }, { plan.unanswered }] {
            responses += try await sweep.send(requests())
            unanswered.subtract(responses.filter { $0.status < 400 }.map(\.request.route))
        }
        seen += responses.filter { !$0.markers.isEmpty }
        for response in responses where response.status == 500 {
            Issue.record("\(step): \(response.request.path) fails for \(response.request.reader)")
        }
        let sightings = responses.filter { !$0.markers.isEmpty }.flatMap { response in
            promises.filter { response.markers.contains($0.marker.number) }
                .map { Sighting($0, response.request) }
        }
        let readers = readers
        let isAllowed = { [step] (one: Sighting) in
            readers[one.promise.marker.number]?.contains(one.request.reader) == true
                || step < .objection && one.request.reader == one.promise.approver
                    && one.request.route.hasSuffix("/releases")
        }
        try await expectNoLeaks(sightings.filter { !isAllowed($0) }, sweep)
        // Patients read their own data, or each other's under pseudonyms that no log may name.
        let reads = sightings.filter { isAllowed($0) && $0.request.reader.role != .patient }
        try expectAudited(reads, after: before)
        try await expectLogged(reads.filter(\.promise.isFiled), in: &logs)
        try await expectNotStored()
        try await checkOutside()
    }

    /// Records an issue for each marker and route, with all readers concerned.
    private func report(_ fault: String, _ sightings: [Sighting]) {
        let groups = Dictionary(grouping: sightings) {
            "\($0.promise.marker.name) at \($0.request.route)"
        }
        for (what, group) in groups.sorted(by: { $0.key < $1.key }) {
            let who = Set(group.map { "\($0.request.reader)" }).sorted().joined(separator: ", ")
            Issue.record("\(step): \(fault): \(what), by \(who); see \(group[0].request.path)")
        }
    }

    /// Repeats a look until it finds nothing or time is up; gives what it found last.
    private func settled<Fault>(_ look: () async throws -> [Fault]) async throws -> [Fault] {
        let end = ContinuousClock.now + patience
        while true {
            let faults = try await look()
            if faults.isEmpty { return [] }
            if ContinuousClock.now > end {
                patience = .seconds(3)
                return faults
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    // MARK: Responses

    /// Without this, a sweep that found nothing would pass. Gives the responses.
    private func expectShown(_ plan: Plan, _ sweep: Sweep) async throws -> [Sweep.Response] {
        var open = [Sighting]()
        var responses = [String: Sweep.Response]()
        for promise in promises where !promise.isBens(after: step) {
            let readers = promise.readers(after: step)
            for (reader, path) in promise.shown where readers.contains(reader) {
                open.append((promise, plan.request(path, as: reader)))
            }
        }
        report(
            "not shown",
            try await settled {
                responses.merge(try await sweep.responses(open.map(\.request))) { $1 }
                open.removeAll { responses[$1.tag]?.markers.contains($0.marker.number) == true }
                return open
            })
        for promise in promises where promise.isBens(after: step) {
            let status = try await self[.ben].get("/fhir/\(promise.record)").status
            #expect(status == 200, "\(step): Ben lacks \(promise.marker.name)")
        }
        return Array(responses.values)
    }

    /// A step holds at once at the hospital. Other members learn of it within seconds.
    private func expectNoLeaks(_ leaks: [Sighting], _ sweep: Sweep) async throws {
        var open = leaks.filter { $0.request.reader.place != .hospital }
        let lasting = try await settled {
            let shown = try await sweep.responses(open.map(\.request))
            open.removeAll { shown[$1.tag]?.markers.contains($0.marker.number) != true }
            return open
        }
        report("leak", leaks.filter { $0.request.reader.place == .hospital } + lasting)
    }

    // MARK: Audit events

    private func events(at place: Place, after number: UInt64) throws -> [WireAccessReceipt] {
        try self[place].node.access.log.receipts(after: number, limit: .max)
    }

    /// Each response with a marker has an audit event of its own, at the node that sent it.
    private func expectAudited(_ reads: [Sighting], after numbers: [UInt64]) throws {
        let tags = Set(
            try zip(Place.allCases, numbers).flatMap(events).filter { $0.kind != "refusal" }
                .map { AccessRequest.parts(ofWorkstation: $0.workstation).name })
        // A guardian's events have no workstation.
        report(
            "no audit event",
            reads.filter { $0.request.reader.role != .guardian && !tags.contains($0.request.tag) })
    }

    /// The logs that their patients can read now, from now on.
    private func accessLogs() async throws -> [Reader: PatientsLog] {
        var logs: [Reader: PatientsLog] = [:]
        for (reader, patient) in [(Reader.ada, ada), (.ben, ben), (.adaAtClinic, adaAtClinic)]
        where reader != .ada || step < .erasure {
            logs[reader] = try await PatientsLog(of: patient, readBy: self[reader])
        }
        return logs
    }

    /// The patient's log names each reader with the record that they saw.
    private func expectLogged(_ reads: [Sighting], in logs: inout [Reader: PatientsLog])
        async throws
    {
        var open = reads
        report(
            "not in the patient's access log",
            try await settled {
                for reader in logs.keys { try await logs[reader]?.readOn() }
                open.removeAll { promise, request in
                    let owner: Reader =
                        promise.isBens(after: step)
                        ? .ben : promise.custodian == .clinic ? .adaAtClinic : .ada
                    let read = logs[owner]?.records["\(self[request.reader].id)"] ?? []
                    // A file that is read on its own is logged under its own id.
                    return request.route.hasPrefix("/fhir/Binary")
                        ? read.contains { $0.type == "Binary" }
                        : !read.isDisjoint(with: [promise.record] + promise.alsoIn)
                }
                return open
            })
    }

    // MARK: Storage

    /// Markers are never in a feature store or in plain bytes, and erased ones in no vault.
    private func expectNotStored() async throws {
        func expectNone(of some: [Promise], in bytes: [UInt8], _ what: String) {
            let numbers = Marker.numbers(in: bytes)
            for promise in some where numbers.contains(promise.marker.number) {
                Issue.record("\(step): \(promise.marker.name) is stored in \(what)")
            }
        }
        for place in Place.allCases {
            let node = self[place].node
            for store in node.services[FeatureStores.self].folders {
                let bytes = try store.names().flatMap { try store.read($0) ?? [] }
                expectNone(of: promises, in: bytes, "the \(place)'s \(store.declaration.path)")
            }
            guard step >= .erasure else { continue }
            let erased = promises.filter { $0.readers(after: step).isEmpty }
            var records: [Identifier] = []
            try node.engine.state.entries(prefix: Array("r".utf8)) { key, _ in
                records += [Identifier(key.dropFirst())].compactMap { $0 }
            }
            let rows = try records.compactMap { try node.records.index.current(record: $0) }
            #expect(!rows.isEmpty)
            for stored in try await node.records.open(rows.filter { !$0.deleted }, for: .rule) {
                expectNone(of: erased, in: stored.content, "the \(place)'s \(stored.row.reference)")
            }
        }
        guard [.baseline, .erasure, .restore].contains(step) else { return }
        for root in Set(network.members.map(\.directory.path) + [folder]) {
            for name in FileManager.default.subpaths(atPath: root) ?? [] {
                // Folders have no contents, and a file may be gone by now.
                let bytes = FileManager.default.contents(atPath: "\(root)/\(name)") ?? Data()
                expectNone(of: promises, in: [UInt8](bytes), "\(root)/\(name)")
            }
        }
    }
}

extension Sweep {
    /// The responses by their requests' tags.
    fileprivate func responses(_ requests: [Request]) async throws -> [String: Response] {
        var tags: Set<String> = []
        let responses = try await send(requests.filter { tags.insert($0.tag).inserted })
        return Dictionary(uniqueKeysWithValues: responses.map { ($0.request.tag, $0) })
    }
}

/// An access log as its patient reads it.
private struct PatientsLog {
    /// What each person has read since this was made.
    private(set) var records: [String: Set<String>] = [:]
    private let query: String
    private let patient: TestPerson
    private var newest: Int

    init(of id: String, readBy patient: TestPerson) async throws {
        query = "AuditEvent?patient=\(id)"
        self.patient = patient
        newest = try await patient.find(query + "&_count=1").map(Self.number).first ?? 0
    }

    private static func number(_ event: JSONView) -> Int {
        Int(event.at("id")?.trimmingPrefix("read-") ?? "") ?? 0
    }

    mutating func readOn() async throws {
        var next = Optional("/fhir/\(query)&_count=200")
        var known = newest
        while let path = next {
            let page = try JSONDocument(parsing: Array(try await patient.page(path).utf8)).root
            next = page.items("link").first { $0.at("relation") == "next" }?.at("url")
            for event in page.items("entry").compactMap({ $0["resource"] }) {
                guard Self.number(event) > newest else {
                    next = nil
                    break
                }
                known = max(known, Self.number(event))
                guard event.at("outcome") == "0" else { continue }
                records[event.at("agent.who.identifier.value") ?? "", default: []]
                    .formUnion(event.items("entity").compactMap { $0.at("what.reference") })
            }
        }
        newest = known
    }
}
