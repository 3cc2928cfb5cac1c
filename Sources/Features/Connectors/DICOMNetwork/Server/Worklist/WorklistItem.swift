import CairnKit
import Glibc
import Imaging
import ImagingParser

/// An order as the scheduled procedure steps of a modality worklist (PS3.4 table K.6-1).
struct WorklistItem {
    let order: ImagingOrder
    /// Its name in the catalogue of orders.
    let listedName: String?

    static let modalitySystem = "http://dicom.nema.org/resources/ontology/DCM"
    private static let detailPrefix = "urn:cairn:dicom:"
    private static let schemes = [
        "http://loinc.org": "LN", "http://snomed.info/sct": "SCT",
        "http://www.ama-assn.org/go/cpt": "C4", modalitySystem: "DCM",
    ]

    private var json: JSONView { order.json }
    var title: String? { json["code"]?.concept ?? listedName }

    /// Whether each step has a modality or a station.
    var isRoutable: Bool {
        steps(nowMs: 0).allSatisfy { $1[.modality] ?? $1[.stationTitle] != nil }
    }

    /// The key that identifies a step in the Procedure that performs it.
    func key(_ procedure: TextDataSet, _ step: TextDataSet) -> String {
        "\(order.row.record)/\(procedure[.procedureID] ?? "")/\(step[.stepID] ?? "")"
    }

    /// A requested procedure without its patient, for each step. A step's modality has all the
    /// values that would do, and none if it is unknown.
    func steps(nowMs: Int64) -> [(procedure: TextDataSet, step: TextDataSet)] {
        let details =
            [json.codes("orderDetail", in: Self.modalitySystem)]
            + ["station-ae", "step-id", "requested-procedure-id"].map {
                json.codes("orderDetail", in: Self.detailPrefix + $0)
            }
        let count = max(details.map(\.count).max() ?? 0, 1)
        let start = start(nowMs: nowMs)
        let accessions = order.accessions
        let studies = order.studyUIDs
        var ranks: [String?: Int] = [:]
        for id in details[3] where ranks[id] == nil { ranks[id] = ranks.count }
        return (0..<count).map { place in
            // If a list has gaps, it is unknown which step each value belongs to.
            let own = details.map { $0.count == count ? $0[place] : nil }
            var procedure = procedure
            var step = TextDataSet()
            // There is a number for each step, for each requested procedure, or for all.
            func number(_ all: [String]) -> String {
                if all.count == count { return all[place] }
                return all[all.count == ranks.count ? ranks[own[3]] ?? 0 : 0]
            }
            let accession = number(accessions)
            procedure.set(.accessionNumber, .sh, accession)
            procedure.set(.study, .ui, number(studies))
            procedure.set(.procedureID, .sh, own[3] ?? details[3].first ?? accession)
            step.attributes[.modality] = .init(
                .cs, own[0].map { [$0] } ?? (details[0].count == 1 ? details[0] : namedModalities))
            step.set(.stationTitle, .ae, own[1])
            step.set(.startDate, .da, String(start.prefix(8)))
            step.set(.startTime, .tm, String(start.dropFirst(8)))
            step.set(0x0040_0006, .pn, nil)
            step.set(0x0040_0007, .lo, title ?? "Unnamed order")
            step.set(.stepID, .sh, own[2] ?? (count == 1 ? accession : "\(place + 1)"))
            step.set(.stepStatus, .cs, "SCHEDULED")
            return (procedure, step)
        }
    }

    private var procedure: TextDataSet {
        let priorities = ["stat": "STAT", "asap": "HIGH", "urgent": "HIGH", "routine": "ROUTINE"]
        let doctor = json.reference("requester")
        let requester =
            doctor?.receivedName?.dicomName ?? doctor?.display?.replacing(/[\^=]/, with: " ")
        var set = TextDataSet()
        set.set(.referrer, .pn, requester)
        set.set(0x0032_1032, .pn, requester)
        set.set(0x0032_1060, .lo, title ?? "Unnamed order")
        set.attributes[0x0032_1064] = .init(.sq, items: Array(codes.prefix(1)))
        set.set(0x0040_1002, .lo, json.items("reasonCode").first?.concept)
        set.set(0x0040_1003, .sh, priorities[json["priority"]?.string ?? ""])
        set.set(0x0040_2016, .lo, order.numbers("PLAC").first)
        set.set(0x0040_2017, .lo, order.numbers("FILL").first)
        return set
    }

    /// The order's codes that fit DICOM's limits, with `L` as the scheme of a local code.
    private var codes: [TextDataSet] {
        json.codings("code").compactMap { coding in
            var code = TextDataSet()
            code.set(0x0008_0100, .sh, coding.code)
            code.set(0x0008_0102, .sh, Self.schemes[coding.system ?? ""] ?? "L")
            code.set(0x0008_0104, .lo, coding.display ?? title)
            return coding.code != nil && code[0x0008_0100] == coding.code ? code : nil
        }
    }

    var namedModalities: [String] {
        let section = json.extensions("urn:cairn:service-section").first?["valueString"]?.string
        let names = [listedName, title] + json.codings("code").map(\.display) + [section]
        return names.lazy.compactMap { $0.map(ModalityNames.modalities) }.first { !$0.isEmpty }
            ?? []
    }

    /// `YYYYMMDDHHMMSS` on the scanner's clock: as the order writes it, but UTC in the node's time
    /// zone. An order without a day is due now, and so is one whose period is running.
    private func start(nowMs: Int64) -> String {
        let period = json.period("occurrencePeriod")
        let stated =
            json["occurrenceDateTime"]?.string ?? period?.start
            ?? json["occurrenceTiming"]?.strings("event").first
        let now = Self.local(nowMs)
        guard let stated, stated.count >= 10 else { return now }
        let utc = stated.hasSuffix("Z") ? Instant.parse(stated) : nil
        let start = utc.map(Self.local) ?? String((stated.filter(\.isNumber) + "000000").prefix(14))
        return period?.contains(nowMs) == true && start.prefix(8) < now.prefix(8) ? now : start
    }

    private static func local(_ ms: Int64) -> String {
        var seconds = time_t(ms / 1_000)
        var parts = tm()
        localtime_r(&seconds, &parts)
        let time = CivilDateTime(ms: ms + Int64(parts.tm_gmtoff) * 1_000)
        return "\(time.date)\(time.clock)".filter(\.isNumber)
    }
}

extension DICOMTag {
    static let stationTitle: Self = 0x0040_0001
    static let startDate: Self = 0x0040_0002
    static let startTime: Self = 0x0040_0003
    static let referrer: Self = 0x0008_0090
    static let stepID: Self = 0x0040_0009
    static let stepStatus: Self = 0x0040_0020
    static let procedureID: Self = 0x0040_1001
    static let steps: Self = 0x0040_0100
}
