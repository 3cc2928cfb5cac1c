import CairnKit

/// A patient's request for a correction, and its answer.
extension CorrectionHandler {
    /// Whether the caller may dispute a record that they have read. For a copy, its custodian makes
    /// the final decision.
    func mayRequestCorrection(of stored: StoredVersion, _ caller: Caller) async throws -> Bool {
        guard caller.speaksForPatients, !Correction.all(for: stored.row.type).isEmpty,
            let subject = stored.sidecar.patient
        else { return false }
        guard stored.sidecar.origin == nil else { return true }
        let capacity = try await records.authority.speaker(caller.person, for: subject)?.capacity
        return capacity == .patient || capacity == .guardian
    }

    /// GET and POST /corrections/{type}/{id}/request
    func requestCorrection() async throws -> Response {
        try requireNoQuery()
        let reader = try reader
        let caller = try caller
        let stored = try await reader.read(type: call.argument(0), id: try call.resourceID(1))
        guard try await mayRequestCorrection(of: stored, caller) else {
            throw NodeError(
                .forbidden, translatable("you cannot request a correction of this record"),
                hint: translatable("only the patient can, or a guardian who decides for them"))
        }
        let heading = try await RecordHeading(stored, reader)
        let keeper = try node.access.name(
            ofMember: stored.sidecar.origin?.custodian ?? node.identity.member)
        let field = Field(
            "text", localized("What is wrong, and what should it say?"), .lines, isRequired: true)
        let form = Form(
            localized("Request a correction"), action: call.path, fields: [field],
            button: localized("Send request"),
            cancel: heading.path
        ) { html in
            heading.write(&html)
            html.paragraph(
                localized(
                    """
                    \(keeper) keeps this record. Its staff will correct it or explain why not. \
                    Your request and their answer become part of your record.
                    """
                ), style: "quiet")
        }
        return try await answer(form: form) { values in
            do {
                try await node.access.correctionRequests.submit(
                    values["text"] ?? "", about: stored, by: caller.person,
                    key: values.idempotencyKey ?? "\(clock())")
            } catch let error as NodeError {
                let isRefused = [.forbidden, .unavailable].contains(error.code)
                let advice = isRefused ? " " + localized("Contact \(keeper) directly.") : ""
                throw FormError(nil, ConsolePage.sentence(translated(error.message)) + advice)
            }
            try await node.access.note(.correction, by: caller.person, for: stored.sidecar.patient)
            return .saved(next: "/corrections")
        }
    }

    /// GET and POST /corrections/requests/{id}
    func answerCorrection() async throws -> Response {
        try requireNoQuery()
        let reader = try reader
        let requests = node.access.correctionRequests
        let id = Identifier(hex: call.argument(0))
        guard
            let (request, row) = try await requests.waiting(for: reader, where: { $0.id == id })
                .first
        else {
            reader.noteAbsence()
            throw NodeError(
                .notFound, "there is no open correction request with this id",
                hint: "a colleague may have answered it")
        }
        let heading = try await RecordHeading(record: row.record, reader)
        let name = try await reader.corrections.name(
            ofPatient: try reader.corrections.readable(request.patient))
        try reader.corrections.noteRead(of: [request])
        let outcomes = [
            ("declined", "Decline the request"), ("corrected", "It has already been corrected"),
        ]
        let fields = [
            Field("outcome", "Or answer without a change", .radio(outcomes), isRequired: true),
            Field(
                "reason", "Reason", .lines, isRequired: true, hint: "The patient will read this."),
        ]
        let form = Form(
            "Correction request", action: call.path, fields: fields, button: "Send answer",
            cancel: "/corrections"
        ) { html in
            heading?.write(&html)
            if heading == nil {
                html.element("p", "This record of \(name ?? "the patient") was deleted.")
            }
            request.write(&html)
            if heading != nil { html.correctionButtons(row) }
        }
        return try await answer(form: form) { values in
            let entry = try requests.answer(
                request, outcome: values["outcome"] == "declined" ? nil : "Corrected",
                reason: values["reason"], by: try await author())
            try await reader.corrections.write([entry])
            await requests.close([request])
            return .saved(next: "/corrections")
        }
    }
}

extension HTML {
    /// Links to the corrections that a record has.
    mutating func correctionButtons(_ row: VersionRow, isRetracted: Bool = false) {
        element("p", [("class", "buttons")]) { html in
            for correction in Correction.all(for: row.type)
            where !isRetracted || correction == .move {
                html.linkButton(
                    localized(key: correction.action),
                    "/corrections/\(row.reference)/\(correction.rawValue)")
            }
        }
    }
}
