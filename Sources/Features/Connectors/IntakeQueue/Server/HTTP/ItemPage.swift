package import CairnKit
import PatientIdentity

/// `/intake/{id}`: why an import waits, and the form to correct and replay it.
extension IntakeHandler {
    /// Values of the choice of patient. No FHIR id has an asterisk.
    private static let matchAgain = "*match"
    private static let registerNew = "*new"

    func itemPage() async throws -> Response {
        let reader = try reader.forQueue
        let item = try await QueueItem.read(call.argument(0), reader).shown(to: reader)
        let isReadable = try !item.isRestricted(for: reader)
        if let patient = item.patient, item.state == .stored || item.isFollowUp {
            let task = item.isFollowUp ? introduction(item, nil, isReadable) : nil
            return await page(title: item.title) { html in
                if let task {
                    task(&html)
                } else {
                    html.paragraph("\(item.origin) is stored.", style: "lead")
                }
                html.element("p") { html in
                    html.linkButton("Next import", "/intake", isPrimary: true)
                    html.text(" ")
                    html.linkButton("Open the patient", "/patients/\(patient)")
                }
            }
        }
        if item.format == "spreadsheet" { return .redirect("/spreadsheets?item=\(item.id)") }
        let input = try await node.intake.input(of: item, reader)
        let importer = node.intake.importer(named: item.format)
        let text = isReadable && importer?.format.isText == true ? EditableText(input.bytes) : nil
        let described = await patient(in: input, of: item)
        let form = Form(
            item.title, action: "/intake/\(item.id)",
            fields: try await replayFields(described, text, reader), button: "Replay",
            cancel: "/intake", introduction: introduction(item, described, isReadable))
        return try await answer(form: form) { values in
            var correction = try await correction(values, reader)
            if let text, let typed = values["text"], !text.equals(typed) {
                correction.content = text.bytes(of: typed)
                guard correction.content != nil else {
                    throw FormError("text", "Use only characters of Latin-1, as the original does.")
                }
            }
            let outcome: ImportOutcome
            do {
                outcome = try await node.intake.replay(item.id, correction, as: reader)
            } catch let error as NodeError where error.isAboutContent {
                throw FormError(nil, error.sentence)
            }
            if outcome.status == .queued, let queued = outcome.queued {
                throw FormError(nil, queued.reason)
            }
            return .saved(next: isReadable ? "/intake/\(item.id)" : "/intake")
        }
    }

    /// The Patient that an input describes.
    func patient(in input: ImportInput, of item: QueueItem) async -> JSONView? {
        let importer = node.intake.importer(named: item.format)
        // The item can be replayed or discarded without this, so a failure must not hide the page.
        return await FailureLog.attempt("reading the patient of a queued import") {
            () -> JSONView? in
            guard let importer, input.large == nil || importer.format.readsRanges,
                let read = try await importer.readable(input)
            else { return nil }
            return try JSONDocument(parsing: read.patient).root
        }
    }

    private func introduction(_ item: QueueItem, _ described: JSONView?, _ isReadable: Bool)
        -> PageSection
    {
        let patient = described.map(words(about:))
        return { html in
            let state = item.state == .discarded ? "Discarded: " : ""
            html.paragraph(state + item.reason, style: "lead")
            if isReadable, item.format == "csv", !item.awaited.isEmpty {
                html.buttonRow("Say what the columns hold", "/spreadsheets?item=\(item.id)")
            }
            if let patient { html.element("p", "Sent for: \(patient)") }
            html.element("p", [("class", "quiet")]) { html in
                html.text("\(item.origin), received ")
                html.time(ms: item.receivedMs)
                if isReadable {
                    html.text(" · ")
                    html.element("a", [("href", "/api/v1/intake/\(item.id)/content")], "Download")
                }
                guard item.state == .waiting else { return }
                html.text(" · ")
                html.element("a", [("href", "/intake/\(item.id)/discard")], "Discard")
            }
        }
    }

    /// Name, birth date and identifiers in one line.
    func words(about patient: JSONView) -> String {
        let born = patient["birthDate"]?.string.map { "born \(FHIRTime.words($0))" }
        let numbers = FindPage.shownIdentifiers(patient).prefix(2).map { $0["value"]?.string }
        return ([patient["name"]?.humanName ?? "No name", born] + numbers).compactMap { $0 }
            .joined(separator: ", ")
    }

    private func replayFields(_ described: JSONView?, _ text: EditableText?, _ reader: RecordReader)
        async throws -> [Field]
    {
        var options: [Field.Option] = [(Self.matchAgain, "Match again")]
        if let described {
            for match in try await reader.patients.likelyDuplicates(of: described)
            where !match.isCopy {
                let patient = try match.stored.parsed()
                options.append((match.row.fhirID, words(about: patient)))
            }
        }
        options.append((Self.registerNew, "Register as a new patient"))
        var fields = [
            Field("patient", "Patient", .radio(options), initial: Self.matchAgain),
            Field("other", "Patient number", hint: "For a patient who is not listed above."),
        ]
        guard let text else { return fields }
        fields.append(
            Field(
                "text", "Content", .lines, hint: "The original is kept beside your correction.",
                initial: text.text))
        return fields
    }

    private func correction(_ values: FormValues, _ reader: RecordReader) async throws -> Correction
    {
        let choice = values["patient"] ?? Self.matchAgain
        guard let words = values["other"] else {
            return Correction(
                patient: choice.hasPrefix("*") ? nil : choice,
                createsPatient: choice == Self.registerNew)
        }
        guard choice == Self.matchAgain else {
            throw FormError("other", "Choose a patient above or enter one here, not both.")
        }
        return Correction(
            patient: try await reader.patientID(numbered: words, field: "other", handlers))
    }
}

extension RecordReader {
    /// The FHIR id of the one patient with the number that was typed into a field.
    package func patientID(numbered words: String, field: String, _ handlers: Handlers)
        async throws -> String
    {
        // Only a whole number counts: a part of a name may find somebody whom nobody meant.
        let found = try await handlers.found(words, forFinding()).versions.filter { stored in
            try stored.parsed().identifiers
                .contains { $0.value?.lowercased() == words.lowercased() }
        }
        guard found.count == 1 else {
            throw FormError(
                field, "\(found.isEmpty ? "No" : "More than one") patient has this number.")
        }
        return found[0].row.fhirID
    }
}
