import CairnKit

/// One recipient's request, with the answers that the caller may read.
struct Consultation {
    let request: CareRecord
    let answers: [CareRecord]
    /// The recipient, if that is one of this member's people and the request was written here.
    let colleague: Identifier?

    var isOpen: Bool { request.reading.state == "active" }

    var recipient: String { request.recipient }
}

/// Serves /care/requests/{id}, where a referral or a request for an opinion is read, answered and
/// closed.
struct RequestPage: CareHandler {
    let care: CareReader

    private static let outcomes: [Field.Option] = [
        ("accepted", translatable("Accepted")), ("declined", translatable("Declined")),
        ("report", translatable("Final report")),
    ]

    static func kind(of attachment: CareRecord) -> String? {
        ["AllergyIntolerance": localized("Allergy"), "Condition": localized("Problem")][
            attachment.type]
    }

    func consultations(_ requests: [CareRecord]) async throws -> [Consultation] {
        var all: [Consultation] = []
        for request in requests {
            let answers = try await care.search(
                "DiagnosticReport", [("based-on", request.reference)])
            all.append(
                Consultation(
                    request: request, answers: answers.filter { $0.reading.mistake == nil },
                    colleague: try colleague(askedIn: request)))
        }
        return all
    }

    func requestPage() async throws -> Response {
        let (request, kind) = try await namedRequest()
        let patient = try await care.patient(of: request)
        let all = try await consultations(try await group(of: request))
        let (attachments, attached) = try await attachments(of: request, patient)
        let sender = line(
            request.json.reference("requester")?.display,
            try care.staff.memberName(request.stored.sidecar.origin?.custodian))
        let isOwn = try isRequester(request)
        let hasAnswers = all.contains { !$0.answers.isEmpty }
        var letter: PageSection?
        if isOwn, kind == .referral, let patient {
            letter = try await Letters(care: care).referralLetter(
                request, about: patient, attaching: attached)
        }
        let unreached = isOwn ? try all.filter(isUnreached).map(\.recipient) : []
        let content: PageSection = { html in
            html.styleSheet("care.css")
            for name in unreached {
                html.paragraph(
                    localized("\(name) cannot open this request. Ask somebody else."),
                    style: "alert")
            }
            if request.isOnPaper {
                html.paragraph(
                    localized(
                        "Cairn sends nothing to \(request.recipient). This request goes on paper."),
                    style: "lead")
            }
            if letter == nil || !request.isOnPaper { Self.question(request, from: sender, &html) }
            if !attachments.isEmpty || !request.isOnPaper {
                html.section(
                    localized("Attachments"), id: "attachments", listing: attachments,
                    empty: localized("Nothing is attached."))
            }
            if hasAnswers || !isRecipient(request) && !request.isOnPaper {
                Self.answers(all, &html)
            }
            if let letter {
                letter(&html)
                html.element("p", [("class", "buttons")]) {
                    $0.printButton(localized("Print the letter"))
                }
            }
            if isOwn, all.contains(where: \.isOpen) {
                Self.closing(request, hasAnswers: hasAnswers, &html)
            }
        }
        let title = "\(localized(key: kind.label)): \(request.reading.title)"
        if isRecipient(request), let patient {
            return try await answerForm(request, kind, patient, title: title, content)
        }
        guard call.head.method != .post else {
            throw NodeError(
                .conflict, "this request is closed, or is not addressed to you",
                hint: "your open requests are under Referrals")
        }
        return await page(title: title, content)
    }

    /// The lines of all attachments, and the records of those that the caller may read.
    private func attachments(of request: CareRecord, _ patient: CareRecord?) async throws
        -> ([WorkItem], [CareRecord])
    {
        var items = [WorkItem]()
        var attached = [CareRecord]()
        for link in ["supportingInfo", "reasonReference"].flatMap(request.json.references) {
            guard let record = try await care.resolve(link.literal), let patient else {
                items.append(
                    WorkItem(
                        localized("Attachment"), path: nil,
                        detail: localized("Not available to you")))
                continue
            }
            attached.append(record)
            items.append(
                WorkItem(
                    record.reading.title, path: "/patients/\(patient.id)#\(record.reference)",
                    detail: line(
                        record.reading.finding, LocalTime.words(record.reading.time.start)),
                    badge: Self.kind(of: record)))
        }
        return (items, attached)
    }

    /// Only the doctor knows whether a request on paper was answered.
    private static func closing(_ request: CareRecord, hasAnswers: Bool, _ html: inout HTML) {
        let action = "/care/requests/\(request.id)/close"
        html.element("div", [("class", "buttons")]) { html in
            if hasAnswers || request.isOnPaper {
                html.postButton(localized("Close request"), action: action, values: ["done": "yes"])
            }
            if !hasAnswers { html.postButton(localized("Withdraw request"), action: action) }
        }
    }

    /// Completes what was answered and revokes the rest, which ends those recipients' access.
    func closeRequest() async throws -> Response {
        let (request, _) = try await namedRequest()
        guard try isRequester(request) else {
            throw NodeError(.forbidden, "only the doctor who sent a request can close it")
        }
        let values = try await FormValues(call)
        let entries = try await consultations(try await group(of: request)).filter(\.isOpen).map {
            let isDone = !$0.answers.isEmpty || $0.request.isOnPaper && values["done"] != nil
            return try $0.request.changing(JSONObject(["status": isDone ? "completed" : "revoked"]))
        }
        if !entries.isEmpty { try await save(entries, values) }
        return .saved(next: "/care/requests")
    }

    private func namedRequest() async throws -> (CareRecord, RequestKind) {
        try requireNoQuery()
        let request = try await care.read("ServiceRequest", try call.resourceID(0))
        guard let kind = RequestKind(request) else {
            throw NodeError(.notFound, "this order is neither a referral nor an opinion request")
        }
        return (request, kind)
    }

    /// For the sender, all requests of one requisition; for a recipient, their own.
    private func group(of request: CareRecord) async throws -> [CareRecord] {
        guard !request.isCopy, try colleague(askedIn: request) != caller.person,
            let key = request.requisition, let patient = request.patientID
        else {
            return [request]
        }
        let criteria = [("requisition", searchLiteral(key)), ("patient", patient)]
        return try await care.search("ServiceRequest", criteria).filter {
            try isRequester($0) == isRequester(request) && !$0.isCopy && RequestKind($0) != nil
        }
    }

    private func isRequester(_ request: CareRecord) throws -> Bool {
        guard !request.isCopy, let requester = request.json.reference("requester") else {
            return false
        }
        return try requester.identifier?.value == "\(caller.person)"
            || records.index.people(behind: requester.literal ?? "")
                .contains(caller.person)
    }

    /// Whether an open request names the caller, or their member and no person.
    func isRecipient(_ request: CareRecord) -> Bool {
        guard request.reading.state == "active" else { return false }
        let people = request.performers(in: Records.personSystem)
        let isNamed = people.contains("\(caller.person)")
        guard request.isCopy else { return isNamed }
        return request.performers(in: Systems.member).contains("\(caller.member)")
            && (people.isEmpty || isNamed)
    }

    private func colleague(askedIn request: CareRecord) throws -> Identifier? {
        guard !request.isCopy else { return nil }
        return try request.performers(in: Records.personSystem).compactMap { Identifier(hex: $0) }
            .first { try node.people.person($0)?.member == caller.member }
    }

    /// Whether an unanswered request waits for a colleague who has left, or may not read it.
    private func isUnreached(_ one: Consultation) throws -> Bool {
        guard one.isOpen, one.answers.isEmpty, let colleague = one.colleague,
            let found = try records.index.found(record: one.request.stored.row.record)
        else { return false }
        guard let other = try node.access.listener(colleague, .treat) else { return true }
        return try !other.request.caller.holds(.practitioner)
            || !other.judge(found, .read).decision.isPermitted
    }

    private func answerForm(
        _ request: CareRecord, _ kind: RequestKind, _ patient: CareRecord, title: String,
        _ introduction: @escaping PageSection
    ) async throws -> Response {
        let outcome = Field(
            "outcome", localized("Your decision"),
            .radio(Self.outcomes.map { ($0.value, localized(key: $0.label)) }), isRequired: true)
        let form = Form(
            title, action: "/care/requests/\(request.id)",
            fields: (kind == .referral ? [outcome] : [])
                + [Field("answer", localized("Your answer"), .lines, isRequired: true)],
            button: localized("Send answer"), introduction: introduction)
        return try await answer(form: form) { values in
            let report = JSONObject([
                "basedOn": [JSONObject.reference(request.reference)], "status": "final",
                "code": JSONObject.coded(
                    Systems.loinc, "11488-4",
                    text: kind == .referral ? "Answer to a referral" : "Specialist's opinion"),
                "subject": JSONObject.reference(patient.reference, display: patient.name),
                "effectiveDateTime": care.now, "issued": care.now,
                "performer": [try await author()], "conclusion": values["answer"],
                "conclusionCode": JSONObject.texts(Self.outcomes.label(of: values["outcome"])),
            ])
            try await save([.creating("DiagnosticReport", report)], values)
            return .saved(next: form.action)
        }
    }

    private static func question(_ request: CareRecord, from sender: String, _ html: inout HTML) {
        html.section(localized("Question"), id: "question") { html in
            html.element("p", [("class", "quiet")]) { html in
                if !sender.isEmpty { html.text(sender + " · ") }
                html.time(of: request)
                guard request.isUrgent else { return }
                html.text(" ")
                html.element("span", [("class", "badge urgent")], localized("Urgent"))
            }
            html.paragraph(request.json["reasonCode"]?.concept ?? "", style: "typed")
            for note in request.json.items("note") {
                html.paragraph(note["text"]?.string ?? "", style: "typed")
            }
        }
    }

    private static func answers(_ all: [Consultation], _ html: inout HTML) {
        html.section(localized("Answers"), id: "answers") { html in
            html.element("div", [("class", "sides")]) { html in
                for one in all {
                    html.element("article") { html in
                        html.element("h3", one.recipient)
                        for answer in one.answers { Self.answer(answer, &html) }
                        guard one.answers.isEmpty else { return }
                        let state =
                            one.isOpen
                            ? localized("No answer yet.") : localized("Closed without an answer.")
                        html.paragraph(state, style: "quiet")
                    }
                }
            }
        }
    }

    private static func answer(_ answer: CareRecord, _ html: inout HTML) {
        html.element("p", [("class", "quiet")]) { html in
            let who = line(
                answer.json["conclusionCode"]?.concept, answer.json.reference("performer")?.display)
            if !who.isEmpty { html.text(who + " · ") }
            html.time(of: answer)
        }
        html.paragraph(answer.json["conclusion"]?.filled ?? "", style: "typed")
    }
}

extension CareRecord {
    /// What the requests to several specialists have in common.
    var requisition: String? { json["requisition"]?["value"]?.filled }

    /// The identifiers of a request's performers in one system.
    fileprivate func performers(in system: String) -> [String] {
        json.references("performer").compactMap { $0.identifier?.value(in: system) }
    }

    var recipient: String {
        json.references("performer").compactMap(\.display).joined(separator: ", ")
    }

    /// Whether a request only names its recipient, so that it cannot be delivered.
    var isOnPaper: Bool {
        let performers = json.references("performer")
        return !performers.isEmpty
            && performers.allSatisfy { $0.literal == nil && $0.identifier == nil }
    }

    var isUrgent: Bool { (json["priority"]?.string ?? "routine") != "routine" }
}

extension HTML {
    fileprivate mutating func time(of record: CareRecord) {
        time(ms: LocalTime(record.reading.time.start)?.ms ?? record.stored.row.lastUpdatedMs)
    }
}
