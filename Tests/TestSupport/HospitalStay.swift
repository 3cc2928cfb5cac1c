package import Foundation

/// The HL7 v2 messages of one stay. The patient is admitted under a provisional number, which is
/// merged into her own halfway through.
package struct HospitalStay: Sendable {
    /// In the order in which they were written.
    package private(set) var messages: [String] = []
    /// What the patient's two numbers start with.
    private let prefix: String

    private static let types = [
        "AllergyIntolerance", "Condition", "Coverage", "DiagnosticReport", "DocumentReference",
        "Encounter", "MedicationRequest", "Observation", "ServiceRequest",
    ]
    private static let sodium = "2951-2^Sodium^LN"
    private static let potassium = "2823-3^Potassium^LN"
    private static let panel = "24326-1^Electrolytes^LN"
    private static let glucose = "2339-0^Glucose^LN"

    /// Stays with different numbers are of different patients.
    package init(number: Int) {
        var random = SeededGenerator(seed: UInt64(truncatingIfNeeded: number))
        prefix = "N\(random.next() >> 16)"
        let doe = "PID|1||\(prefix)-TEMP^^^HIS^MR||Doe^Jane|||F"
        let ilse = "PID|1||\(prefix)-OWN^^^HIS^MR||Varnhold^Ilse||19610423|F"
        add(
            "HIS", "ADT^A28", ilse + "|||1 Old Lane^^Oldtown||555-0100", "PV1|1|N",
            "IN1|1|P1|A|Alder")
        beforeMerge(doe)
        add("HIS", "ADT^A40", ilse, "MRG|\(prefix)-TEMP^^^HIS^MR")
        afterMerge(ilse)
    }

    private mutating func beforeMerge(_ pid: String) {
        add(
            "HIS", "ADT^A01", pid, visit("ER", [7: "7^Lind^Eva", 44: "202503100500"]),
            "AL1|1|DA|NKA", "DG1|1||I21.9^^I10|||A")
        add("EHR", "OML^O21", pid, visit("ER"), "ORC|NW|P1", "OBR|1|P1||\(Self.panel)")
        add(
            "EHR", "RDE^O11", pid, "ORC|NW|RX1|||||||202503100530",
            "RXE||855332^Warfarin^RXNORM|5||mg")
        report(pid, "1", Self.panel, "0530", "P", [(Self.potassium, "7.0")])
        report(pid, "1", Self.panel, "0530", "F", [(Self.sodium, "140"), (Self.potassium, "6.9")])
        report(pid, "2", Self.glucose, "0540", "F", [(Self.glucose, "38")])
        report(pid, "3", "6598-7^Troponin^LN", "0530", "F", [("6598-7^Troponin^LN", "950")])
        add("HIS", "ADT^A02", pid, visit("ICU"), "AL1|1|DA|LATEX")
        add(
            "DOC", "MDM^T02", pid, Self.segment("TXA", [2: "HP", 12: "D1"]),
            "OBX|1|TX|N||Infarction")
    }

    private mutating func afterMerge(_ pid: String) {
        report(pid, "1", Self.panel, "0530", "C", [(Self.potassium, "4.1")])
        report(pid, "2", Self.glucose, "0550", "F", [(Self.glucose, "59")])
        report(pid, "2", Self.glucose, "0550", "C", [(Self.glucose, "95")])
        report(pid, "3", "6598-7^Troponin^LN", "0530", "X", [])
        add(
            "HIS", "ADT^A08", pid + "|||2 New Road^^Newtown", visit("ICU"),
            "AL1|1|DA|PENICILLIN|SV", "DG1|1||K21.9^^I10|||F", "IN1|1|P2|B|Birch")
        add("EHR", "ORM^O01", pid, "ORC|DC|RX1|||||||202503100615")
        add(
            "DOC", "MDM^T10", pid, Self.segment("TXA", [2: "HP", 12: "D2", 13: "D1"]),
            "OBX|1|TX|N||Reflux")
        add("HIS", "ADT^A03", pid, visit("ICU", [45: "202503100617"]))
        add("HIS", "ADT^A13", pid, visit("W1"))
        add("HIS", "ADT^A03", pid, visit("W1", [45: "202503100620"]))
    }

    private mutating func add(_ sender: String, _ type: String, _ segments: String...) {
        let time = 202_503_100_600 + messages.count
        let header = "MSH|^~\\&|\(sender)|ELM|CAIRN|ELM|\(time)00+0100||\(type)|\(time)|P|2.5.1"
        messages.append(([header] + segments).map { $0 + "\r" }.joined())
    }

    private mutating func report(
        _ pid: String, _ order: String, _ code: String, _ drawn: String, _ status: String,
        _ results: [(code: String, value: String)]
    ) {
        let request = Self.segment(
            "OBR", [2: "P" + order, 3: "F" + order, 4: code, 7: "20250310" + drawn, 25: status])
        let lines = results.enumerated().map {
            "OBX|\($0 + 1)|NM|\($1.code)||\($1.value)||||||\(status)"
        }
        add("LIS", "ORU^R01", pid, visit("ER"), ([request] + lines).joined(separator: "\r"))
    }

    private func visit(_ ward: String, _ fields: [Int: String] = [:]) -> String {
        Self.segment("PV1", fields.merging([2: "I", 3: ward, 19: "V1"]) { $1 })
    }

    private static func segment(_ name: String, _ fields: [Int: String]) -> String {
        ([name] + (1...(fields.keys.max() ?? 1)).map { fields[$0] ?? "" }).joined(separator: "|")
    }

    /// The messages in any order, a quarter of them twice.
    package func shuffled(using random: inout SeededGenerator) -> [String] {
        (messages + messages.shuffled(using: &random).prefix(messages.count / 4)).shuffled(
            using: &random)
    }

    /// The patient's resources as text, without what differs between stays: ids, `meta`, her
    /// numbers, and the order within lists.
    ///
    /// - Parameter get: answers a request for a path.
    package func record(_ get: (String) async throws -> Data) async throws -> [String] {
        func search(_ query: String) async throws -> [[String: Any]] {
            let bundle = try JSONSerialization.jsonObject(
                with: try await get("/fhir/\(query)&_count=100"))
            let entries = (bundle as? [String: Any])?["entry"] as? [[String: Any]]
            return entries?.compactMap { $0["resource"] as? [String: Any] } ?? []
        }
        var all = try await search("Patient?identifier=\(prefix)-OWN")
        let survivor = all.first?["id"] ?? ""
        all += try await search("Patient?identifier=\(prefix)-TEMP")
        for type in Self.types { all += try await search("\(type)?patient=\(survivor)") }
        all += try await search("Task?status=on-hold")
        var names: [String: String] = [:]
        func text(_ value: Any?) -> String {
            if let list = value as? [Any] {
                return "[\(list.map(text).sorted().joined(separator: ","))]"
            }
            guard let object = value as? [String: Any] else {
                return names["\(value ?? "")"] ?? "\(value ?? "")"
            }
            let members = object.filter { !["id", "meta"].contains($0.key) }.map {
                "\($0):\(text($1))"
            }
            return "{\(members.sorted().joined(separator: ","))}"
        }
        for one in all {
            let numbers = (one["identifier"] as? [[String: Any]])?.compactMap { $0["value"] }
            names["\(text(one["resourceType"]))/\(text(one["id"]))"] =
                text(numbers) + text(one["effectiveDateTime"])
        }
        return all.map { text($0).replacing(prefix, with: "") }.sorted()
    }
}
