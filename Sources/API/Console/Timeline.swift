import AccessPolicy
import CivilTime
import ClinicalModel
import ConsoleKit
import FHIR
import HTTPKit
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import RecordStore

/// A patient's records as points in time: compact, for a script that draws them.
///
/// One array for each record: series, type, id, version, start, end, value, second value, text,
/// flag and, for a copy, its index in `sources`. A series groups records that measure the same
/// thing; times are milliseconds since 1970. A measurement's text is its comparator, such as "<".
struct Timeline {
    /// Lanes from top to bottom; types of one lane are drawn together.
    static let lanes: [(name: String, types: [String])] = [
        ("vitals", []), ("results", []), ("findings", ["Observation"]),
        (
            "problems",
            [
                "Condition", "AllergyIntolerance", "AdverseEvent", "DetectedIssue", "Flag",
                "ClinicalImpression", "RiskAssessment", "FamilyMemberHistory",
            ]
        ),
        (
            "medication",
            [
                "MedicationRequest", "MedicationStatement", "MedicationAdministration",
                "MedicationDispense",
            ]
        ),
        ("encounters", ["Encounter", "EpisodeOfCare", "Appointment"]),
        ("procedures", ["Procedure", "Immunization", "DeviceUseStatement"]),
        (
            "documents",
            [
                "DiagnosticReport", "DocumentReference", "ImagingStudy", "Media", "Composition",
                "QuestionnaireResponse",
            ]
        ),
        (
            "plans",
            [
                "ServiceRequest", "CarePlan", "CareTeam", "Goal", "Task", "Communication",
                "Consent",
                "NutritionOrder", "DeviceRequest", "VisionPrescription",
                "ImmunizationRecommendation",
            ]
        ),
        ("administration", ["Claim", "ExplanationOfBenefit", "Coverage", "Account"]),
    ]

    /// The highest `count` of newest records.
    static let countMax = 20_000
    /// Records that the page draws until its reader asks for more: a few screens of its list.
    static let newestMax = 200

    fileprivate struct Series: Hashable, Sendable {
        let lane: Int
        let label: String
        let unit: String
    }

    /// What is drawn of one record. Only points are kept, because the records with their embedded
    /// documents might not fit in memory.
    struct Point: Sendable {
        let row: VersionRow
        fileprivate let series: Series
        fileprivate let band: (low: String?, high: String?)?
        fileprivate let startMs: Int64
        /// The start as it was written, where that is a day, a month or a year.
        fileprivate let day: String?
        fileprivate let endMs: Int64
        /// Digits as sent.
        fileprivate let values: [String?]
        var text: String
        fileprivate let flag: Int
        /// The member that keeps the record, if it is a copy.
        fileprivate let custodian: Identifier?
        /// Whether the record has a `StoredVersion.gap`.
        var hasGap = false

        /// Longest text that is drawn; longer ones are truncated.
        private static let textBytesMax = 256
        /// Comparing decades of values with their ranges would delay the page.
        private static let interpretedMs: Int64 = Duration.days(90).signedMs

        /// A record without a clinical time is placed at the time it was stored.
        init(
            _ row: VersionRow, _ resource: JSONView, custodian: Identifier?, nowMs: Int64,
            _ interpret: (JSONView) -> Interpretation
        ) {
            self.custodian = custodian
            let reading = Reading(resource: resource)
            let (start, end) = reading.time
            var pair = (first: resource["valueQuantity"], second: JSONView?.none)
            if pair.first == nil { pair = Timeline.pressure(resource) }
            // A void record stays in the list, but its value is not plotted.
            if reading.mistake != nil { pair = (nil, nil) }
            let isMeasured = pair.first?["value"] != nil
            let lane = Timeline.lane(of: resource, row.type, isMeasured: isMeasured)
            self.row = row
            series = Series(
                lane: lane, label: Point.short(reading.namedTitle),
                unit: Point.short(QuantityView(pair.first)?.unitText ?? ""))
            band = resource["referenceRange"]?.first.map { range in
                (low: Point.digits(range["low"]), high: Point.digits(range["high"]))
            }
            startMs = start.flatMap { FHIRTime.range($0)?.lowMs } ?? row.lastUpdatedMs
            day = start.flatMap { $0.contains("T") || FHIRTime.range($0) == nil ? nil : $0 }
            endMs = end.flatMap { FHIRTime.range($0)?.highMs } ?? 0
            values = [Point.digits(pair.first), Point.digits(pair.second)]
            text = Point.short(
                isMeasured
                    ? pair.first?["comparator"]?.filled ?? ""
                    : Timeline.words(reading, lane: lane, nowMs: nowMs))
            let isJudged =
                row.type == "Observation" && reading.mistake == nil
                && startMs > nowMs - Point.interpretedMs
            let level = isJudged ? interpret(resource).level : .unknown
            flag = max(Timeline.flag(resource), level == .critical ? 2 : level == .abnormal ? 1 : 0)
        }

        /// A placeholder for an unreadable record, at the time it was stored.
        init(unread row: VersionRow, custodian: Identifier?) {
            self.row = row
            let lane = Timeline.lanes.firstIndex { $0.types.contains(row.type) }
            series = Series(
                lane: lane ?? Timeline.lanes.count - 1, label: Reading.words(row.type), unit: "")
            band = nil
            startMs = row.lastUpdatedMs
            day = nil
            endMs = 0
            values = [nil, nil]
            text = localized("cannot be read at the moment")
            flag = 0
            self.custodian = custodian
        }

        private static func digits(_ quantity: JSONView?) -> String? {
            quantity?["value"]?.numberText.flatMap { $0.utf8.count <= textBytesMax ? $0 : nil }
        }

        private static func short(_ text: String) -> String {
            String(decoding: text.utf8.prefix(textBytesMax), as: UTF8.self)
        }
    }

    private var series: [Series: Int] = [:]
    /// Each series' reference range, from the newest record with one: laboratories change them.
    private var bands: [Int: (low: String?, high: String?, sinceMs: Int64)] = [:]
    private var order: [Series] = []
    private var types: [String: Int] = [:]
    private var typeOrder: [String] = []
    private var items = JSONWriter(capacityBytes: 1 << 20)
    private(set) var count = 0
    /// References of the records whose newest version is not on the ledger yet.
    var pending: [String] = []
    /// References of the copies from which text was left out.
    private var incomplete: [String] = []

    private let members: MemberNames
    /// The members that keep the records, this one first.
    private var sources: [Identifier]

    init(_ members: MemberNames) {
        self.members = members
        sources = [members.own]
        items.beginArray()
    }

    /// Adds a record's point to the timeline.
    mutating func add(_ point: Point) {
        let number = self.number(of: point.series)
        if let band = point.band, band.low != nil || band.high != nil,
            point.startMs >= bands[number]?.sinceMs ?? .min
        {
            bands[number] = (band.low, band.high, point.startMs)
        }
        items.beginArray()
        items.integer(number)
        items.integer(type(point.row.type))
        items.string(point.row.fhirID)
        items.integer(Int(point.row.version))
        // Send a date as text, so that it begins at midnight in the viewer's time zone.
        if let day = point.day { items.string(day) } else { items.integer(Int(point.startMs)) }
        items.integer(Int(point.endMs))
        for value in point.values { items.raw((value ?? "null").utf8) }
        items.string(point.text)
        items.integer(point.flag)
        if let custodian = point.custodian {
            if !sources.contains(custodian) { sources.append(custodian) }
            if let place = sources.firstIndex(of: custodian) { items.integer(place) }
        }
        items.endArray()
        if point.hasGap { incomplete.append(point.row.reference) }
        count += 1
    }

    /// The whole answer.
    mutating func json(birth: String?, hasOlder: Bool) -> [UInt8] {
        items.endArray()
        let series = order.enumerated().map { index, series in
            JSONObject([
                "lane": series.lane, "label": JSONValue.keeping(series.label),
                "unit": JSONValue.keeping(series.unit),
                "low": bands[index]?.low.map(JSONValue.number),
                "high": bands[index]?.high.map(JSONValue.number),
            ])
        }
        // Omit the sources if all records are this member's.
        let names = sources.count > 1 ? sources.map { members.list([$0]) } : []
        var marks: [(name: String, value: JSONValue)] = []
        if !pending.isEmpty { marks.append(("pending", pending.jsonValue)) }
        if !incomplete.isEmpty { marks.append(("incomplete", incomplete.jsonValue)) }
        return JSONObject(
            members: [
                ("birthMs", .keeping(birth.flatMap { FHIRTime.range($0) }?.lowMs)),
                ("lanes", Timeline.lanes.map(\.name).jsonValue), ("types", typeOrder.jsonValue),
                ("sources", names.jsonValue), ("series", series.jsonValue),
                ("items", .raw(items.bytes[...])), ("hasOlder", hasOlder.jsonValue),
            ] + marks
        ).bytes
    }

    /// The schema of `json`, which is written by hand to keep the digits of values.
    static var schema: JSONSchema {
        let texts = APISchema.list(APISchema.string)
        let series = APISchema.object([
            ("lane", APISchema.integer), ("label", APISchema.string), ("unit", APISchema.string),
            ("low?", APISchema.decimal), ("high?", APISchema.decimal),
        ])
        let item = APISchema.described(
            APISchema.list(
                APISchema.nullable(APISchema.anyOf([APISchema.decimal, APISchema.string]))),
            "Series, type, id, version, start, end, value, second value, text, flag and source.")
        return APISchema.object([
            ("birthMs", APISchema.nullable(APISchema.signedInteger)), ("lanes", texts),
            ("types", texts), ("sources", texts), ("series", APISchema.list(series)),
            ("items", APISchema.list(item)), ("hasOlder", APISchema.flag), ("pending?", texts),
            ("incomplete?", texts),
        ])
    }

    private mutating func number(of key: Series) -> Int {
        if let known = series[key] { return known }
        series[key] = order.count
        order.append(key)
        return order.count - 1
    }

    private mutating func type(_ name: String) -> Int {
        if let known = types[name] { return known }
        types[name] = typeOrder.count
        typeOrder.append(name)
        return typeOrder.count - 1
    }

    /// The text beside the title: the status of problems and medication, otherwise the finding.
    private static func words(_ reading: Reading, lane: Int, nowMs: Int64) -> String {
        if let end = reading.mistake ?? reading.ending(nowMs: nowMs) { return translated(end) }
        let goesOn = lanes[lane].name == "problems" || lanes[lane].name == "medication"
        return (goesOn ? nil : reading.namedFinding) ?? reading.state.map(CodeNames.words) ?? ""
    }

    /// The two components of a blood pressure (LOINC 8480-6, 8462-4).
    private static func pressure(_ resource: JSONView) -> (first: JSONView?, second: JSONView?) {
        var pair = (first: JSONView?.none, second: JSONView?.none)
        guard let components = resource["component"] else { return pair }
        for part in components.elements {
            if part["code"]?.hasCode(["8480-6"]) == true { pair.first = part["valueQuantity"] }
            if part["code"]?.hasCode(["8462-4"]) == true { pair.second = part["valueQuantity"] }
        }
        return pair
    }

    private static func lane(of resource: JSONView, _ type: String, isMeasured: Bool) -> Int {
        if type == "Observation", isMeasured {
            if resource["category"]?.hasCode(["vital-signs"]) == true { return 0 }
            if resource["category"]?.hasCode(["laboratory"]) == true { return 1 }
        }
        return lanes.firstIndex { $0.types.contains(type) } ?? lanes.count - 1
    }

    /// Whether it is a request that the console made, such as for a correction, and not care.
    static func isPaperwork(_ row: VersionRow, _ resource: JSONView) -> Bool {
        row.type == "Task"
            && resource["code"]?["coding"]?.first?["system"]?.string?.hasPrefix("urn:cairn:")
                == true
    }

    /// 1 if the interpretation is abnormal, 2 if critical, otherwise 0.
    private static func flag(_ resource: JSONView) -> Int {
        let said = ([resource] + resource.items("component")).compactMap { $0["interpretation"] }
        guard !said.isEmpty, Reading(resource: resource).mistake == nil else { return 0 }
        if said.contains(where: { $0.hasCode(ClinicalState.criticalFlags) }) { return 2 }
        return said.contains { $0.hasCode(["H", "L", "A", "HU", "LU", "POS"]) } ? 1 : 0
    }
}
