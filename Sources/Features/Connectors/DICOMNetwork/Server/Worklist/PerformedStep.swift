import CairnKit
import Imaging
import ImagingParser
import Orders

/// A modality performed procedure step (PS3.4 section F.7), kept as a Procedure that is based on
/// its orders. Those stay active, since they still await their reports.
struct PerformedStep {
    let uid: String
    /// The attributes of one N-CREATE or N-SET.
    let attributes: TextDataSet
    let reader: RecordReader
    let sender: ImageArchive.Sender

    private struct Scheduled {
        let found: FoundRecord
        let item: WorklistItem
        let procedure, step: TextDataSet
    }

    private static let type = "Procedure"
    /// The system of the identifiers whose value is a `WorklistItem.key`.
    private static let stepSystem = "urn:cairn:dicom:scheduled-step"
    /// "Incorrect worklist entry selected": nothing was done to this patient.
    private static let wrongEntry = "110514"

    private var id: String { "mpps-" + "\(Digest.sha256(Array(uid.utf8)))".prefix(32) }
    private var stated: String? { attributes[0x0040_0252] }
    private var references: [TextDataSet] { attributes[items: 0x0040_0270] }

    /// The status of a scheduled step; `nil` once it is done. A discontinued one is due again.
    static func status(of keys: [String], _ reader: RecordReader) throws -> String? {
        let named = IndexClause.token(
            parameter: "identifier", anyOf: keys.map { .exact(system: stepSystem, code: $0) })
        func has(_ status: String) throws -> Bool {
            try !reader.find(
                type, [named, .token(parameter: "status", anyOf: [.anySystem(code: status)])],
                limit: 1
            ).isEmpty
        }
        return try has("completed") ? nil : has("in-progress") ? "STARTED" : "SCHEDULED"
    }

    /// Returns once it is durable.
    func record(isNew: Bool) async throws {
        guard DICOMFile.isUID(uid.utf8) else {
            throw Refusal(.invalidInstance, "The SOP instance UID is invalid")
        }
        let turn = await reader.access.services[IntakeService.self].turn(on: [id])
        defer { turn.end() }
        if isNew { try await create() } else { try await update() }
    }

    private func create() async throws {
        guard try reader.records.index.current(type: Self.type, fhirID: id) == nil else {
            throw Refusal(.duplicateInstance, "A performed step with this UID exists")
        }
        guard stated == "IN PROGRESS" else {
            throw Refusal(.invalidValue, "A new step must have the status IN PROGRESS")
        }
        let (steps, patient) = try await scheduled()
        let keys = Set(steps.map { $0.item.key($0.procedure, $0.step) }).sorted()
        let output = StepOutput(step: uid, attributes)
        let members = JSONObject([
            "meta": JSONObject([
                "security": JSONObject.labels(Set(steps.flatMap(\.found.data.sensitivity.codes)))
            ]),
            "extension": output.extensions,
            "identifier": [JSONObject.identifier("urn:dicom:uid", "urn:oid:\(uid)")]
                + keys.map { .identifier(Self.stepSystem, $0) },
            "basedOn": Set(steps.map(\.found.row.reference)).sorted().map {
                JSONObject.reference($0)
            },
            "status": "in-progress",
            "category": JSONObject.concept("http://snomed.info/sct", "363679005", "Imaging"),
            "code": JSONObject([
                "text": attributes[0x0040_0254] ?? steps.first?.item.title ?? attributes[.modality]
            ]),
            "performedDateTime": attributes.dateTime(0x0040_0244, 0x0040_0245),
        ])
        let entry: @Sendable (String) -> JSONObject = { [id] in
            .putting(Self.type, id: id, members.adding(["subject": JSONObject.reference($0)]))
        }
        if let patient {
            _ = try await reader.commit([entry(patient)])
            return
        }
        try await ImageArchive(reader).file(attributes, of: output, from: sender, entry: entry)
    }

    /// The open steps that it performs, and their patient; none if it is unscheduled.
    private func scheduled() async throws -> ([Scheduled], patient: String?) {
        var open: [Scheduled] = []
        let isWhole = try await reader.orders.forEachImagingOrder { found, stored, name in
            let item = WorklistItem(order: try ImagingOrder(stored), listedName: name)
            open += item.steps(nowMs: 0).map {
                Scheduled(found: found, item: item, procedure: $0, step: $1)
            }
        }
        let matcher = ImagingOrderMatcher(reader)
        var steps = [Scheduled]()
        var patients = Set<String>()
        for reference in references {
            let named = candidates(reference, among: open)
            let before = steps.count
            guard isWhole || !named.isEmpty else {
                throw Refusal(.resourceLimitation, "An order is unreadable; try again")
            }
            for one in named {
                guard let patient = try await matcher.patient(of: one.item.order),
                    try await matcher.names(
                        patient, attributes, isUnique: one.procedure[.study] == reference[.study]),
                    try reader.authorize(.listing, one.found)
                else { continue }
                patients.insert(patient.found.row.reference)
                steps.append(one)
            }
            guard named.isEmpty || steps.count > before, patients.count < 2 else {
                throw Refusal(
                    .invalidValue, "PatientID, name or birth date differs from the order")
            }
            guard steps.count <= before + 1 else {
                throw Refusal(.invalidValue, "Several steps match; give ScheduledProcedureStepID")
            }
        }
        return (steps, patients.first)
    }

    /// Grouped steps share one study UID, so the accession number goes first.
    private func candidates(_ reference: TextDataSet, among open: [Scheduled]) -> [Scheduled] {
        func agrees(_ one: Scheduled, _ tag: DICOMTag) -> Bool {
            reference[tag] != nil && reference[tag] == one.procedure[tag] ?? one.step[tag]
        }
        var named = open.filter { one in
            // A reference to a step that is no longer open must not match another step of its
            // study.
            let isOther =
                reference[.stepID] != nil && !agrees(one, .stepID)
                && one.step[.stepID] != reference[.accessionNumber]
            return !isOther && (agrees(one, .accessionNumber) || agrees(one, .study))
        }
        for tag in [DICOMTag.accessionNumber, .procedureID, .study]
        where named.contains(where: { agrees($0, tag) }) {
            named.removeAll { !agrees($0, tag) }
        }
        let alike = named.filter { $0.step[.modality] == attributes[.modality] }
        return alike.isEmpty ? named : alike
    }

    private func update() async throws {
        guard try reader.referenced(type: Self.type, id: id) != nil else {
            throw Refusal(.noSuchInstance, "There is no performed step with this UID")
        }
        let stored = try await reader.read(type: Self.type, id: id)
        let json = try stored.parsed()
        guard json["status"]?.string == "in-progress" else {
            throw Refusal(.processingFailure, "The step has ended, and may no longer be updated")
        }
        let given = attributes[items: 0x0040_0281].first.map {
            let system = $0[0x0008_0102] == "DCM" ? WorklistItem.modalitySystem : nil
            return JSONObject([
                "coding": [JSONObject(["system": system, "code": $0[0x0008_0100]])],
                "text": $0[0x0008_0104],
            ])
        }
        let reason =
            try given.flatMap { $0.isEmptyJSON ? nil : try $0.parsed() } ?? json["statusReason"]
        let statuses = [
            "IN PROGRESS": "in-progress", "COMPLETED": "completed",
            "DISCONTINUED": reason?.hasCode([Self.wrongEntry]) == true
                ? RecordStatus.enteredInError : "stopped",
        ]
        guard let status = statuses[stated ?? "IN PROGRESS"] else {
            throw Refusal(
                .invalidValue, "The status must be IN PROGRESS, COMPLETED or DISCONTINUED")
        }
        let code = JSONObject(["text": attributes[0x0040_0254] ?? json["code"]?.concept])
        let output = StepOutput(step: uid, attributes, procedure: json)
        // The images go first, since a scanner cannot repeat its message once the step has ended.
        if status == RecordStatus.enteredInError {
            guard
                let patient = try await ImagingOrderMatcher(reader).patient(
                    json.reference("subject"))
            else { throw Refusal(.processingFailure, "The step's patient cannot be read") }
            try await ImageArchive(reader).reject(output, of: patient, by: attributes, from: sender)
        }
        let next = json.setting([
            "extension": output.extensions, "status": status, "statusReason": reason, "code": code,
        ])
        _ = try await reader.commit([
            .updating(stored.row.reference, with: next, etag: stored.row.etag)
        ])
    }
}
