import AccessAudit
import AccessPolicy
import FHIR
import FHIRAPI
import FeatureKit
package import HTTPKit
import Hummingbird
import LedgerCore
import NodeSupport
import RecordStore

/// How another Patient stands to one.
struct Relation: Sendable {
    let other: ShownPatient
    /// `nil` where staff have unlinked them.
    let basis: LinkBasis?
}

extension RecordReader {
    /// The linked Patients that the caller may see, then those that staff unlinked. Audited.
    func relations(of patient: IndexedPatient) async throws -> [Relation] {
        let around = try links.neighbourhood(of: [patient.record])
        let person = around.graph.person(of: patient.record)
        let unlinked = around.decisions.values.filter { !$0.isSame }.map(\.pair)
            .filter { person.contains($0.first) || person.contains($0.second) }
            .flatMap { [$0.first, $0.second] }
        var relations: [Relation] = []
        for record in person.sorted() + Set(unlinked).subtracting(person).sorted()
        where record != patient.record {
            guard let other = try links.index.patient(record), try mayRead(other),
                let shown = try await show(other, as: .listing)
            else { continue }
            let basis = around.basis(between: patient.record, and: record)
            relations.append(Relation(other: shown, basis: basis))
        }
        return relations
    }

    /// Audits and opens both Patients of each pair.
    func show(_ pairs: some Sequence<QueuedPair>) async throws
        -> [(pair: QueuedPair, one: ShownPatient, other: ShownPatient)]
    {
        var shown: [(QueuedPair, ShownPatient, ShownPatient)] = []
        for pair in pairs {
            guard let one = try await show(pair.one, as: .listing),
                let other = try await show(pair.other, as: .listing)
            else { continue }
            shown.append((pair, one, other))
        }
        return shown
    }
}

extension Neighbourhood {
    /// The weakest basis that it takes to link two Patients; `nil` where they are not linked.
    func basis(between one: Identifier, and other: Identifier) -> LinkBasis? {
        let all = LinkBasis.allCases
        return all.indices.first { graph.person(of: one, by: Array(all[...$0])).contains(other) }
            .map { all[$0] }
    }
}

extension Handlers {
    static let pairsUsual = 50
    /// Each pair is two records to open and two audit events.
    static let pairsMax = 500
    /// Skipped pairs are checked too.
    static let offsetMax = 100_000
    /// Well within what clients and proxies wait.
    private static let queueWait = Duration.seconds(20)
    /// Two ids and an action.
    private static let decisionBytesMax = 4_096

    /// Records the caller's decision that two Patients, by their FHIR ids, are one person.
    package func linkPatients(_ id: String, _ other: String, _ call: Call) async throws {
        try await LinkEditor(reader: try reader(call)).perform(.link, id, other)
    }

    func linkQueue(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["count", "offset"])
        let count = try Self.number("count", parameters, in: 1...Self.pairsMax) ?? Self.pairsUsual
        let offset = try Self.number("offset", parameters, in: 0...Self.offsetMax) ?? 0
        let isComplete = await node.reviewQueue.refresh(waiting: Self.queueWait)
        let reader = try reader(call)
        let all = try node.reviewQueue.pairs(for: reader, atMost: offset + count + 1)
        let pairs = try await reader.show(all.dropFirst(offset).prefix(count)).map {
            JSONObject([
                "patient": $0.one.json, "other": $0.other.json, "grade": $0.pair.grade.rawValue,
                "score": RawJSON($0.pair.comparison.score),
                "may_be_twins": $0.pair.comparison.mayBeTwins,
            ])
        }
        let answer = JSONObject([
            "pairs": RawJSON(pairs), "more": all.count > offset + count, "complete": isComplete,
        ])
        return Response.json(answer.bytes, isFHIR: false)
    }

    static func number(_ name: String, _ parameters: FHIRParameters, in range: ClosedRange<Int>)
        throws -> Int?
    {
        guard let text = parameters.value(name) else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw NodeError(
                .badRequest, "\(name) must be from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func linkList(of id: String, _ call: Call) async throws -> Response {
        let reader = try reader(call)
        let patient = try await reader.show(patient: id).patient
        let links = try await reader.relations(of: patient).map {
            JSONObject(["patient": $0.other.json, "basis": $0.basis?.rawValue ?? "unlinked"])
        }
        return Response.json(JSONObject(["links": RawJSON(links)]).bytes, isFHIR: false)
    }

    func decideLink(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        try ContentNegotiation.requireJSONBody(call)
        let body = try await call.body.collect(limitBytes: Self.decisionBytesMax) {
            try Self.parse($0)
        }
        guard let action = body["action"]?.string.flatMap(LinkAction.init),
            let id = body["patient"]?.string, let other = body["other"]?.string
        else {
            throw NodeError(
                .badRequest, "the body needs an action, and the ids patient and other",
                hint: "the actions are link, merge and unlink")
        }
        try await LinkEditor(reader: try reader(call)).perform(action, id, other)
        return try await linkList(of: id, call)
    }
}
