import CairnKit
import HL7v2Parser

/// Observations outside a report: an admission's weight, or an answer that goes with an order.
extension MessageComposer {
    func observations(_ row: VersionRow, since known: UInt32) async throws -> [OutboundMessage] {
        guard !settings.isImplicit else { return [] }
        let first = try await Self(node: node, reader: nil).read(row.type, row.fhirID, "1")
        let source = first?.at("meta.source")?.text
        var old = known == 0 ? nil : try await read(row.type, row.fhirID, "\(known)")
        var new = try await read(row.type, row.fhirID, "\(row.version)")
        guard new != nil || row.deleted else { return [] }
        var meta = new?["meta"] ?? .object([:])
        meta["lastUpdated"] = .string(Instant.format(row.lastUpdatedMs))
        meta["source"] = first?.at("meta.source")
        // A move or a plain update may drop the key that holds OBX-4.
        for (name, value) in [("meta", meta), ("identifier", first?["identifier"])] {
            old?[name] = value
            new?[name] = value
        }
        guard old != new else { return [] }
        // A receiver identifies an Observation by these elements, so the former one must be
        // withdrawn if they change.
        let marks =
            ["code.coding.code"] + (source == Draft.unreportedSource ? ["effectiveDateTime"] : [])
        var isMoved = false
        if let new, let former = old, marks.map(former.at) == marks.map(new.at) {
            if try await isOwn(former, in: new) {
                old = nil
            } else {
                isMoved = try await movedWithVisit(new, was: former)
            }
        }
        old?["status"] = .string("entered-in-error")
        // Read its owners as they were then. Their later versions have their own events.
        var then = self
        if !isResend { then.asOfMs = row.lastUpdatedMs }
        var all = [OutboundMessage]()
        for case let item? in [old, new]
        where item.subject?["reference"]?.text?.hasPrefix("Patient/") == true {
            if source == Draft.admissionSource, settings.topics.contains(.adt) {
                all += try await update(with: item, then)
            } else if source == Draft.unreportedSource, settings.topics.contains(.results),
                try await firstWanted(upTo: row) != nil
            {
                all.append(try await report(of: item))
            }
            for owner in try await then.owners(of: item, row) {
                all += try await then.repeating(owner, with: item)
            }
            for index in all.indices where item == old { all[index].followsMove = isMoved }
        }
        return all
    }

    /// A08, or A31 if MSH-8 would put the label of the Observation on its visit, or the reverse.
    private func update(with item: FHIRValue, _ then: Self) async throws -> [OutboundMessage] {
        let patient = try await patient(of: item)
        var visit = try await then.follow(item["encounter"], to: "Encounter", in: item)
        guard
            let owner = try current(
                visit == nil ? "Patient" : "Encounter", (visit ?? patient)["id"]?.text ?? ""),
            try await firstWanted(upTo: owner) != nil
        else { return [] }
        if let own = visit {
            let fits = try await isOwn(own, in: item) && classes(in: own) == classes(in: item)
            visit = fits ? try await inlined(own) : nil
        }
        var message = try await OutboundMessage(
            observation: inlined(item), patient: patient, visit: visit, tables: tables)
        if let visit { message.noteSenders(in: visit) }
        return [try labelled(message, [item, patient])]
    }

    /// ORU needs an OBR, so the Observation stands for its own report.
    private func report(of item: FHIRValue) async throws -> OutboundMessage {
        let patient = try await patient(of: item)
        let item = try await inlined(item)
        let shared = ["code", "effectiveDateTime", "encounter", "id", "status"]
        let message = try OutboundMessage(
            report: .object(item.members.filter { shared.contains($0.key) }), patient: patient,
            observations: [item], tables: tables)
        return try labelled(message, [item, patient])
    }

    /// The receiver's orders and doses that carry an Observation but were sent without it.
    private func owners(of item: FHIRValue, _ row: VersionRow) async throws -> [VersionRow] {
        let plain = Self(node: node, reader: nil, settings: settings, asOfMs: asOfMs)
        let wanted = settings.topics.flatMap(\.types)
        var candidates = [VersionRow]()
        for case .relative("Immunization", let id, _) in item.all("partOf.reference").map({
            ReferenceTarget($0.text ?? "")
        }) {
            candidates += try current("Immunization", id).map { [$0] } ?? []
        }
        for type in ["MedicationRequest", "ServiceRequest"]
        where row.version > 1 && wanted.contains(type) {
            guard let patient = try await plain.follow(item.subject, to: "Patient", in: item) else {
                continue
            }
            for order in try rows(type, "subject", patient) {
                let given = try await plain.read(type, order.fhirID)?.all(
                    Self.answers(in: type) + ".reference")
                if given?.contains(.string(row.reference)) == true { candidates.append(order) }
            }
        }
        var all = [VersionRow]()
        for owner in candidates where wanted.contains(owner.type) {
            if owner.lastUpdatedMs == row.lastUpdatedMs,
                try await !plain.messages(owner, since: owner.version - 1).isEmpty
            {
                continue
            }
            if try await firstWanted(upTo: owner) != nil { all.append(owner) }
        }
        return all
    }

    /// An order or a dose once more, with its changed Observation.
    private func repeating(_ row: VersionRow, with item: FHIRValue) async throws
        -> [OutboundMessage]
    {
        guard var old = try await version(row.version, of: row), try await isOwn(old, in: item)
        else { return [] }
        let times = [old, item].compactMap {
            $0.at("meta.lastUpdated")?.text.flatMap(Instant.parse)
        }
        old["meta"]?["lastUpdated"] = times.max().map { .string(Instant.format($0)) }
        var new = old
        var item = item
        item["encounter"] = nil
        item["basedOn"] = nil
        let patient = try await patient(of: old)
        guard row.type == "Immunization" else {
            let name = Self.answers(in: row.type)
            let own = "Observation/" + (item["id"]?.text ?? "")
            new[name] = .list(
                old.all(name).map {
                    $0["reference"]?.text == own ? .object(["resource": item]) : $0
                })
            old[name] = nil
            return try await message(new, was: old, patient).map { [$0] } ?? []
        }
        new = try await listing(["Observation"], in: inlined(new))
        new["Observation"] = .list(
            new.all("Observation").filter { $0["id"] != item["id"] } + [item])
        return try OutboundMessage(immunization: new, was: old, patient: patient, tables: tables)
            .map { [try labelled($0, [new, patient])] } ?? []
    }

    private static func answers(in order: String) -> String {
        order == "ServiceRequest" ? "supportingInfo" : "supportingInformation"
    }
}
