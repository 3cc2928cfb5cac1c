import CairnKit
import Imaging
import ImagingParser
import Orders

/// The keys of a modality worklist query (PS3.4 annex K).
struct WorklistQuery: Sendable {
    private let ofItem, ofStep: [AttributeMatch]
    private let wanted: Set<DICOMTag>
    private let ignoresKeys: Bool
    private let station: String

    /// The station's name and location. Orders do not specify them, so any value matches.
    private static let open: Set<DICOMTag> = [0x0040_0010, 0x0040_0011]
    private static let stepKeys: Set<DICOMTag> = [
        .modality, .stationTitle, .startDate, .startTime, 0x0040_0006, 0x0040_0007, .stepID,
        .stepStatus,
    ]
    private static let itemKeys = PatientFacts.tags.union([
        .patientName, .patientID, .issuerOfPatientID, .birthDate, .sex, .accessionNumber, .study,
        .procedureID,
        0x0032_1032, 0x0032_1060, 0x0032_1064, 0x0040_1002, 0x0040_1003, 0x0040_2016, 0x0040_2017,
    ])

    /// - Parameter station: the AE title that asks.
    /// - Throws: `Refusal` for a key that it cannot match. Ignoring that would list other patients.
    init(_ keys: TextDataSet, station: String) throws {
        let all = try AttributeMatch.all(in: keys, joinsTimes: true).flatMap {
            $0.tag == .steps ? $0.inner : [$0]
        }
        ofItem = all.filter { Self.itemKeys.contains($0.tag) }
        ofStep = all.filter { Self.stepKeys.contains($0.tag) }
        let others = Set(all.map(\.tag)).subtracting(Self.itemKeys).subtracting(Self.stepKeys)
        if let tag = others.subtracting(Self.open).filter({ !$0.isPrivate }).min() {
            throw Refusal(
                .unableToProcess, "The worklist cannot match on \(tag.text); leave it empty")
        }
        wanted = Set(keys.attributes.keys)
        ignoresKeys = !others.isEmpty
        self.station = station
    }

    /// Only records that the reader may see are looked at, and those of a match are audited.
    func matches(_ reader: RecordReader) async throws -> ImageArchive.Matches {
        var matches = ImageArchive.Matches()
        let nowMs = Int64(clamping: reader.records.clock())
        let early = ofItem.filter { !PatientFacts.tags.contains($0.tag) }
        let isWhole = try await reader.orders.forEachImagingOrder { found, stored, name in
            let listed = WorklistItem(order: try ImagingOrder(stored), listedName: name)
            for (var item, scheduled) in listed.steps(nowMs: nowMs) {
                guard let status = try PerformedStep.status(of: listed.key(item, scheduled), reader)
                else { continue }
                var step = assigned(scheduled)
                step.set(.stepStatus, .cs, status)
                guard ofStep.match(step),
                    early.filter({ item.attributes[$0.tag] != nil }).match(item),
                    let patient = try await ImagingOrderMatcher(reader).patient(of: listed.order)
                else { continue }
                item.attributes.merge(patient.attributes.attributes) { $1 }
                guard early.match(item) else { continue }
                var facts = try PatientFacts(listed.order.json, found, patient.found, reader)
                try await facts.add(wanted, to: &item)
                guard ofItem.match(item),
                    try facts.sources.allSatisfy({ try reader.note(.opening, $0) })
                else { continue }
                item[items: .steps] = [step]
                matches.found.append(item)
            }
        }
        matches.ignoresKeys = ignoresKeys
        matches.gap = isWhole ? nil : "Orders are missing: too many are open, or one is unreadable"
        return matches
    }

    /// Scanners refuse a step without a station or a modality. Any station may take a step that
    /// names no station, but a step without a modality goes only to the station that it names.
    private func assigned(_ scheduled: TextDataSet) -> TextDataSet {
        var step = scheduled
        for (tag, type, fallback) in [
            (DICOMTag.modality, ValueRepresentation.cs, "OT"), (.stationTitle, .ae, station),
        ] {
            let own = step.attributes[tag]?.values ?? []
            let key = ofStep.first { $0.tag == tag }
            let isOpen =
                tag == .stationTitle
                ? scheduled[.modality] != nil : scheduled[.stationTitle] == station
            let asked = isOpen && key?.isExact == true ? key?.alternatives.first : nil
            step.set(
                tag, type,
                own.first { key?.matches([$0]) == true } ?? own.first ?? asked ?? fallback)
        }
        return step
    }
}
