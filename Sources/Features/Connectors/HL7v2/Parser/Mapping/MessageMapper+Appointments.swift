import CivilTime
import FHIR

extension MessageMapper {
    /// The field with the filler's status, in the segments of what is booked.
    private static let statusFields = ["AIS": 10, "AIG": 14, "AIL": 12, "AIP": 12]

    mutating func appointment() throws(HL7Error) {
        try require("SCH")
        var scope = scope.with(groups.general.segments.filter { $0.name == "NTE" })
        var draft = try evaluator.draft("Appointment", scope)
        if groups.general.segments.contains(where: isRemoved),
            !Self.withdrawn.contains(draft.elements["status"]?.text ?? "")
        {
            scope.segments = scope.segments.mapValues { $0.filter { !isRemoved($0) } }
            draft = try evaluator.draft("Appointment", scope)
            if scope.segments["AIS"]?.isEmpty == true { draft.elements["serviceType"] = .null }
        }
        if draft.elements["end"] == nil,
            let startMs = draft.elements["start"]?.text.flatMap(Instant.parse)
        {
            if let minutes = draft.elements["minutesDuration"]?.text.flatMap({ Int64($0) }) {
                draft.elements["end"] = .string(
                    Instant.format(startMs + Duration.minutes(minutes).signedMs))
            } else if message.event == "S13" {
                // The stored end belongs to the former start.
                draft.elements["end"] = .null
            }
        }
        try add(draft)
    }

    /// Whether a service, place or person is taken off the appointment.
    private func isRemoved(_ segment: Segment) -> Bool {
        guard let field = Self.statusFields[segment.name] else { return false }
        let status = evaluator.conversions.tables.target(
            segment[field].first, in: "appointment-status")
        return segment.code(2) == "D" || Self.withdrawn.contains(status?.code ?? "")
    }
}
