import CairnKit
import Portal

/// Conversations, for their authors and for the clinicians who answer.
extension HomeHandler {
    /// Of a first message, as the title in its author's list.
    private static let titleCharacters = 60

    private static var urgentWarning: String {
        localized(
            """
            Not for urgent problems: a message may not be read for days. If you need help now, \
            telephone your provider or the emergency number.
            """
        )
    }

    static var overdueWarning: String {
        localized(
            "Nobody has answered, and your message may not have been read. Telephone your provider."
        )
    }

    private static var readOnly: String {
        localized(
            "You may read this record, but not write to the care team. Telephone your provider.")
    }

    /// Whether the caller is the patient, or a guardian who decides for them.
    func mayWrite(for subject: Identifier?) async throws -> Bool {
        guard let subject else { return false }
        let capacity = try await records.authority.speaker(caller.person, for: subject)?.capacity
        return capacity == .patient || capacity == .guardian
    }

    func send(_ values: FormValues, in conversation: Conversation, seen: Int? = nil) async throws
        -> Response
    {
        let person = try caller.person
        if person == conversation.author,
            try await !mayWrite(for: records.index.subject(of: conversation.patient))
        {
            throw FormError(nil, Self.readOnly)
        }
        let message = Conversation.Message(
            person: person, text: values["text"] ?? "", atMs: nowMs, key: values.idempotencyKey)
        var conversation = conversation
        conversation.sensitivity += values["sensitivity"].map { [$0.lowercased()] } ?? []
        try await conversations.add(message, to: conversation, seen: seen)
        try await node.access.note(
            .message, by: person, for: records.index.subject(of: conversation.patient))
        guard person != conversation.author else { return .saved(next: conversation.path) }
        let isReadable = try await conversations.staysReadable(conversation.id, by: person)
        return .saved(next: isReadable ? conversation.path : "/patient-messages")
    }

    /// GET and POST /patients/{id}/messages
    func messagesPage() async throws -> Response {
        let account = try await patient().account
        let patients = try reader.combined(account.row.record).patients.map(\.row.record)
        var items = [WorkItem]()
        for entry in try await conversations.all("\(caller.person)", reader) {
            let one = entry.value
            guard patients.contains(one.patient), try conversations.open(entry, reader) else {
                continue
            }
            var title = one.messages.first?.text ?? ""
            if title.count > Self.titleCharacters {
                title = title.prefix(Self.titleCharacters) + "…"
            }
            if let record = one.prescription, let row = try records.index.current(record: record),
                !row.deleted
            {
                let stored = try await reader.forPeople().read(type: row.type, id: row.fhirID)
                title = Reading(resource: try stored.parsed()).title
            }
            items.append(
                WorkItem(
                    Local.isolated(title), path: one.path,
                    detail: line(one.title, Local.minute(one.lastMs)), badge: one.state))
        }
        let member = try Accounts(node: node).memberName(node.identity.member)
        let field = Field(
            "text", localized("New message"), .lines, isRequired: true,
            hint: localized("Doctors and nurses at \(member) can read it."))
        let writes = try await mayWrite(for: account.subject)
        let introduction: PageSection = { [items] html in
            html.styleSheet("home.css")
            html.element("div", [("class", "own")]) { html in
                if !items.isEmpty { html.worklist(items, empty: "") }
                html.paragraph(writes ? Self.urgentWarning : Self.readOnly, style: "alert")
            }
        }
        guard writes || call.head.method == .post else {
            return await page(title: localized("Messages"), introduction)
        }
        let form = Form(
            localized("Messages"), action: call.path, fields: [field, .sensitivity],
            button: localized("Send"),
            introduction: introduction)
        return try await frame(account).answer(form: form) { values in
            try await send(
                values, in: Conversation(about: values.idempotencyKey ?? "\(nowMs)", account))
        }
    }

    /// GET and POST /patients/{id}/new-message
    func staffMessagePage() async throws -> Response {
        try requireNoQuery()
        let patient = try await reader.read(type: "Patient", id: call.resourceID(0))
        guard let person = try account(of: patient) else {
            throw NodeError(
                .conflict, "this patient has no single account here",
                hint: "see Online access, or telephone")
        }
        let field = Field(
            "text", localized("Your message"), .lines, isRequired: true,
            hint: localized("It may not be read for days. Telephone if it is urgent."))
        let form = Form(
            localized("Message the patient"), action: call.path, fields: [field, .sensitivity],
            button: localized("Send"), cancel: "/patients/\(patient.row.fhirID)")
        return try await answer(form: form) { values in
            let draft = Conversation(
                about: values.idempotencyKey ?? "\(nowMs)", patient: patient.row.record,
                author: person, isByGuardian: false)
            guard try conversations.permit(draft, reader) != nil else {
                throw NodeError(.forbidden, "you may not exchange messages with this patient")
            }
            return try await send(values, in: draft, seen: 0)
        }
    }

    /// The one account of a local Patient.
    func account(of patient: StoredVersion) throws -> Identifier? {
        let people = try records.accounts(of: patient.row).filter {
            try node.people.person($0)?.knownRoles.contains(.patient) == true
        }
        return patient.sidecar.origin == nil && people.count == 1 ? people[0] : nil
    }

    /// GET and POST /patient-messages/{id}
    func conversationPage() async throws -> Response {
        try parameters.requireOnly(["seen"])
        guard let entry = try await conversations.get(call.argument(0), for: caller),
            try conversations.open(entry, reader),
            let patient = try records.index.current(record: entry.value.patient)
        else {
            try reader.noteAbsence()
            throw NodeError(.notFound, translatable("there is no such conversation"))
        }
        _ = try await reader.read(type: "Patient", id: patient.fhirID)
        let conversation = entry.value
        let isOwn = try caller.person == conversation.author
        let parts = [
            try await prescription(of: conversation, patient, isOwn: isOwn),
            try await messages(of: conversation),
        ]
        let warnings = try warnings(conversation, isOwn: isOwn)
        let field = Field(
            "text", isOwn ? localized("Your message") : localized("Your answer"), .lines,
            isRequired: true)
        let form = Form(
            conversation.title, action: "\(call.path)?seen=\(conversation.messages.count)",
            fields: [field, .sensitivity], button: localized("Send"),
            cancel: isOwn ? "/patients/\(patient.fhirID)/messages" : "/patient-messages"
        ) { html in
            html.styleSheet("home.css")
            html.element("div", [("class", "own")]) { html in
                html.element("p", [("id", "standing"), ("class", "quiet")], conversation.state)
                for part in parts { part?(&html) }
                for warning in warnings { html.paragraph(warning, style: "alert") }
            }
        }
        let frame = isOwn && !conversation.isByGuardian ? withoutBanner : about(patient)
        return try await frame.answer(form: form) { values in
            try await send(
                values, in: conversation, seen: parameters.value("seen").flatMap { Int($0) })
        }
    }

    private func warnings(_ conversation: Conversation, isOwn: Bool) throws -> [String] {
        if isOwn {
            guard try conversations.reachesStaff(conversation) else {
                return [Conversations.unreachable]
            }
            if conversation.isOverdue(atMs: nowMs) {
                return [Self.overdueWarning, Self.urgentWarning]
            }
            let isRefill = conversation.prescription != nil && conversation.isWaiting
            return (isRefill ? [Self.refillWarning] : []) + [Self.urgentWarning]
        }
        guard let author = try node.access.listener(conversation.author, .patrqt),
            try conversations.permit(conversation, author) != nil
        else {
            return [
                localized(
                    """
                    The sender can no longer read this conversation. Contact the patient in \
                    another way.
                    """
                )
            ]
        }
        return conversation.isByGuardian
            ? [
                localized(
                    """
                    A guardian will read your answer. They may not be allowed to know all of the \
                    record.
                    """
                )
            ] : []
    }

    private func messages(of conversation: Conversation) async throws -> PageSection {
        var names = [
            conversation.author: conversation.isByGuardian
                ? localized("Guardian") : localized("Patient")
        ]
        names[try caller.person] = localized("You")
        for person in conversation.messages.map(\.person) where names[person] == nil {
            names[person] = await name(of: person, isOwn: false) ?? localized("Care team")
        }
        return { [names] html in
            for message in conversation.messages {
                html.element(
                    "article",
                    [
                        (
                            "class",
                            message.person == conversation.author ? "message" : "message answer"
                        )
                    ]
                ) { html in
                    html.paragraph(
                        line(names[message.person], Local.minute(message.atMs)), style: "quiet")
                    html.element(
                        "p", [("class", "typed"), ("dir", "auto")],
                        message.text.isEmpty ? conversation.title : message.text)
                }
            }
        }
    }

    /// The medicine of a refill request as it stands now. Only the record says whether it was
    /// renewed, since an answer may be a refusal.
    private func prescription(of conversation: Conversation, _ patient: VersionRow, isOwn: Bool)
        async throws -> PageSection?
    {
        guard let record = conversation.prescription else { return nil }
        let list = try await MedicationList(of: patient.record, in: reader, withPast: true)
        guard
            let entry = (list.current + list.past).first(where: { $0.stored.row.record == record })
        else {
            let words =
                list.unread.isEmpty
                ? localized("This prescription is no longer in the record.") : Self.unreadable
            return { $0.paragraph(words, style: "alert") }
        }
        let row = entry.stored.row
        let renewal = list.successor(of: row)
        let isDoctor = try caller.holds(.practitioner)
        return { html in
            guard renewal != nil || entry.state.isCurrent else {
                // Its directions would read as an instruction to go on.
                html.element("h2") { $0.element("bdi", entry.title) }
                return html.paragraph(
                    localized("This prescription has ended or was stopped."), style: "alert")
            }
            (renewal ?? entry).write(&html)
            if let renewal {
                html.element("p", localized("This new prescription replaces the earlier one."))
                if isOwn {
                    html.buttonRow(
                        localized("Open the prescription"),
                        "/prescriptions/\(renewal.stored.row.fhirID)")
                }
            } else if isOwn {
                html.element("p", localized("The record shows no renewal of this prescription."))
            } else if isDoctor, entry.isRefillable {
                html.buttonRow(
                    localized("Renew"), "/prescribe/\(patient.fhirID)?renew=\(row.fhirID)")
            }
        }
    }

    /// GET /patient-messages
    func queuePage() async throws -> Response {
        try requireOnlyPages()
        let waiting = try await conversations.waiting(for: reader).map(\.value)
        let items = try await workPage(of: waiting, "messages") { one in
            guard let row = try records.index.current(record: one.patient) else { return nil }
            return WorkItem(
                try await Account.name(ofPatient: row, reader), path: one.path,
                detail: line(one.title, Local.minute(one.waitingSinceMs)), badge: badge(one),
                isUrgent: one.isOverdue(atMs: nowMs))
        }
        return await page(title: localized("Patients' messages")) { html in
            html.paragraph(localized("Waiting for an answer: \(waiting.count)"), style: "lead")
            html.worklist(items, empty: localized("Answered messages are on each patient's page."))
        }
    }

    /// It names nobody, so that a visit to the home page is in no patient's access log.
    func queueAtHome() async throws -> PageSection? {
        let waiting = try await conversations.waiting(for: reader)
        guard let oldest = waiting.first?.value else { return nil }
        let item = WorkItem(
            localized("Waiting for an answer: \(waiting.count)"), path: "/patient-messages",
            detail: localized("The oldest since \(Local.minute(oldest.waitingSinceMs))"),
            badge: badge(oldest), isUrgent: oldest.isOverdue(atMs: nowMs))
        return {
            $0.section(localized("Patients' messages"), id: "patient-messages", listing: [item])
        }
    }

    private func badge(_ conversation: Conversation) -> String? {
        conversation.isOverdue(atMs: nowMs) ? localized("Overdue", context: "message") : nil
    }

    /// Tells an administrator, who may read none of them, that the queue is not being worked.
    func overdueAtHome() async throws -> PageSection? {
        let count = try await conversations.store.all(withKey: Conversation.waitingKey).count {
            try $0.value.isOverdue(atMs: nowMs) && conversations.reachesStaff($0.value)
        }
        guard count > 0 else { return nil }
        return { html in
            html.section(localized("Patients' messages"), id: "patient-messages") {
                $0.paragraph(
                    localized("Overdue messages: \(count). Ask a doctor or nurse to answer them."),
                    style: "alert")
            }
        }
    }

    func conversations(inChartOf patient: StoredVersion) async throws -> PageSection? {
        var items = [WorkItem]()
        for linked in try reader.combined(patient.row.record).patients {
            items += try await conversations.all("\(linked.row.record)", reader).map(\.value).map {
                WorkItem($0.title, path: $0.path, detail: Local.minute($0.lastMs), badge: $0.state)
            }
        }
        guard !items.isEmpty else { return nil }
        return { [items] in
            $0.section(localized("Messages"), id: "patient-messages", listing: items)
        }
    }
}

extension Conversation {
    init(about topic: String, _ account: Account) {
        self.init(
            about: topic, patient: account.row.record, author: account.person,
            isByGuardian: account.isWard)
    }

    var title: String { prescription == nil ? localized("Message") : localized("Refill request") }
    var state: String {
        isWaiting
            ? localized("Not answered yet")
            : isUnprompted ? localized("From the care team") : localized("Answered")
    }
}
