import CairnKit
import EPCIS
import FoundationEssentials
import SupplyChainContract
import SwiftProtobuf

extension EventPlan {
    /// Records when the storage range was left, for each product that was among the units then.
    mutating func measure(_ record: WireRecordFact, on units: [Unit], in event: EPCISEvent)
        async throws
    {
        let readings = event.readings.filter { $0.isTemperatureAlarm || !$0.temperatures.isEmpty }
        let firstMs = UInt64(clamping: readings.map(\.startMs).min() ?? 0)
        let lastMs = UInt64(clamping: readings.map(\.timeMs).max() ?? 0)
        // The contract would pass over a reading from after a move.
        try service.requireNotElsewhere(
            units.filter { !$0.state.away.isEmpty && $0.state.statusMs <= lastMs }.map(\.epc))
        let lots = Set(try contents(of: units, during: firstMs...lastMs).map(\.lot))
        let products = try lots.compactMap { try state.lot($0)?.product }
        for token in Set(products.compactMap { Identifier($0) }).sorted() {
            guard let product = try await service.catalogue.product(token) else {
                try service.records.state.requireTakingPart(
                    try state.product(token).flatMap { Identifier($0.member) },
                    hint: "the storage range of its product is unknown here; nothing was stored")
                throw NodeError(
                    .unavailable, "the storage range of a product is not available from its owner",
                    hint: "send the event again later; nothing was stored")
            }
            let outside = readings.filter {
                $0.isTemperatureAlarm && product.hasRange
                    || $0.temperatures.contains(where: product.isOutside)
            }
            guard !outside.isEmpty else { continue }
            try requirePlausible(outside, for: product, in: event)
            var excursion = record
            excursion.fact.subject = token.bytes.field
            excursion.fact.spans = Self.spans(of: outside)
            try add(excursion, on: units)
        }
    }

    /// The start and end of each reading. Beyond `Packs.spansMax`, the closest ones are joined.
    private static func spans(of readings: [SensorReading]) -> [UInt64] {
        let sorted = readings.sorted { $0.startMs < $1.startMs }
        guard let first = sorted.first else { return [] }
        var gaps: [(fromMs: Int64, toMs: Int64)] = []
        var endMs = first.timeMs
        for reading in sorted {
            if reading.startMs > endMs { gaps.append((fromMs: endMs, toMs: reading.startMs)) }
            endMs = max(endMs, reading.timeMs)
        }
        gaps.sort { $0.toMs - $0.fromMs > $1.toMs - $1.fromMs }
        var bounds = [first.startMs, endMs]
        for gap in gaps.prefix(Packs.spansMax - 1) { bounds += [gap.fromMs, gap.toMs] }
        return bounds.sorted().map { UInt64(clamping: $0) }
    }

    /// An excursion that rests only on implausible readings needs a confirmation.
    private func requirePlausible(
        _ outside: [SensorReading], for product: Product, in event: EPCISEvent
    ) throws {
        let values = outside.flatMap(\.temperatures).filter(product.isOutside)
        guard !event.isConfirmed, let first = values.first,
            !outside.contains(where: \.isTemperatureAlarm),
            !values.contains(where: product.isPlausible)
        else { return }
        throw question(
            "\(first) °C is implausible for \(product.name) (\(product.range ?? "")), and "
                + EventPlan.implausibleEnding)
    }
}
