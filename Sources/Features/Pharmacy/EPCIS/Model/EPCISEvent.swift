package import CairnKit

/// A valid EPCIS event. Each property reads the JSON anew.
package struct EPCISEvent: Sendable {
    /// The event as it is stored, without `recordTime`.
    package let json: JSONView
    /// When the repository stored it, in ms since 1970; 0 until then.
    package let recordTimeMs: Int64

    /// The extension field that names an event's private channel.
    package static let channelKey = "urn:cairn:channel"

    /// The ledger that it is about.
    package var channel: String { json[Self.channelKey]?.string ?? Execution.main }
    /// `ObjectEvent`, `AggregationEvent` and so on.
    package var type: String { json["type"]?.string ?? "" }
    /// `ADD`, `OBSERVE` or `DELETE`; a transformation has none.
    package var action: String? { json["action"]?.string }
    /// Not unique: an error declaration repeats it, and senders reuse it.
    package var eventID: String? { json["eventID"]?.string }
    /// A hash of its content, in hexadecimal: the same whenever its document is sent again,
    /// and for its error declaration.
    package var fingerprint: String {
        CaptureDocument.identity(of: json, in: LinkedDataContext(), without: "errorDeclaration")
    }
    /// When it happened, in ms since 1970.
    package var eventTimeMs: Int64 { json["eventTime"]?.timeMs ?? 0 }
    /// The CBV short name, such as `shipping`, or a URI of the sender's own.
    package var bizStep: String? { json["bizStep"]?.string.map(Vocabulary.bizStep.shortName) }
    /// The CBV short name, such as `in_transit`, or a URI of the sender's own.
    package var disposition: String? {
        json["disposition"]?.string.map(Vocabulary.disposition.shortName)
    }
    /// The container of an aggregation, association or transaction.
    package var parent: EPC? { json["parentID"]?.string.map(EPC.init) }
    /// `epcList` or `childEPCs`.
    package var epcs: [EPC] { EPCISEvent.epcs(json["epcList"] ?? json["childEPCs"]) }
    /// What a transformation used up.
    package var inputEPCs: [EPC] { EPCISEvent.epcs(json["inputEPCList"]) }
    /// What a transformation made.
    package var outputEPCs: [EPC] { EPCISEvent.epcs(json["outputEPCList"]) }
    /// Where a transfer ends.
    package var destinations: [(type: String, id: String)] {
        json.values(at: ["destinationList"]).map {
            let type = Vocabulary.partyType.shortName($0["type"]?.string ?? "")
            return (type, $0["destination"]?.string ?? "")
        }
    }
    /// Whether it retracts an earlier event with the same content.
    package var isErrorDeclaration: Bool { json["errorDeclaration"] != nil }

    /// The short names in the list `set` or `unset` of its `persistentDisposition`.
    package func persistentDispositions(_ list: String) -> [String] {
        json.values(at: ["persistentDisposition", list]).compactMap(\.string)
            .map(Vocabulary.disposition.shortName)
    }

    /// A text of the instance or lot master data by its name without a namespace: `lotNumber`.
    package func ilmd(_ name: String) -> String? {
        let member = json["ilmd"]?.members.first { key, _ in
            key.string?.split(whereSeparator: ":/#".contains).last == name[...]
        }
        return member?.value.scalarText
    }

    /// All sensor reports.
    package var readings: [SensorReading] {
        json.values(at: ["sensorElementList"]).flatMap { element in
            let metadata = element["sensorMetadata"]
            return element.values(at: ["sensorReport"]).map { report in
                let instant = report["time"] ?? metadata?["time"]
                let timeMs = (instant ?? metadata?["endTime"])?.timeMs ?? eventTimeMs
                let isSummary = report["time"] == nil && (instant == nil || report["value"] == nil)
                let startMs = isSummary ? metadata?["startTime"]?.timeMs : nil
                return SensorReading(
                    type: Vocabulary.measurement.shortName(report["type"]?.string ?? ""),
                    uom: report["uom"]?.string, startMs: min(startMs ?? timeMs, timeMs),
                    timeMs: timeMs,
                    values: ["value", "minValue", "maxValue"].compactMap { report[$0]?.numberText },
                    isAlarm: report["exception"]?.string.map(Vocabulary.alert.shortName)
                        == "ALARM_CONDITION")
            }
        }
    }

    private static func epcs(_ list: JSONView?) -> [EPC] {
        list?.elements.compactMap { $0.string.map(EPC.init) } ?? []
    }
}

/// One report of a sensor.
package struct SensorReading: Sendable, Hashable {
    /// What was measured, such as `Temperature`.
    package let type: String
    /// A UN/ECE unit code, such as `CEL`.
    package let uom: String?
    /// When the period began that it sums up; `timeMs` for a single measurement.
    package let startMs: Int64
    /// The report's own time, else its element's, else the event's.
    package let timeMs: Int64
    /// Those of `value`, `minValue` and `maxValue` that it has, digit for digit.
    package let values: [String]
    /// Whether the device itself raised an alarm.
    package let isAlarm: Bool
}

extension JSONView {
    var timeMs: Int64? { string.flatMap(Instant.parse) }

    /// The values below a path of keys, with each element in the place of an array.
    func values(at path: [String]) -> [JSONView] {
        guard let first = path.first, let top = self[first] else { return [] }
        return path.dropFirst().reduce(Array(top.elementsOrSelf)) { views, key in
            views.flatMap { $0[key].map { Array($0.elementsOrSelf) } ?? [] }
        }
    }
}
