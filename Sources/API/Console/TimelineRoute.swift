import AccessAudit
import AccessPolicy
import ClinicalModel
import ConsoleKit
import FHIR
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import RecordStore

/// The records that a request for a timeline asks for.
private enum TimelinePart {
    case whole
    case newest(count: Int)
    /// All but the Observations before a time. A problem or a medicine of any age may still go on.
    case since(ms: Int64)

    /// The rows to open, and whether the caller may read others.
    func rows(of patient: Identifier, _ reader: RecordReader) throws
        -> (rows: [VersionRow], hasOlder: Bool)
    {
        let types = Timeline.lanes.flatMap(\.types)
        let chart = reader.compartment(patient)
        switch self {
        case .whole:
            return (try types.flatMap { try chart.versions(type: $0) }, false)
        case .newest(let count):
            let newest = try chart.latest(types: types, atMost: count)
            return (Array(newest.rows.reversed()), newest.hasOlder)
        case .since(let sinceMs):
            let all = try reader.list("Observation", of: reader.combined(patient))
            let recent = all.filter { $0.data.dataMs >= sinceMs }
            var rows = try recent.filter { try reader.authorize(.opening, $0) }.map(\.row)
            for type in types where type != "Observation" { rows += try chart.versions(type: type) }
            return (rows, recent.count < all.count)
        }
    }
}

extension ConsoleHandler {
    /// GET /patients/{id}/timeline
    func patientTimeline() async throws -> Response {
        let part = try timelinePart()
        let reader = try reader.forPeople()
        let patient = try await patientRow()
        let stored = try await reader.opened(patient)
        let birth = try stored.parsed()["birthDate"]?.filled
        let (rows, hasOlder) = try part.rows(of: patient.record, reader)
        var timeline = Timeline(try MemberNames(node))
        let waiting = records.state.pending
        timeline.pending = rows.filter { waiting.contains(record: $0.record) }.map(\.reference)
        let waits = try await reader.waits(among: rows)
        for var point in try await points(rows, reader, interpreting(for: stored)).joined() {
            if let caveat = waits[point.row.record]?.caveat, point.text == "active" {
                point.text = translated(caveat)
            }
            timeline.add(point)
        }
        return Response.guarded(
            Response.json(timeline.json(birth: birth, hasOlder: hasOlder), isFHIR: false))
    }

    private func timelinePart() throws -> TimelinePart {
        if let text = try parameters.value("since") {
            try parameters.requireOnly(["since"])
            guard let sinceMs = Int64(text) else {
                throw NodeError(.badRequest, "since must be a time in milliseconds since 1970")
            }
            return .since(ms: sinceMs)
        }
        try parameters.requireOnly(["part", "count"])
        let part = try parameters.value("part")
        guard part == nil || part == "newest" else {
            throw NodeError(.badRequest, "part must be newest", hint: "omit it to get all records")
        }
        guard let text = try parameters.value("count") else {
            return part == nil ? .whole : .newest(count: Timeline.newestMax)
        }
        guard part != nil, let count = Int(text), (1...Timeline.countMax).contains(count) else {
            throw NodeError(
                .badRequest, "count must be from 1 to \(Timeline.countMax)",
                hint: "use it with part=newest")
        }
        return .newest(count: count)
    }

    /// Reads versions on all cores, in order.
    private func points(
        _ rows: [VersionRow], _ reader: RecordReader,
        _ interpret: @escaping @Sendable (JSONView) -> Interpretation
    ) async throws -> [[Timeline.Point]] {
        let size = 256
        let nowMs = Int64(clamping: reader.records.clock())
        let start = ContinuousClock.now
        let starts = stride(from: 0, to: rows.count, by: size)
        return try await withThrowingTaskGroup(of: (Int, [Timeline.Point]).self) { group in
            for first in starts {
                group.addTask {
                    var part = [Timeline.Point]()
                    let rows = Array(rows[first..<min(first + size, rows.count)])
                    await reader.bring(rows)
                    var shares = Set<Digest>()
                    for row in rows {
                        do {
                            let stored = try await reader.opened(row, inForce: shares)
                            if let share = stored.sidecar.origin?.share { shares.insert(share) }
                            let resource = try stored.parsed()
                            if Timeline.isPaperwork(row, resource) { continue }
                            let custodian = stored.sidecar.origin?.custodian
                            var point = Timeline.Point(
                                row, resource, custodian: custodian, nowMs: nowMs, interpret)
                            point.hasGap = stored.gap != nil
                            part.append(point)
                        } catch let error as NodeError where error.isOfOne(since: start) {
                            let found = try reader.records.index.found(record: row.record)
                            let custodian = found.flatMap(reader.access.custodian)
                            part.append(Timeline.Point(unread: row, custodian: custodian))
                        }
                    }
                    return (first, part)
                }
            }
            var parts = [(Int, [Timeline.Point])]()
            for try await part in group { parts.append(part) }
            return parts.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }
}
