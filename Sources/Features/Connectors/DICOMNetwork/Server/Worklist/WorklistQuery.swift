import CairnKit
import Imaging
import ImagingParser
import Orders

/// The keys of a modality worklist query (PS3.4 annex K).
struct WorklistQuery: Sendable {
    private let ofProcedure: [AttributeMatch]
    private var ofStep: [AttributeMatch]
    /// A range of dates with a range of times is one period (PS3.4 table K.6-1).
    private var period: AttributeMatch?
    private let station: String

    /// - Parameter station: the AE title that asks.
    init(_ keys: TextDataSet, station: String) throws {
        func matches(_ keys: TextDataSet) throws -> [AttributeMatch] {
            try keys.attributes.filter { !$1.isUniversal && $0 != .steps }
                .map { try AttributeMatch($0, $1.type, $1.text, isFuzzy: false) }
        }
        let step = keys.attributes[.steps]?.items.first ?? TextDataSet()
        (ofProcedure, ofStep, self.station) = (try matches(keys), try matches(step), station)
        let ends = [step[.startDate], step[.startTime]].map {
            $0?.split(separator: "-", omittingEmptySubsequences: false) ?? []
        }
        if ends.allSatisfy({ $0.count == 2 }) {
            let range = zip(ends[0], ends[1]).map { $0.isEmpty ? "" : "\($0)\($1.prefix(6))" }
            period = try AttributeMatch(
                .startDate, .dt, range.joined(separator: "-"), isFuzzy: false)
            ofStep.removeAll { $0.tag == .startTime }
        }
    }

    /// Only orders and patients that the reader may see are looked at, and those that match are
    /// audited.
    func matches(_ reader: RecordReader) async throws -> ImageArchive.Matches {
        var matches = ImageArchive.Matches()
        let nowMs = Int64(clamping: reader.records.clock())
        let isWhole = try await reader.orders.forEachImagingOrder { found, stored, name in
            let order = try ImagingOrder(stored)
            for (procedure, step) in WorklistItem(order: order, listedName: name).steps(
                nowMs: nowMs)
            {
                let step = assigned(step)
                let start = [step[.startDate], step[.startTime]].compactMap { $0 }.joined()
                guard Self.test(step, ofStep), period?.matches([start]) ?? true,
                    Self.test(procedure, ofProcedure),
                    let patient = try await ImagingOrderMatcher(reader).patient(of: order)
                else { continue }
                var item = patient.attributes
                guard Self.test(item, ofProcedure), try reader.note(.opening, found),
                    try reader.note(.opening, patient.found)
                else { continue }
                item.attributes.merge(procedure.attributes) { own, _ in own }
                item.attributes[.steps] = .init(.sq, items: [step])
                matches.found.append(item)
                matches.ignoresKeys = [(item, ofProcedure), (step, ofStep)].contains { set, keys in
                    keys.contains { $0.type == .sq || set.attributes[$0.tag] == nil }
                }
            }
        }
        matches.gap = isWhole ? nil : "Orders are missing: too many are open, or one is unreadable"
        return matches
    }

    /// Gives a step the modality and the station that are asked for, where the order leaves them
    /// open. Scanners refuse an item without them.
    private func assigned(_ step: TextDataSet) -> TextDataSet {
        var step = step
        for (tag, type, fallback) in [
            (DICOMTag.modality, ValueRepresentation.cs, "OT"), (.stationTitle, .ae, station),
        ] {
            let (own, key) = (step.attributes[tag]?.values ?? [], ofStep.first { $0.tag == tag })
            let asked = key?.isExact == true ? key?.alternatives.first : nil
            step.set(
                tag, type,
                own.first { key?.matches([$0]) == true } ?? own.first ?? asked ?? fallback)
        }
        return step
    }

    /// Tests the keys that a data set has.
    private static func test(_ set: TextDataSet, _ keys: [AttributeMatch]) -> Bool {
        keys.allSatisfy { key in set.attributes[key.tag].map { key.matches($0.values) } ?? true }
    }
}
