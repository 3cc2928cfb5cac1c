import AccessAudit
import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// Who is wanted in an emergency, why, and of which other member.
struct EmergencyQuestion: Sendable {
    let wanted: WireWantedPatient
    let reason: String
    let custodian: Identifier?
}

/// Records that are opened in emergencies, and who did so.
extension Handlers {
    /// Events of one answer.
    private static let shownMax = 1_000

    func answerEmergencies(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        switch call.operation {
        case "breakGlass": return try await breakGlass(call)
        case "leaveToConfirm": return try await leaveToConfirm(call)
        default: return try emergencies()
        }
    }

    /// POST /api/v1/emergencies
    private func breakGlass(_ call: Call) async throws -> Response {
        let answer = try await breakGlass(
            emergencyQuestion(call), by: call.requireCaller(), call)
        return Response.json(answer, status: .created, isFHIR: false)
    }

    /// Who is wanted stands in the body, for addresses are logged.
    func emergencyQuestion(_ call: Call) async throws -> EmergencyQuestion {
        let form = try await call.body.collect(limitBytes: GatewayLimits.formBodyBytesMax) { form in
            guard let form = String(validating: form, as: UTF8.self),
                let pairs = try? QueryString.pairs(form)
            else {
                throw NodeError(
                    .badRequest, "the body is not a valid form",
                    hint: "send identifier=VALUE&reason=CODE")
            }
            return FHIRParameters(pairs)
        }
        try form.requireOnly(["system", "identifier", "birthdate", "reason", "custodian"])
        var wanted = WireWantedPatient()
        wanted.system = form.value("system") ?? ""
        wanted.value = form.value("identifier") ?? ""
        wanted.birthDate = form.value("birthdate") ?? ""
        let custodian = try form.value("custodian").map {
            guard let id = Identifier(hex: $0) else {
                throw NodeError(
                    .badRequest, "the custodian is not a valid member id",
                    hint: "omit it, or copy the id from the network page")
            }
            return id
        }
        let reason = form.value("reason") ?? ""
        try BreakGlassService.require(wanted, reason: reason)
        return EmergencyQuestion(wanted: wanted, reason: reason, custodian: custodian)
    }

    /// Opens the records for somebody who has confirmed it; gives what they are told.
    func breakGlass(
        _ question: EmergencyQuestion, by caller: Caller, _ call: Call
    ) async throws -> [UInt8] {
        // Nothing about the place stands before an emergency.
        let request = AccessRequest(
            caller, purpose: .etreat,
            workstation: (try? call.workstation()) ?? call.sight.address)
        let opened = try await node.access.emergencies.breakGlass(
            question.wanted, reason: question.reason, at: question.custodian, by: request)
        // That somebody is a patient here is something to know, too, and that nobody is.
        let ids = opened.patients.map { String($0.dropFirst("Patient/".count)) }
        let subjects: [Identifier?] =
            ids.isEmpty ? [nil] : ids.map { try? node.subject(ofPatient: $0) }
        try await node.access.log.keep(
            request,
            subjects.map { subject in
                var note = AccessNote(.listing, of: subject, nil)
                (note.step, note.source) = (.emergency, opened.id)
                return note
            })
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("id", "\(opened.id)")
        writer.key("patients")
        writer.beginArray()
        for patient in opened.patients { writer.string(patient) }
        writer.endArray()
        writer.key("provisional")
        writer.boolean(opened.isProvisional)
        let notes = try opened.patients.compactMap {
            try node.records.emergencyNote(ofPatient: String($0.dropFirst("Patient/".count)))
        }
        if let note = notes.first {
            writer.key("emergencySet")
            write(note, to: &writer)
        } else if let problem = node.access.emergencies.problem(of: opened.id) {
            writer.member("problem", problem)
        }
        writer.endObject()
        return writer.bytes
    }

    /// Where the records come from when their custodian's node is away, and what else there is.
    private func write(_ note: WireEmergencyNote, to writer: inout JSONWriter) {
        writer.beginObject()
        write("asOfMs", note.asOfMs, to: &writer)
        writer.key("manifest")
        writer.beginArray()
        for line in note.manifest {
            writer.beginObject()
            writer.member("type", line.type)
            write("count", UInt64(line.count), to: &writer)
            write("newestMs", line.newestMs, to: &writer)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }

    /// GET /api/v1/emergencies: this member's, and others' that asked it for records, the newest
    /// first, and how many the network had.
    private func emergencies() throws -> Response {
        let desk = node.access.emergencies
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("emergencies")
        writer.beginArray()
        let member = node.identity.member.bytes.field
        let own = try node.engine.state.emergencies().lazy
            .filter { [$0.entry.member, $0.entry.event.custodian].contains(member) }
        for (id, entry) in own.prefix(Self.shownMax) { try write(entry, id, to: &writer) }
        writer.endArray()
        writer.key("lastYear")
        writer.beginArray()
        let now = clock()
        for line in try desk.statistics(sinceMs: now - min(now, BreakGlassFeature.emergenciesMs)) {
            writer.beginObject()
            writer.member("reason", line.reason)
            write("count", UInt64(line.count), to: &writer)
            write("unreviewed", UInt64(line.unreviewed), to: &writer)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(_ entry: WireEmergencyState, _ id: Digest, to writer: inout JSONWriter)
        throws
    {
        writer.beginObject()
        writer.member("id", "\(id)")
        writer.member("person", Hex.encode(entry.person))
        writer.member("member", Hex.encode(entry.member))
        writer.member("reason", entry.event.reason)
        if let confirmation = try node.access.emergencies.confirmation(of: id) {
            writer.member("confirmedBy", confirmation.rawValue)
        }
        write("atMs", entry.event.atMs, to: &writer)
        if !entry.event.custodian.isEmpty {
            writer.member("custodian", Hex.encode(entry.event.custodian))
        }
        writer.member("review", entry.standing(atMs: clock()))
        if !entry.reviewer.isEmpty {
            writer.member("reviewer", Hex.encode(entry.reviewer))
            write("reviewedMs", entry.reviewedMs, to: &writer)
        }
        writer.endObject()
    }

    private func write(_ name: String, _ number: UInt64, to writer: inout JSONWriter) {
        writer.key(name)
        writer.integer(Int(clamping: number))
    }
}
