import CairnKit

/// GET and POST /erasures/{id}: the state of one request, and its decision or appeal.
extension ErasureHandler {
    func erasurePage() async throws -> Response {
        try requireNoQuery()
        let caller = try caller
        guard let id = Digest(hex: call.argument(0)), let erasure = try records.state.erasure(id),
            caller.reviewsEmergencies || Identifier(erasure.asker) == caller.person
        else { throw Self.noRequest }
        guard Identifier(erasure.member) == node.identity.member else {
            return try await otherMembersErasure(id, erasure)
        }
        let rows = try ErasureRules(records).rows(erasure.records)
        let decides = Self.decides(caller, erasure)
        let shown = decides ? rows : []
        let duplicates = try await MergedDuplicates(
            besides: shown, of: id, ground: erasure.ground, try reader)
        let facts = try await facts(id, erasure, shown, duplicates)
        if decides {
            return try await decide(id, erasure, rows, duplicates.erasable, facts)
        }
        if erasure.standing == .refused, erasure.appeal.isEmpty,
            Identifier(erasure.asker) == caller.person
        {
            let form = Form(
                localized("Erasure request"), action: call.path, fields: [],
                button: localized("Appeal"),
                cancel: "/erasures", introduction: facts)
            return try await answer(form: form) { _ in
                try await signaturePage(
                    SignatureRequest(
                        title: localized("Appeal"),
                        sentence: localized("I appeal the refusal of my erasure request."),
                        detail: localized("Somebody else decides. You can appeal once."),
                        commands: [.erasure(.appeal(id, reason: "disputed"))], next: call.path))
            }
        }
        guard call.head.method != .post else {
            throw NodeError(
                .conflict, translatable("this request is not waiting for you"),
                hint: translatable("reload the page"))
        }
        // A guardian may not know everything about a patient, such as where they are treated.
        let mayKnow = caller.reviewsEmergencies || !caller.holds(.guardian)
        let outcome =
            erasure.isApproved && mayKnow
            ? try await node.erasureOutcomes.outcome(id, patience: .zero) : nil
        return await page(title: localized("Erasure request"), kind: "form") { html in
            facts(&html)
            if let outcome {
                html.outcome(outcome)
            } else if erasure.isApproved {
                html.element(
                    "p", localized("Other records may remain. The privacy officer can see which."))
            }
        }
    }

    private static let noRequest = NodeError(.notFound, "you have no erasure request with this id")

    /// What this member still keeps of a patient whom another has erased.
    private func otherMembersErasure(_ id: Digest, _ erasure: WireErasureState)
        async throws -> Response
    {
        let caller = try caller
        guard caller.member == node.identity.member, caller.reviewsEmergencies,
            call.head.method != .post, erasure.isApproved,
            try node.eraser.patients(of: erasure, id) != nil,
            let custodian = Identifier(erasure.member)
        else { throw Self.noRequest }
        let name = try node.erasureOutcomes.name(of: custodian)
        let outcome = try await node.erasureOutcomes.outcome(id, patience: .zero)
        return await page(title: "Erasure at another member") { html in
            html.paragraph(
                "\(name) erased records that it had shared with you. Ground: "
                    + "\(ErasureWords.ground(erasure.ground)). Decide whether yours must go, too.",
                style: "lead")
            html.outcome(outcome)
        }
    }

    /// Whether a request waits for the caller's decision. Nobody decides an appeal against their
    /// own decision.
    static func decides(_ caller: Caller, _ erasure: WireErasureState) -> Bool {
        switch erasure.standing {
        case .asked: caller.holds(.privacyOfficer)
        case .appealed: caller.reviewsEmergencies && Identifier(erasure.officer) != caller.person
        default: false
        }
    }

    /// - Parameter rows: the records to describe, with their patients. That is audited.
    private func facts(
        _ id: Digest, _ erasure: WireErasureState, _ rows: [VersionRow],
        _ duplicates: MergedDuplicates
    ) async throws -> PageSection {
        let merged = try await names(in: duplicates.rows)
        let stays = duplicates.obstacle.map {
            "The merged duplicate \(merged). " + ConsolePage.sentence(Self.words($0))
        }
        let others = duplicates.others.map {
            "A linked registration that was not merged into this one: Patient/\($0)."
        }
        let lines = [
            ("Patient", try await names(in: rows)),
            ("Records", ErasureWords.types(rows)),
            (
                "Merged duplicate",
                duplicates.erasable.isEmpty
                    ? "" : "\(merged): \(ErasureWords.types(duplicates.erasable))"
            ),
            ("Not included", ([stays].compactMap(\.self) + others).joined(separator: " ")),
            (localized("Requested by"), try await person(erasure.asker)),
            (localized("Ground"), ErasureWords.ground(erasure.ground)),
            (localized("Decided by"), try await person(erasure.officer)),
            (
                localized("Reason for refusal"),
                [.refused, .appealed].contains(erasure.standing)
                    ? ErasureWords.reason(erasure.reason) : ""
            ),
        ]
        return { html in
            html.element("p", [("class", "lead"), ("id", "standing")]) { html in
                html.element("strong", ErasureWords.state(erasure.standing) + ".")
                let count = ErasureWords.count(erasure.records.count)
                let time = Local.minute(Int64(clamping: erasure.askedMs))
                html.text(" " + localized("\(count), requested on \(time)"))
            }
            html.facts(lines)
            if erasure.standing == .approved {
                html.element(
                    "p", localized("The certificate appears here once all holders have signed."))
            }
            guard erasure.standing == .done else { return }
            html.element("p") { html in
                let path = "/api/v1/erasures/\(id)/certificate"
                html.element(
                    "a", [("class", "button"), ("href", path), ("download", "erasure.cert")],
                    localized("Download the certificate"))
            }
        }
    }

    /// The names of the patients whom some records are about.
    private func names(in rows: [VersionRow]) async throws -> String {
        let subjects = Set(try rows.compactMap { try records.index.subject(of: $0.record) })
        let patients = try subjects.sorted().compactMap {
            try records.index.records(ofSubject: $0, type: "Patient").first
        }
        guard !patients.isEmpty else { return "" }
        return try await handlers.tracedPatients(patients, call).map(\.name).joined(separator: ", ")
    }

    /// An obstacle without its code.
    private static func words(_ obstacle: NodeError) -> String {
        String(obstacle.message.trimmingPrefix(/[a-z-]+:\s/))
    }

    /// Somebody by the name under which they work here, or else by their roles.
    private func person(_ field: some Collection<UInt8>) async throws -> String {
        guard let id = Identifier(field) else { return "" }
        if id == call.caller?.person { return localized("You") }
        if try records.state.node(id) != nil { return localized("The node") }
        if let name = await name(of: id, isOwn: false) { return name }
        let roles = (try records.state.person(id)?.roles ?? []).map {
            Role(rawValue: $0)?.localizedName ?? $0.replacing("-", with: " ")
        }.joined(separator: ", ")
        return roles.isEmpty
            ? localized("A former account") : localized("The \(roles)", context: "role")
    }

    /// - Parameter merged: the records of merged duplicates, which an approval takes along.
    private func decide(
        _ id: Digest, _ erasure: WireErasureState, _ rows: [VersionRow], _ merged: [VersionRow],
        _ facts: @escaping PageSection
    ) async throws -> Response {
        var obstacle: String?
        do {
            try await ErasureRules(records).requireApprovable(rows, id, ground: erasure.ground)
            try secondSigner.requireApprover(caller.person, of: erasure)
        } catch let error as NodeError where error.code == .conflict {
            obstacle = Self.words(error)
        }
        let approval =
            obstacle == nil ? [(ErasureWords.approved, "Approve: erase permanently")] : []
        let options = approval + ErasureWords.refusals.map { ($0.value, "Refuse: \($0.label)") }
        let form = Form(
            "Erasure request", action: call.path,
            fields: [Field("decision", "Decision", .radio(options), isRequired: true)],
            button: "Continue", cancel: "/erasures"
        ) { [obstacle] html in
            facts(&html)
            if let obstacle {
                html.element(
                    "p", [("class", "alert"), ("id", "obstacle")],
                    "This request cannot be approved. " + ConsolePage.sentence(obstacle))
            } else {
                html.element("p", "No legal hold or retention rule stands in the way.")
            }
        }
        return try await answer(form: form) { values in
            let reason = values["decision"] ?? ""
            let isApproved = reason == ErasureWords.approved
            let count = ErasureWords.count(erasure.records.count)
            // An administrator who decides an appeal can only request further erasures.
            let isOfficer = call.caller?.holds(.privacyOfficer) == true
            let more =
                (isOfficer ? " I also erase" : " I ask a privacy officer to erase")
                + " the merged duplicate (\(ErasureWords.count(merged.count)))."
            // Erase the merged duplicates first: afterwards no link would lead to them.
            let along = SignatureRequest.Command.erasures(
                of: isApproved ? merged : [], ground: erasure.ground,
                reason: isOfficer ? reason : nil)
            return try await signaturePage(
                SignatureRequest(
                    title: isApproved ? "Approve erasure" : "Refuse erasure",
                    sentence: isApproved
                        ? "I approve the permanent erasure of \(count) and all shared copies."
                            + (merged.isEmpty ? "" : more)
                        : "I refuse the erasure of \(count). \(ErasureWords.reason(reason)).",
                    detail: isApproved
                        ? "This cannot be undone. Afterwards, have data and keys backed up and "
                            + "older key backups destroyed." : "The requester can appeal once.",
                    commands: along + [.erasure(.decide(id, approved: isApproved, reason: reason))],
                    next: call.path))
        }
    }
}

extension HTML {
    /// Members report in English.
    private static func remainder(_ words: String) -> String {
        words.wholeMatch(of: /([0-9]+) records?/).flatMap { Int($0.1) }.map(ErasureWords.count)
            ?? translated(words)
    }

    /// Each member's receipts, and what remains.
    mutating func outcome(_ outcome: ErasureOutcome) {
        let receipts = outcome.receipts.map { one in
            WorkItem(
                one.memberName,
                path: one.erasure == outcome.erasure
                    ? nil : "/api/v1/erasures/\(one.erasure)/certificate",
                detail: localized("Destroyed \(Self.remainder(one.what))."),
                badge: one.erasure == outcome.erasure ? nil : localized("Separate certificate"))
        }
        let remains = outcome.remains.map {
            WorkItem(
                "\($0.memberName): \(Self.remainder($0.what))", path: nil,
                detail: ConsolePage.sentence(Self.remainder($0.reason)),
                badge: $0.pending ? localized("Being erased") : nil)
        }
        section(
            localized("Receipts"), id: "receipts", listing: receipts,
            empty: localized("No member has signed yet."))
        section(localized("What remains"), id: "remains") { html in
            html.worklist(remains, empty: localized("No member reports anything."))
            html.paragraph(localized(key: ErasureOutcome.caveat), style: "quiet")
        }
    }
}
