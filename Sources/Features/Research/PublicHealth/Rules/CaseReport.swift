import CairnKit

/// What an authority learns of a case: enough to find the patient, and nothing else of the record.
struct CaseReport: Codable, Equatable, Sendable {
    /// The entry of the notifiable list. The record's own text is not passed on.
    let condition: CodeList.Code
    /// Other diseases that the same result shows.
    var further: [CodeList.Code]?
    /// A diagnosis' verification status, `laboratory-positive` or `laboratory-reviewed`.
    var evidence: String
    /// When it was recorded or sampled, and when the illness began.
    let date, onset: String?
    /// The record and the Patient, as the reporting member names them.
    let source, patient: String
    let name, birthDate, gender, address, phone, region: String?

    /// Keeps a report to a few KiB.
    private static let textBytesMax = 256
    /// The evidence of a result that a person has judged.
    static let reviewed = "laboratory-reviewed"

    init(_ record: JSONView, _ condition: CodeList.Code, patient person: JSONView) {
        func reference(_ resource: JSONView) -> String {
            "\(resource.resourceType ?? "")/\(resource["id"]?.string ?? "")"
        }
        self.condition = Self.short(entry: condition)
        let status = Self.short([CodeList.Code](concept: record["verificationStatus"]).first?.code)
        evidence = Self.isResult(record) ? "laboratory-positive" : status ?? "diagnosed"
        (date, onset) = Self.dates(of: record)
        source = reference(record)
        patient = reference(person)
        name = Self.short(person["name"]?.humanName)
        birthDate = person["birthDate"]?.string
        gender = person["gender"]?.string
        let home = Self.home(of: person)
        let parts =
            (home?.items("line") ?? []).compactMap(\.filled)
            + ["postalCode", "city", "state", "country"].compactMap { home?[$0]?.filled }
        address = Self.short(parts.isEmpty ? home?["text"]?.filled : parts.joined(separator: ", "))
        let number = person.items("telecom").first {
            $0["system"]?.string == "phone" && $0["use"]?.string != "old"
        }
        phone = Self.short(number?["value"]?.filled)
        region = Self.region(of: person)
    }

    var conditions: [CodeList.Code] { [condition] + (further ?? []) }
    var title: String { conditions.map { $0.display ?? $0.code }.joined(separator: ", ") }

    static func short(entry: CodeList.Code) -> CodeList.Code {
        .init(system: entry.system, code: entry.code, display: short(entry.display))
    }

    /// Whether it is a result or a past illness from before a moment, as in an imported history.
    static func isHistory(_ record: JSONView, beforeMs: Int64, nowMs: Int64 = .max) -> Bool {
        let (date, onset) = dates(of: record)
        let isOver =
            isResult(record) || ClinicalState(record, nowMs: nowMs) == .past
        let lastMs = (onset ?? date).flatMap { FHIRTime.range($0)?.highMs }
        return isOver && lastMs ?? .max < beforeMs
    }

    /// The state, else the district, else the city of a Patient's home.
    static func region(of patient: JSONView) -> String? {
        let home = home(of: patient)
        let name = ["state", "district", "city"].compactMap { home?[$0]?.filled }.first
        return short(name?.split(whereSeparator: \.isWhitespace).joined(separator: " "))
    }

    private static func home(of patient: JSONView) -> JSONView? {
        let current = patient.items("address").filter { $0["use"]?.string != "old" }
        return current.first { $0["use"]?.string == "home" } ?? current.first
    }

    private static func isResult(_ record: JSONView) -> Bool {
        ["Observation", "DiagnosticReport"].contains(record.resourceType ?? "")
    }

    private static func dates(of record: JSONView) -> (date: String?, onset: String?) {
        let date =
            ["recordedDate", "effectiveDateTime", "effectiveInstant"].compactMap { record[$0] }
            .first ?? record["effectivePeriod"]?["start"] ?? record["issued"]
        let onset = record["onsetDateTime"] ?? record["onsetPeriod"]?["start"]
        return (short(date?.string), short(onset?.string))
    }

    private static func short(_ text: String?) -> String? {
        text.map { String(decoding: $0.utf8.prefix(textBytesMax), as: UTF8.self) }
    }
}
