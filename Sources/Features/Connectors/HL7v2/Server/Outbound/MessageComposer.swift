import Imaging
import CairnKit
import HL7v2Parser

/// Reads the records that a change concerns, and generates the messages that report it.
struct MessageComposer {
    let node: CairnNode
    /// `nil` reads without an access decision, only to learn whether there is anything to send.
    let reader: RecordReader?
    var settings = MLLPSettings()
    /// Reads the records as they were then.
    var asOfMs: Int64?
    var snapshot = ListSnapshot()
    /// Whether later changes of other records may have gone out already.
    var isResend = false
    /// Collects the versions that the reader opens.
    var sources: MessageSources?

    var tables: MappingTables { node.hl7Importer.tables }

    /// The limit on records that share one number, such as the tests of an order.
    private static let twinsMax = 100
    /// Codes of `ServiceRequest.category`, as the worklists know them.
    private static let categories: [MLLPSettings.Topic: Set<String?>] = [
        .laboratoryOrders: ["108252007", "LAB", "laboratory"],
        .imagingOrders: ["363679005", "RAD", "imaging"],
    ]

    func bytes(_ message: OutboundMessage) throws
        -> [UInt8]
    {
        var header = settings.header
        header.sendingFacility =
            try node.records.state.member(node.identity.member)?.description_p.name ?? ""
        return try message.bytes(header)
    }

    /// The messages that bring a receiver from an earlier version of a record, or from none, to
    /// this one.
    ///
    /// - Throws: `HL7Error` or `NodeError.unprocessable` if they cannot be generated.
    func messages(_ row: VersionRow, since known: UInt32) async throws -> [OutboundMessage] {
        if row.type == "Provenance" {
            let all = try await originals(of: row)
            guard all.first?.type.hasPrefix("ADT") == true else { return all }
            return try await all + correctedLists(after: row)
        }
        let all = try await attributed(written(row, since: known), toSenderOf: row)
        return row.type == "Procedure" ? try await progress(row, since: known) + all : all
    }

    private func written(_ row: VersionRow, since known: UInt32) async throws -> [OutboundMessage] {
        if row.type == "Observation" { return try await observations(row, since: known) }
        if Self.listTypes.contains(row.type) { return try await lists(row, since: known) }
        guard let first = try await firstWanted(upTo: row) else { return [] }
        let old = known < first ? nil : try await version(known, of: row)
        var withdrawn = old
        withdrawn?["status"] = .string("entered-in-error")
        withdrawn?["meta"]?["lastUpdated"] = .string(Instant.format(row.lastUpdatedMs))
        guard
            let new = row.deleted
                ? withdrawn : try await version(row.version, of: row)
        else { return [] }
        if row.type == "Patient" {
            guard row.deleted else { return try await registration(new, was: old) }
            // The receiver may know a merged patient's number as the survivor's.
            guard new.survivor == nil else { return [] }
            return [try labelled(OutboundMessage(deleting: new, tables: tables), [new])]
        }
        guard Self.isSendable(new) else { return [] }
        let patient = try await patient(of: new)
        if row.deleted, let twin = try await twin(of: new, row.type, patient) {
            guard row.type == "Encounter" else { return [] }
            let merge = OutboundMessage(
                moving: try await inlined(twin), was: new, from: nil, to: patient, tables: tables)
            return try merge.map { [try labelled($0, [twin, new, patient])] } ?? []
        }
        var former: FHIRValue?
        if let old, let subject = old.subject?["reference"], subject != new.subject?["reference"] {
            former = try await self.patient(of: old)
            if former?["id"] == patient["id"] { former = nil }
        }
        if row.type == "Encounter" { return try await visit(new, was: old, patient, from: former) }
        var all = [OutboundMessage?]()
        if let holder = former, let old, let withdrawn {
            let isMoved = try await movedWithVisit(new, was: old)
            all = [try await message(withdrawn, was: old, holder)]
            all[0]?.followsMove = isMoved
            if isMoved, row.type == "ChargeItem", let credit = all[0] {
                return try await reposting(new, was: old, after: credit, patient)
            }
        }
        // A report's results are read as they are now, which only its newest version describes.
        if try row.type != "DiagnosticReport"
            || current(row.type, row.fhirID)?.version == row.version
        {
            let isKnown = former == nil && old.map(Self.isSendable) == true
            all.append(try await message(new, was: isKnown ? old : nil, patient))
        }
        return all.compactMap { $0 }
    }

    /// A charge that moved with its visit. Only a person knows whether the billing system applied
    /// the A45, and a wrong guess bills twice or the wrong patient.
    private func reposting(
        _ new: FHIRValue, was old: FHIRValue, after credit: OutboundMessage, _ patient: FHIRValue
    ) async throws -> [OutboundMessage] {
        let change = try await message(new, was: old, patient)
        guard isResend || asOfMs != nil else {
            let advice =
                change == nil
                ? "dismiss this" : "correct the charge there, since it has changed too"
            throw NodeError(
                .unprocessable,
                "the charge moved with its visit (A45). If the receiver moved it, \(advice); "
                    + "if not, resend it to credit and charge again")
        }
        var moved = old
        moved["subject"] = new["subject"]
        moved["meta"]?["lastUpdated"] = new.at("meta.lastUpdated")
        var charge = try await message(moved, was: nil, patient)
        charge?.followsMove = true
        return [credit, charge, change].compactMap { $0 }
    }

    /// Whether an A45 has told the receiver of the move of a record.
    func movedWithVisit(_ new: FHIRValue, was old: FHIRValue) async throws -> Bool {
        let link = old["encounter"] ?? old.all("context.encounter").first ?? old["context"]
        let timeMs = new.at("meta.lastUpdated")?.text.flatMap(Instant.parse)
        guard settings.topics.contains(.adt),
            let visit = try await Self(node: node, reader: nil, asOfMs: timeMs).follow(
                link, to: "Encounter", in: old),
            let row = try current("Encounter", visit["id"]?.text ?? ""), row.version > 1,
            try mayRead(row), try await firstWanted(upTo: row) != nil
        else { return false }
        return try await isOwn(visit, in: new)
    }

    /// `false` for a booking or document of nobody, a sealed document, and unmapped HL7 v2.
    private static func isSendable(_ resource: FHIRValue) -> Bool {
        guard ["Appointment", "DocumentReference"].contains(resource["resourceType"]?.text) else {
            return true
        }
        return resource.subject != nil
            && resource.at("type.text")?.text?.hasPrefix("HL7 v2 ") != true
            && resource.at("content.attachment.contentType")?.text != Envelope.mediaType
    }

    func message(_ new: FHIRValue, was old: FHIRValue?, _ patient: FHIRValue) async throws
        -> OutboundMessage?
    {
        let type = new["resourceType"]?.text ?? ""
        guard type != "DiagnosticReport" else { return try await result(new, was: old, patient) }
        var new = try await inlined(new)
        var old = old
        var patient = patient
        if let known = old { old = try await inlined(known) }
        let message: OutboundMessage?
        switch type {
        case "Appointment":
            message = try OutboundMessage(
                appointment: new, was: old, patient: patient, tables: tables)
        case "ChargeItem":
            message = try OutboundMessage(charge: new, was: old, patient: patient, tables: tables)
        case "DocumentReference":
            message = try OutboundMessage(document: new, was: old, patient: patient, tables: tables)
        case "Immunization":
            new = try await listing(["Observation"], in: new)
            old?["Observation"] = new["Observation"]
            message = try OutboundMessage(
                immunization: new, was: old, patient: patient, tables: tables)
        default:
            if let known = old { old = try await wasPlaced(known) ? addressed(known) : nil }
            patient = try await listing(["AllergyIntolerance"], in: patient)
            message = try await OutboundMessage(
                order: addressed(new), was: old, patient: patient, format: settings.orderFormat,
                tables: tables)
        }
        return try message.map { try labelled($0, [new, patient]) }
    }

    private func visit(
        _ new: FHIRValue, was old: FHIRValue?, _ patient: FHIRValue, from former: FHIRValue?
    ) async throws -> [OutboundMessage] {
        let new = try await withLists(inlined(new))
        let patient = try await withLists(patient)
        var old = old
        if let known = old { old = try await inlined(known) }
        return try [
            old.flatMap {
                OutboundMessage(moving: new, was: $0, from: former, to: patient, tables: tables)
            },
            OutboundMessage(visit: new, was: old, patient: patient, tables: tables),
        ].compactMap { try $0.map { try labelled($0, [new, patient, former]) } }
    }

    /// A message with the labels of the records that it reports.
    func labelled(_ message: OutboundMessage, _ resources: [FHIRValue?]) throws -> OutboundMessage {
        var message = message
        try message.label(resources.compactMap { $0 }, by: classes(of:))
        for case let owner? in resources where settings.sendsOriginals {
            message.noteSenders(in: owner)
        }
        return message
    }

    /// The labels of a resource and of those that it holds.
    func classes(in value: FHIRValue) throws -> [String] {
        try (value.items + value.members.filter { $0.key != "contained" }.values)
            .flatMap(classes(in:)) + classes(of: value)
    }

    private func classes(of value: FHIRValue) throws -> [String] {
        guard let type = value["resourceType"]?.text, let id = value["id"]?.text else { return [] }
        return try node.records.index.found(type: type, fhirID: id)?.data.sensitivity.codes ?? []
    }

    func version(_ number: UInt32, of row: VersionRow) async throws -> FHIRValue? {
        try await numbered(read(row.type, row.fhirID, "\(number)"))
    }

    /// A version with the order and visit numbers that the receiver knows: a move removes them.
    func numbered(_ version: FHIRValue?) async throws -> FHIRValue? {
        guard var resource = version, resource.at("meta.versionId")?.text != "1",
            let id = resource["id"]?.text,
            let type = resource["resourceType"]?.text, type != "Patient"
        else { return version }
        let kinds = resource.numbers.map { $0.at("type.coding.code") }
        // The first version is hidden once its former patient is erased.
        let first =
            try await Self(node: node, reader: nil).read(type, id, "1")?.numbers ?? []
        let lost = first.filter { !kinds.contains($0.at("type.coding.code")) }
        resource["identifier"] = .list((resource["identifier"]?.items ?? []) + lost)
        return resource
    }

    /// The record that continues under a deleted record's number. That number must then not be
    /// cancelled.
    private func twin(of deleted: FHIRValue, _ type: String, _ patient: FHIRValue) async throws
        -> FHIRValue?
    {
        let values = deleted.numbers.compactMap { $0["value"]?.text }
        guard !values.isEmpty else { return nil }
        let clause = IndexClause.token(
            parameter: "identifier", anyOf: values.map { .anySystem(code: $0) })
        let query = IndexQuery(type: type, clauses: [clause], limit: Self.twinsMax)
        let marks = [
            "code.coding.code", "medicationCodeableConcept.coding.code", "effectiveDateTime",
            "vaccineCode.coding.code",
        ]
        let plain = Self(node: node, reader: nil)
        for found in try node.records.index.rows(query, in: .whole)
        where found.data.share == nil && found.row.fhirID != deleted["id"]?.text {
            guard let other = try await plain.read(type, found.row.fhirID),
                marks.map(other.at) == marks.map(deleted.at),
                try await plain.survivor(other.subject, in: other)?["id"] == patient["id"]
            else { continue }
            return try await read(type, found.row.fhirID)
        }
        return nil
    }

    private func registration(_ new: FHIRValue, was old: FHIRValue?) async throws
        -> [OutboundMessage]
    {
        if let link = new.survivor {
            guard link != old?.survivor else { return [] }
            let survivor = try await patient(link, in: new)
            return [
                try labelled(
                    OutboundMessage(merging: new, into: survivor, tables: tables), [new, survivor])
            ]
        }
        let current = try await withLists(read("Patient", new["id"]?.text ?? "") ?? new)
        guard let link = old?.survivor else {
            return try OutboundMessage.registration(new, was: old, current: current, tables: tables)
                .map { try labelled($0, [current]) }
        }
        let other = try await patient(link, in: new)
        return [
            try labelled(
                OutboundMessage(separating: new, from: other, tables: tables), [new, other])
        ]
    }

    /// `false` for an order that has only ever been on hold, of which the receiver knows nothing.
    private func wasPlaced(_ order: FHIRValue) async throws -> Bool {
        guard ["on-hold", "unknown"].contains(order["status"]?.text),
            let type = order["resourceType"]?.text, let id = order["id"]?.text
        else { return true }
        for version in 1..<(order.at("meta.versionId")?.text.flatMap { Int($0) } ?? 1)
        where try await read(type, id, "\(version)")?["status"]?.text == "active" {
            return true
        }
        return false
    }

    /// An order with its medicine's code, and revoked if it is not for this receiver.
    func addressed(_ order: FHIRValue) async throws -> FHIRValue {
        var order = order
        let medicine = try await follow(order["medicationReference"], to: "Medication", in: order)
        if let code = medicine?["code"], medicine?["ingredient"] == nil {
            order["medicationCodeableConcept"] = code
            order["medicationReference"] = nil
        }
        guard order["resourceType"]?.text == "ServiceRequest" else { return order }
        let codes = (order["category"]?.items ?? []).flatMap { $0["coding"]?.items ?? [] }
            .map { $0["code"]?.text }
        let isWanted =
            settings.topics.contains(.orders) || codes.isEmpty
            || settings.topics.contains { Self.categories[$0]?.isDisjoint(with: codes) == false }
        if order.isImagingOrder {
            order = try await withStudyNumbers(order)
        }
        let performer = try await follow(
            order["performer"]?.items.first, to: "Organization", in: order)
        let member = performer?["identifier"]?.items.first {
            $0["system"]?.text == "urn:cairn:member"
        }
        if !isWanted || member != nil && member?["value"]?.text != "\(node.identity.member)" {
            order["status"] = .string("revoked")
        }
        return order
    }

    /// An imaging order that no radiology system has numbered, with the numbers on the worklist.
    private func withStudyNumbers(_ order: FHIRValue) async throws -> FHIRValue {
        let index = node.records.index
        guard
            !order.all("identifier.type.coding.code").contains(where: {
                ["ACSN", "FILL"].contains($0.text)
            }),
            let newest = try index.found(type: "ServiceRequest", fhirID: order["id"]?.text ?? "")?
                .row
        else { return order }
        let row = try node.records.row(newest, version: order.at("meta.versionId")?.text ?? "1")
        let listed = try ImagingOrder(await node.records.open(row, for: .delivery))
        let system = "urn:dicom:uid"
        let kind = FHIRValue.object(["coding": .object(["code": .string("ACSN")])])
        var order = order
        order["identifier"] = .list(
            order.all("identifier").filter { $0["system"]?.text != system }
                + listed.accessions.map { .object(["type": kind, "value": .string($0)]) }
                + listed.studyUIDs.map {
                    .object(["system": .string(system), "value": .string($0)])
                })
        return order
    }
}
