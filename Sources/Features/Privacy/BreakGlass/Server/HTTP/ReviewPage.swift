import CairnKit

/// One break-glass access, and its review.
extension ReviewHandler {
    private typealias Fact = (name: String, text: String)

    private static let noteField = Field(
        "note", "Note", .lines,
        hint: "Kept encrypted at this node for privacy officers and auditors, not on the ledger.")

    private var reviewNotes: ReviewNotes { services[ReviewNotes.self] }

    /// GET and POST /emergencies/{id}
    func emergencyReview() async throws -> Response {
        try requireNoQuery()
        let (id, entry) = try emergency()
        let who = try await title(of: entry.person)
        let reads = try await EmergencyReads.find(entry, node.access)
        let facts = try await facts(id, entry, reads, who: who)
        if let obstacle = obstacle(to: entry, try caller) {
            guard call.head.method != .post else { throw obstacle }
            return await page(title: "Break-glass access") { html in
                facts(&html)
                guard entry.reviewer.isEmpty else { return }
                html.paragraph(ConsolePage.sentence(obstacle.message), style: "lead")
            }
        }
        let findings = [("justified", "Justified"), ("not-justified", "Not justified")]
        let finding = Field("finding", "Finding", .radio(findings), isRequired: true)
        let form = Form(
            "Review a break-glass access", action: call.path,
            fields: try isOfOwnPatient(entry, reads) ? [finding, Self.noteField] : [finding],
            button: "Continue", cancel: "/emergencies", introduction: facts)
        return try await answer(form: form) { values in
            var command = WireEmergencyCommand()
            command.review.emergency = id.bytes.field
            command.review.finding = values["finding"] ?? ""
            let when = FHIRTime.minute(Int64(clamping: entry.event.atMs))
            let request = SignatureRequest(
                title: "Sign your review",
                sentence: "The break-glass access by \(who) on \(when) was "
                    + "\(command.review.finding.replacing("-", with: " ")).",
                detail: "All members can see this finding on the ledger. It cannot be changed.",
                commands: [.init(Emergencies.name.rawValue, Wire.encode(command))],
                followUp: values["note"].map { .init("\(call.path)/note", fields: [("note", $0)]) },
                next: call.path)
            return try await signaturePage(request)
        }
    }

    /// POST /emergencies/{id}/note: once, by the person whose review the ledger has.
    func keepReviewNote() async throws -> Response {
        try requireNoQuery()
        let (id, entry) = try emergency()
        guard Identifier(entry.reviewer) == (try caller.person) else {
            throw NodeError(
                .conflict, "you have not reviewed this access", hint: "sign your review first")
        }
        let reads = try await EmergencyReads.find(entry, node.access)
        guard try isOfOwnPatient(entry, reads) else {
            throw NodeError(.conflict, "a review about another member's patient takes no note")
        }
        var field = Self.noteField
        field.isRequired = true
        let form = Form("Note on a review", action: call.path, fields: [field])
        return try await answer(form: form) { values in
            try await reviewNotes.keep(
                values["note"] ?? "", on: id, about: try ownPatients(in: reads))
            return .saved(next: "/emergencies/\(id)")
        }
    }

    /// Another member's erasure of its patient would not reach a note that is kept here.
    private func isOfOwnPatient(_ entry: WireEmergencyState, _ reads: EmergencyReads) throws -> Bool
    {
        let own = node.identity.member
        guard Identifier(entry.member) == own else { return true }
        return try entry.event.custodian.isEmpty
            && (asked(in: entry).isEmpty || !ownPatients(in: reads).isEmpty)
    }

    private func ownPatients(in reads: EmergencyReads) throws -> [Identifier] {
        try patients(in: reads).map(\.record).filter {
            try records.index.found(record: $0)?.data.share == nil
        }
    }

    /// The names of the members that an emergency asked for records.
    private func asked(in entry: WireEmergencyState) throws -> [String] {
        let state = node.engine.state
        let members = try node.access.emergencies.groups.ids(with: entry)
            .compactMap { try state.emergency($0).flatMap { Identifier($0.event.custodian) } }
        // Whom else another member asked is no concern of this one.
        let isOwn = Identifier(entry.member) == node.identity.member
        return try Set(isOwn ? members : [node.identity.member]).compactMap {
            try state.member($0)?.description_p.name
        }.sorted()
    }

    private func emergency() throws -> (Digest, WireEmergencyState) {
        let id = Digest(hex: call.argument(0))
        guard let found = try node.access.emergencies.accesses().first(where: { $0.id == id })
        else {
            throw NodeError(
                .notFound, "this member has no break-glass access with this id",
                hint: "choose one from the list of break-glass accesses")
        }
        return found
    }

    /// Why the ledger would refuse this caller's review.
    private func obstacle(to entry: WireEmergencyState, _ caller: Caller) -> NodeError? {
        if !entry.reviewer.isEmpty { return NodeError(.conflict, "this access has been reviewed") }
        if Identifier(entry.member) != node.identity.member {
            return NodeError(.conflict, "the clinician's own member reviews this access")
        }
        guard caller.reviewsEmergencies, Identifier(entry.person) != caller.person else {
            return NodeError(
                .conflict,
                "a privacy officer or administrator other than the clinician reviews this access")
        }
        return nil
    }

    private func patients(in reads: EmergencyReads) throws -> [VersionRow] {
        try reads.subjects.sorted().flatMap {
            try records.index.records(ofSubject: $0, type: "Patient").filter { !$0.deleted }
        }
    }

    /// Administrators review too, but see neither the patient nor the kinds of records.
    private func facts(
        _ id: Digest, _ entry: WireEmergencyState, _ reads: EmergencyReads, who: String
    ) async throws -> PageSection {
        let caller = try caller
        let isTracer = caller.roles.contains(where: Permissions.tracers.contains)
        var facts: [Fact] = [
            ("Who", who), ("When", FHIRTime.minute(Int64(clamping: entry.event.atMs))),
            ("Reason", entry.event.reason.replacing("-", with: " ")),
        ]
        let members = try asked(in: entry).joined(separator: ", ")
        if !members.isEmpty {
            facts.append((entry.event.custodian.isEmpty ? "Asked" : "Records of", members))
            if isTracer, !reads.subjects.isEmpty, try patients(in: reads).isEmpty {
                let gone = "The copies have been destroyed. Ask \(members)."
                facts.append(
                    ("Patient", try isOfOwnPatient(entry, reads) ? "Deleted or erased" : gone))
            }
        }
        let touched = [
            ("Opened", reads.opened), ("Exported", reads.exported),
            ("Seen in lists", reads.listed.subtracting(reads.opened)),
        ].filter { !$0.1.isEmpty }
        facts += try touched.map { ($0.0, try summary(of: $0.1, byType: isTracer)) }
        if touched.isEmpty { facts.append(("Opened", "No records so far")) }
        if !entry.reviewer.isEmpty {
            let reviewer = try await title(of: entry.reviewer)
            let when = FHIRTime.minute(Int64(clamping: entry.reviewedMs))
            let finding = entry.finding == "justified" ? "Justified" : "Not justified"
            facts.append(("Finding", "\(finding), signed by \(reviewer) on \(when)"))
        }
        var shown = isTracer ? try patients(in: reads) : []
        if isTracer || Identifier(entry.reviewer) == caller.person,
            let note = try await reviewNotes.note(on: id)
        {
            facts.append(("Note", note.text))
            // Reading it is audited also at a replica, whose log lacks the clinician's reads.
            shown += try note.patients.compactMap { try records.index.current(record: $0) }
                .filter { row in !row.deleted && !shown.contains { $0.record == row.record } }
        }
        let traced = try await handlers.tracedPatients(shown, call)
        let patients = isTracer ? traced : []
        return { [facts] html in
            for patient in patients { html.nameBanner(patient.name) }
            html.element("dl", [("class", "facts"), ("id", "emergency")]) { html in
                for (name, path) in patients {
                    html.element("dt", "Patient")
                    html.element("dd") { $0.link(name, path) }
                }
                for (name, text) in facts {
                    html.element("dt", name)
                    html.element("dd", [("class", "typed")], text)
                }
            }
        }
    }

    private func summary(of touched: Set<Identifier>, byType: Bool) throws -> String {
        let total = touched.count == 1 ? "1 record" : "\(touched.count) records"
        guard byType else { return total }
        var counts: [String: Int] = [:]
        for record in touched {
            counts[try records.index.current(record: record)?.type ?? "Removed", default: 0] += 1
        }
        let kinds = counts.sorted { $0.key < $1.key }.map {
            "\(Reading.words($0.key).lowercased()) (\($0.value))"
        }
        return "\(total): \(kinds.joined(separator: ", "))"
    }
}
