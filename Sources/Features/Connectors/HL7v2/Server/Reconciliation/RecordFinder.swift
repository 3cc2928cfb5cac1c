import CairnKit
import HL7v2Parser
import PatientIdentity

/// Decides which stored records a message is about.
struct RecordFinder {
    /// A record as a message describes it.
    struct Wanted {
        let type: String
        let content: JSONValue
        let sender: String?
        var mode = Draft.Mode.merge
        /// Whether a stored order with a different code counts as a different order.
        var isNewOrder = false
    }

    let step: Reconciliation
    let zone: SenderZone
    var moved = MovedCandidates()
    private let misses = Misses()

    /// Caches the keys that no report has. A new order's keys would otherwise be searched twice.
    private final class Misses { var keys = Set<String>() }

    /// The event of an order that its sender placed, and did not merely change.
    static let placed = "placed"
    /// The limit on records of one patient and type that share an identifier value, such as the
    /// tests of one order.
    private static let candidatesMax = 100
    /// The limit on samples of one order and test. Further samples are found by their time alone.
    private static let samplesMax = 8
    /// The authority of the numbers that outgoing messages make of FHIR ids.
    private static let ownAuthority = ":CAIRN"

    /// The records that fit, the best first.
    ///
    /// - Parameter new: records of this transaction, which the index lacks.
    func all(_ wanted: Wanted, or new: [ReconciledRecord] = []) async throws -> [ReconciledRecord] {
        if wanted.type == "DiagnosticReport", !wanted.content.keys.isEmpty {
            return try await reports(wanted)
        }
        let key = wanted.content.keys.first
        let ids = wanted.content.numbers.filter {
            $0["system"]?.string?.hasSuffix(Self.ownAuthority) == true
        }
        .compactMap { $0["value"]?.string }
        let own =
            ids.isEmpty || key != nil ? [] : try await step.find(wanted.type, [.fhirId(anyOf: ids)])
        guard own.isEmpty else { return own }
        let found = try await candidates(
            wanted.type, key.map { [$0] } ?? wanted.content.numberValues)
        let code = wanted.content.orderCode
        let fitting = (found + new).filter { record in
            let stored = moved.content(of: record)
            guard key.map(stored.keys.contains) ?? wanted.content.hasNumber(of: stored),
                !wanted.isNewOrder || [nil, code].contains(stored.orderCode)
            else { return false }
            return [nil, "", wanted.sender].contains(record.sender)
                || isShared(record, stored, wanted)
        }
        func rank(_ record: ReconciledRecord) -> Int {
            (code != nil && record.content.orderCode == code ? 0 : 2)
                + (record.sender == wanted.sender ? 0 : 1)
        }
        return fitting.sorted { rank($0) < rank($1) }
    }

    /// Whether another sender means the same record by the same number.
    private func isShared(_ record: ReconciledRecord, _ stored: JSONValue, _ wanted: Wanted) -> Bool
    {
        let hasAuthority = wanted.content.numbers.contains {
            $0["system"] != nil && stored.numbers.contains(where: $0.isSameNumber)
        }
        let facilities = [record.sender, wanted.sender].map { $0?.drop { $0 != "^" } }
        let isNear = facilities[0] == facilities[1]
        switch wanted.type {
        case "Encounter", "Specimen": return true
        case "AllergyIntolerance", "Condition", "Coverage", "Observation": return false
        case "Immunization", "Procedure": return hasAuthority || wanted.content.numbers.isEmpty
        case "Appointment": return hasAuthority || isNear
        case "MedicationRequest", "ServiceRequest":
            // A placer and a filler both send messages about one order, but only one places it.
            let codes = [stored, wanted.content].compactMap(\.orderCode)
            let isPlacedTwice =
                wanted.isNewOrder && wanted.mode == .merge && record[latest: Self.placed] != nil
            let isSame = codes.count == 2 && codes[0] == codes[1]
            return hasAuthority || wanted.mode == .refer || !isPlacedTwice && (isNear || isSame)
        default: return hasAuthority || isNear && wanted.mode != .merge
        }
    }

    /// A report is one sender's, about one order, test and specimen time.
    private func reports(_ wanted: Wanted) async throws -> [ReconciledRecord] {
        let content = wanted.content
        let time = wanted.content.specimenMs
        let first = try await samples(like: content)
        var all = first.filter { [nil, "", wanted.sender].contains($0.sender) }
        if first.count >= Self.samplesMax, let key = content.sampleKey,
            !all.contains(where: { $0.content.specimenMs == time })
        {
            all += try await candidates(wanted.type, [key]).filter { $0.sender == wanted.sender }
        }
        // A cancellation or a correction may give only one of the order's two numbers.
        if all.isEmpty, ResultStage(content) == .amended {
            all = try await candidates(wanted.type, content.numberValues).filter {
                $0.sender == wanted.sender && $0.content.orderCode == content.orderCode
                    && content.hasNumber(of: $0.content)
                    && $0.content.numbers.count != content.numbers.count
            }
        }
        let same = all.filter { $0.content.specimenMs == time }
        return same.isEmpty ? all.filter { time == nil || $0.content.specimenMs == nil } : same
    }

    /// The first reports for the same order and test.
    func samples(like report: JSONValue) async throws -> [ReconciledRecord] {
        let keys = [report.keys.first, report.testKey, report.sampleKey].compactMap { $0 }
        guard !misses.keys.isSuperset(of: keys) else { return [] }
        let found = try await candidates(
            "DiagnosticReport", Array(Set(keys)), atMost: Self.samplesMax)
        if found.isEmpty { misses.keys.formUnion(keys) }
        return found
    }

    private func candidates(_ type: String, _ values: [String], atMost limit: Int = candidatesMax)
        async throws -> [ReconciledRecord]
    {
        var found = try await step.find(type, identifiers: values, atMost: limit)
        for record in moved.all(of: type, withAnyOf: values) where !found.has(record) {
            found.append(record)
        }
        return try await dated(found)
    }
}

extension RecordFinder {
    /// For a step after the commit: among a Patient's records, and those merged into them.
    init(_ patient: VersionRow, _ reader: RecordReader, _ zone: SenderZone) throws {
        self.init(
            step: try Reconciliation(
                reader, patient: patient,
                subjects: try PatientResolver(reader).subjects(mergedInto: patient)),
            zone: zone)
    }

    /// Stores what such a step has changed.
    func commit() async throws {
        try await step.commit(title: "HL7 v2 merge or move")
    }
}

extension [ReconciledRecord] {
    func has(_ record: ReconciledRecord) -> Bool { contains { $0 === record } }
}

extension JSONValue {
    var orderCode: String? { (self["medicationCodeableConcept"] ?? self["code"])?.firstCode }

    var specimenMs: Int64? {
        (self["effectiveDateTime"] ?? self["effectivePeriod"]?["start"])?.string.flatMap(
            FHIRTime.range)?.lowMs
    }

    /// A report's key without the count that tells it from others in its message.
    var testKey: String? {
        guard let key = keys.first, let mark = key.lastIndex(of: "#"),
            Int(key[mark...].dropFirst()) != nil
        else { return keys.first }
        return String(key[..<mark])
    }

    /// The key of a report's test and specimen time.
    var sampleKey: String? {
        testKey.flatMap { key in specimenMs.map { "\(key)@\(Instant.format($0))" } }
    }

    /// Whether two resources share a number, and differ in no other kind of number: orders that
    /// repeat share a placer number, and differ in their filler numbers.
    func hasNumber(of stored: JSONValue) -> Bool {
        let agreements = numbers.compactMap { one -> Bool? in
            let same = stored.identifiers.filter { !$0.isKey }.compactMap { other -> Bool? in
                let kinds = [one, other].compactMap { $0["type"]?.firstCode }
                let systems = Set([one, other].compactMap { $0["system"]?.string })
                guard Set(kinds).count < 2, systems.count < 2 else { return nil }
                return one["value"] == other["value"] ? true : kinds.count == 2 ? false : nil
            }
            return same.isEmpty ? nil : same.contains(true)
        }
        return agreements.contains(true) && !agreements.contains(false)
    }
}
