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
    private let issuer: String?
    private let zone: ScannerZone

    /// A step that names no room may be done in any, and one without a priority is not left out.
    private static let lenientKeys: Set<DICOMTag> = [.stationName, .stepLocation, 0x0040_1003]
    /// What scanners send for "unknown", in place of an empty key.
    private static let unknowns: [DICOMTag: Double] = [.weight: 0, .height: 0, .pregnancy: 4]
    private static let codeKeys: Set<DICOMTag> = [0x0008_0100, 0x0008_0102, 0x0008_0104]
    private static let stepKeys: Set<DICOMTag> = [
        .modality, .stationTitle, .startDate, .startTime, 0x0040_0006, 0x0040_0007, .stepID,
        .stepStatus, .protocols, .stationName, .stepLocation,
    ]
    private static let itemKeys = PatientFacts.tags.union([
        .patientName, .patientID, .issuerOfPatientID, .birthDate, .sex, .accessionNumber, .study,
        .procedureID,
        0x0032_1032, 0x0032_1060, 0x0032_1064, 0x0040_1002, 0x0040_1003, 0x0040_2016, 0x0040_2017,
    ])

    /// - Parameters:
    ///   - station: the AE title that asks.
    ///   - issuer: of the patient numbers that the station uses.
    init(_ keys: TextDataSet, station: String, issuer: String?, zone: ScannerZone) throws {
        var ignoresKeys = false
        // An unsupported key is only a return key (PS3.4 section K.2.2.1.1.2).
        func keeping(_ tags: Set<DICOMTag>, of keys: TextDataSet) -> TextDataSet {
            var kept = TextDataSet()
            for (tag, var key) in keys.attributes where !key.isUniversal {
                key.items = key.items.map { keeping(tag == .steps ? tags : Self.codeKeys, of: $0) }
                if tags.contains(tag) { kept.attributes[tag] = key } else { ignoresKeys = true }
            }
            return kept
        }
        let unknown = Self.unknowns.filter { keys[$0].flatMap { Double($0) } == $1 }.keys
        let supported = keeping(
            Self.itemKeys.union(Self.stepKeys).union([.steps]).subtracting(unknown), of: keys)
        var all = try AttributeMatch.all(in: supported, joinsTimes: true).flatMap {
            $0.tag == .steps ? $0.inner : [$0]
        }
        for place in all.indices where Self.lenientKeys.contains(all[place].tag) {
            all[place].matchesEmpty = true
        }
        ofItem = all.filter { Self.itemKeys.contains($0.tag) }
        ofStep = all.filter { Self.stepKeys.contains($0.tag) }
        wanted = Set(keys.attributes.keys)
        self.ignoresKeys = ignoresKeys
        self.station = station
        self.issuer = issuer
        self.zone = zone
    }

    /// Only records that the reader may see are looked at, and those of a match are audited.
    func matches(_ reader: RecordReader) async throws -> ImageArchive.Matches {
        var matches = ImageArchive.Matches()
        let nowMs = Int64(clamping: reader.records.clock())
        let early = ofItem.filter { !PatientFacts.tags.contains($0.tag) }
        let isWhole = try await reader.orders.forEachImagingOrder { found, stored, name in
            let listed = WorklistItem(order: try ImagingOrder(stored), listedName: name)
            for (var item, scheduled) in listed.steps(nowMs: nowMs, in: zone) {
                guard
                    let status = try PerformedStep.status(of: listed.keys(item, scheduled), reader)
                else { continue }
                var step = assigned(scheduled)
                step.set(.stepStatus, .cs, status)
                guard ofStep.match(step),
                    early.filter({ item.attributes[$0.tag] != nil }).match(item),
                    let patient = try await ImagingOrderMatcher(reader).patient(of: listed.order)
                else { continue }
                item.attributes.merge(patient.attributes(issuer: issuer).attributes) { $1 }
                guard early.match(item) else { continue }
                var facts = try PatientFacts(listed.order.json, found, patient.found, reader)
                try await facts.add(wanted, to: &item)
                guard ofItem.match(item),
                    try facts.sources.allSatisfy({ try reader.authorize(.opening, $0) })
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
        func asked(_ tag: DICOMTag, if isOpen: Bool) -> String? {
            isOpen ? ofStep.first { $0.tag == tag && $0.isExact }?.alternatives.first : nil
        }
        func single(_ tag: DICOMTag) -> String? {
            let key = ofStep.first { $0.tag == tag }
            return scheduled.attributes[tag]?.values.first { key?.matches([$0]) == true }
                ?? scheduled[tag]
        }
        let stations = scheduled.attributes[.stationTitle]?.values ?? []
        step.set(
            .modality, .cs,
            single(.modality) ?? asked(.modality, if: stations.contains(station)) ?? "OT")
        step.set(.stepLocation, .sh, single(.stepLocation))
        if stations.isEmpty {
            step.set(
                .stationTitle, .ae, asked(.stationTitle, if: scheduled[.modality] != nil) ?? station
            )
        }
        return step
    }
}
