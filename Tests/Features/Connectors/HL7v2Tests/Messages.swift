import FHIR
import HL7v2Parser

/// Messages about one invented patient.
enum Messages {
    static let patient = "PID|1||4711^^^HIS^MR||Okafor^Ada||19800203|F"

    static func text(
        _ type: String, id: String = "1", acknowledge: String = "|", _ segments: String...
    ) -> String {
        let header = "MSH|^~\\&|LIS|LAB|CAIRN|HOSP|20260301120000+0100||\(type)|\(id)|P|2.5.1|||"
        return ([header + acknowledge] + segments).map { $0 + "\r" }.joined()
    }

    /// A segment with these fields.
    static func segment(_ name: String, _ fields: [Int: String]) -> String {
        ([name] + (1...(fields.keys.max() ?? 1)).map { fields[$0] ?? "" }).joined(separator: "|")
    }

    static func parse(_ text: String) throws -> HL7Message {
        try HL7Message(parsing: Array(text.utf8))
    }

    static func map(_ text: String, site: String = "") throws -> MappedMessage {
        try MappedMessage(try parse(text), tables: try MappingTables(overriding: site)) { _ in 0 }
    }
}

extension MappedMessage {
    /// The resources of a type as they would be created.
    func resources(_ type: String) -> [FHIRValue] {
        ([patient] + drafts).filter { $0.type == type && $0.mode != .refer }
            .map { $0.resource(over: nil, links: [.patient: "Patient/1", .original: "Binary/1"]) }
    }
}

extension FHIRValue {
    /// The text at a dotted path, through the first item of each list.
    func text(_ path: String) -> String? { at(path).flatMap { ($0.items.first ?? $0).text } }
}
