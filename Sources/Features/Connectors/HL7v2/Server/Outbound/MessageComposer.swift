import CairnKit
import HL7v2Parser

/// Reads the records that a change concerns, and writes the messages that tell of it.
struct MessageComposer {
    let node: CairnNode
    /// `nil` reads without an access decision, only to learn whether there is anything to send.
    let reader: RecordReader?
    var topics = Set(MLLPSettings.Topic.allCases)

    private var tables: MappingTables { node.hl7Importer.tables }

    /// Of one Patient into the next. It ends a cycle of links.
    private static let mergesMax = 16
    /// Records with one number: the tests of an order.
    private static let twinsMax = 100
    /// Codes of `ServiceRequest.category`, as the worklists know them.
    private static let categories: [MLLPSettings.Topic: Set<String?>] = [
        .laboratoryOrders: ["108252007", "LAB", "laboratory"],
        .imagingOrders: ["363679005", "RAD", "imaging"],
    ]

    func bytes(_ message: OutboundMessage, _ header: OutboundMessage.Header = .init()) throws
        -> [UInt8]
    {
        var header = header
        header.sendingFacility =
            try node.records.state.member(node.identity.member)?.description_p.name ?? ""
        return try message.bytes(header)
    }

    /// What takes a receiver from an earlier version of a record, or from none, to this one.
    ///
    /// - Throws: `HL7Error` or `NodeError.unprocessable` if that cannot be written.
    func messages(_ row: VersionRow, since known: UInt32) async throws -> [OutboundMessage] {
        let old = known == 0 ? nil : try await version(known, of: row)
        var withdrawn = old
        withdrawn?["status"] = .string("entered-in-error")
        withdrawn?["meta"]?["lastUpdated"] = .string(Instant.format(row.lastUpdatedMs))
        guard
            let new = row.deleted
                ? withdrawn : try await version(row.version, of: row)
        else { return [] }
        if row.type == "Patient" {
            // The receiver may know a merged patient's number as the survivor's.
            guard row.deleted else {
                return try await registration(new, was: old).map { try labelled($0, [new]) }
            }
            guard new.survivor == nil else { return [] }
            return [try labelled(OutboundMessage(deleting: new, tables: tables), [new])]
        }
        let patient = try await patient(of: new)
        if row.deleted, let twin = try await twin(of: new, row.type, patient) {
            guard row.type == "Encounter" else { return [] }
            let merge = OutboundMessage(
                moving: twin, was: new, from: nil, to: patient, tables: tables)
            return try merge.map { [try labelled($0, [twin, new, patient])] } ?? []
        }
        var former: FHIRValue?
        if let old, let subject = old.at("subject.reference"),
            subject != new.at("subject.reference")
        {
            former = try await self.patient(of: old)
            if former?["id"] == patient["id"] { former = nil }
        }
        var all = [OutboundMessage?]()
        switch row.type {
        case "Encounter":
            all = [
                old.flatMap {
                    OutboundMessage(moving: new, was: $0, from: former, to: patient, tables: tables)
                },
                OutboundMessage(visit: new, was: old, patient: patient, tables: tables),
            ]
        case "DiagnosticReport":
            if let former, let withdrawn { all = [try await result(withdrawn, former)] }
            // Its results are read as they are now, which only the newest version describes.
            if try node.records.index.found(record: row.record)?.row.version == row.version {
                all.append(try await result(new, patient))
            }
        default:
            if let former, let withdrawn { all = [try await order(withdrawn, was: old, former)] }
            all.append(try await order(new, was: former == nil ? old : nil, patient))
        }
        return try all.compactMap { $0 }.map {
            row.type == "Encounter" ? try labelled($0, [new, patient, former]) : $0
        }
    }

    /// A message with the labels of the records that it tells of.
    private func labelled(_ message: OutboundMessage, _ resources: [FHIRValue?]) throws
        -> OutboundMessage
    {
        var message = message
        for case let resource? in resources {
            let found = try node.records.index.found(
                type: resource["resourceType"]?.text ?? "", fhirID: resource["id"]?.text ?? "")
            message.classes.formUnion(found?.data.sensitivity.codes ?? [])
        }
        return message
    }

    /// A version with the order and visit numbers that the receiver knows: a move removes them.
    private func version(_ number: UInt32, of row: VersionRow) async throws -> FHIRValue? {
        guard var resource = try await read(row.type, row.fhirID, "\(number)") else { return nil }
        guard number > 1, row.type != "Patient" else { return resource }
        let kinds = resource.numbers.map { $0.at("type.coding.code") }
        let first = try await read(row.type, row.fhirID, "1")?.numbers ?? []
        let lost = first.filter { !kinds.contains($0.at("type.coding.code")) }
        resource["identifier"] = .list((resource["identifier"]?.items ?? []) + lost)
        return resource
    }

    /// The record that goes on under a deleted one's number, which must then not be cancelled.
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
        ]
        let plain = Self(node: node, reader: nil)
        for found in try node.records.index.rows(query, in: .whole)
        where found.data.share == nil && found.row.fhirID != deleted["id"]?.text {
            guard let other = try await plain.read(type, found.row.fhirID),
                marks.map(other.at) == marks.map(deleted.at),
                try await plain.survivor(other["subject"], in: other)?["id"] == patient["id"]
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
                    OutboundMessage(merging: new, into: survivor, tables: tables), [survivor])
            ]
        }
        let current = try await read("Patient", new["id"]?.text ?? "") ?? new
        guard let link = old?.survivor else {
            return OutboundMessage.registration(new, was: old, current: current, tables: tables)
        }
        let other = try await patient(link, in: new)
        return [
            try labelled(OutboundMessage(separating: new, from: other, tables: tables), [other])
        ]
    }

    private func order(_ new: FHIRValue, was old: FHIRValue?, _ patient: FHIRValue) async throws
        -> OutboundMessage?
    {
        var before: FHIRValue?
        if let old, try await wasPlaced(old) { before = try await addressed(old) }
        let visit = try await follow(new["encounter"], to: "Encounter", in: new)
        let message = try await OutboundMessage(
            order: addressed(new), was: before, patient: patient, visit: visit, tables: tables)
        return try message.map { try labelled($0, [new, patient, visit]) }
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
    private func addressed(_ order: FHIRValue) async throws -> FHIRValue {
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
            topics.contains(.orders) || codes.isEmpty
            || topics.contains { Self.categories[$0]?.isDisjoint(with: codes) == false }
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

    /// A DiagnosticReport with its results as they are now.
    func result(_ report: FHIRValue, _ patient: FHIRValue) async throws -> OutboundMessage {
        var (report, observations, open) = (report, [FHIRValue](), report["result"]?.items ?? [])
        var (seen, isComplete) = (Set<String?>(), true)
        while !open.isEmpty {
            let reference = open.removeFirst()
            guard seen.insert(reference["reference"]?.text).inserted else { continue }
            guard seen.count <= HL7Limits.resourcesMax else {
                throw NodeError(
                    .unprocessable, "the report has more than \(HL7Limits.resourcesMax) results")
            }
            let observation = try await observation(reference, in: report, patient)
            isComplete = isComplete && observation != nil
            observations += observation.map { [$0] } ?? []
            open = (observation?["hasMember"]?.items ?? []) + open
        }
        let changes: Set<String?> = ["amended", "corrected", "entered-in-error"]
        if !isComplete, !["cancelled", "entered-in-error"].contains(report["status"]?.text) {
            report["status"] = .string("partial")
        } else if report["status"]?.text == "final",
            observations.contains(where: { changes.contains($0["status"]?.text) })
        {
            report["status"] = .string("corrected")
        }
        let order = try await follow(
            report["basedOn"]?.items.first, to: "ServiceRequest", in: report)
        let message = OutboundMessage(
            report: report, patient: patient, observations: observations, order: order,
            tables: tables)
        return try labelled(message, [report, patient] + observations)
    }

    /// One of a report's results. If it was deleted or moved to another patient, it is withdrawn.
    private func observation(_ reference: FHIRValue, in report: FHIRValue, _ patient: FHIRValue)
        async throws -> FHIRValue?
    {
        func belongs(_ result: FHIRValue) async throws -> Bool {
            guard let subject = result.at("subject.reference"),
                subject != report.at("subject.reference"),
                subject.text?.hasPrefix("Patient/") == true
            else { return true }
            return try await survivor(result["subject"], in: result)?["id"] == patient["id"]
        }
        if let result = try await follow(reference, to: "Observation", in: report),
            try await belongs(result)
        {
            return result
        }
        guard
            case .relative("Observation", let id, nil)? = reference["reference"]?.text.map(
                ReferenceTarget.init),
            let row = try node.records.index.found(type: "Observation", fhirID: id)?.row
        else { return nil }
        for version in (1..<row.version).reversed() {
            guard var earlier = try await read(row.type, id, "\(version)") else { return nil }
            guard try await belongs(earlier) else { continue }
            earlier["status"] = .string("entered-in-error")
            earlier["meta"]?["lastUpdated"] = .string(Instant.format(row.lastUpdatedMs))
            return earlier
        }
        return nil
    }

    /// The Patient that a resource is about, or the one that it was merged into.
    func patient(of resource: FHIRValue) async throws -> FHIRValue {
        try await patient(resource["subject"], in: resource)
    }

    private func patient(_ reference: FHIRValue?, in resource: FHIRValue) async throws -> FHIRValue
    {
        guard let patient = try await survivor(reference, in: resource) else {
            throw NodeError(.unprocessable, "the record's Patient is missing or may not be read")
        }
        return patient
    }

    private func survivor(_ reference: FHIRValue?, in resource: FHIRValue) async throws
        -> FHIRValue?
    {
        var patient = try await follow(reference, to: "Patient", in: resource)
        for _ in 0..<Self.mergesMax {
            guard let next = try await follow(patient?.survivor, to: "Patient", in: resource) else {
                break
            }
            patient = next
        }
        return patient
    }

    /// What a Reference names; `nil` if it is missing or hidden.
    private func follow(_ reference: FHIRValue?, to type: String, in resource: FHIRValue)
        async throws
        -> FHIRValue?
    {
        switch reference?["reference"]?.text.map(ReferenceTarget.init) {
        case .contained(let id):
            return resource["contained"]?.items.first {
                $0["id"]?.text == id && $0["resourceType"]?.text == type
            }
        case .relative(type, let id, let version): return try await read(type, id, version)
        default: return nil
        }
    }

    /// `nil` if it is missing, deleted or hidden.
    func read(_ type: String, _ id: String, _ version: String? = nil) async throws -> FHIRValue? {
        do {
            if let reader {
                return try FHIRValue(await reader.read(type: type, id: id, version: version))
            }
            guard var row = try node.records.index.found(type: type, fhirID: id)?.row else {
                return nil
            }
            if let version { row = try node.records.row(row, version: version) }
            return row.deleted ? nil : try FHIRValue(await node.records.open(row))
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
            return nil
        }
    }
}

extension FHIRValue {
    /// Its placer, filler and visit numbers.
    var numbers: [FHIRValue] {
        (self["identifier"]?.items ?? []).filter {
            ["PLAC", "FILL", "VN"].contains($0.at("type.coding.code")?.text) && $0["value"] != nil
        }
    }

    /// The Reference to the Patient that this one was merged into.
    var survivor: FHIRValue? {
        self["link"]?.items.first { $0["type"]?.text == "replaced-by" }?["other"]
    }
}
