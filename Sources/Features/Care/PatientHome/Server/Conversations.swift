import CairnKit
import Portal

/// Stores conversations and decides who reads them. They are private records, because the ledger
/// takes FHIR resources only from staff.
final class Conversations: Sendable {
    typealias Entry = PatientRecordStore<Conversation>.Entry

    static let clinicians: Set<Role> = [.practitioner, .nurse]
    /// A page of text.
    private static let charactersMax = 2_000
    /// Each version of a conversation's record holds all its messages.
    private static let messagesMax = 100
    /// The limit on one person's waiting conversations: enough for a refill of each of many
    /// medicines, but not for a flood.
    private static let waitingMax = 20

    let store: PatientRecordStore<Conversation>
    private let access: AccessControl
    /// A lock per author, held while that author's conversations are counted.
    private let authorLocks = KeyedMutex()
    /// Held while access is updated, so that an older list cannot replace a newer one.
    private let accessLock = KeyedMutex()

    init(_ context: NodeContext) {
        store = PatientRecordStore(context)
        access = context.access
        store.afterChanges(context) { [weak self] in try await self?.updateAccess() }
    }

    /// What lets the caller read a conversation; `nil` if nothing does.
    ///
    /// It is decided like a Communication of the patient, and needs the Patient and the
    /// prescription as well. Of the patient and their guardians only the author reads it, whatever
    /// other roles they hold.
    func permit(_ conversation: Conversation, _ reader: RecordReader) throws -> AccessDecision? {
        let caller = reader.request.caller
        let index = access.records.index
        guard caller.member == access.member,
            let patient = try index.found(record: conversation.patient), !patient.row.deleted,
            let subject = patient.data.subject
        else { return nil }
        let subjects = try reader.combined(conversation.patient).subjects
        let isFamily = subjects.contains(where: reader.request.own.contains)
        guard isFamily == (caller.person == conversation.author),
            isFamily || !Self.clinicians.isDisjoint(with: caller.roles),
            try reader.judge(patient, .read).decision.isPermitted
        else { return nil }
        if let record = conversation.prescription {
            guard let found = try index.found(record: record),
                found.data.subject.map(subjects.contains) == true,
                try reader.judge(found, .read).decision.isPermitted
            else { return nil }
        }
        var data = AccessedData(
            record: subject, type: "Communication", subject: subject, dataMs: conversation.lastMs)
        data.contexts = []
        data.entries = []
        func judge() throws -> AccessDecision {
            try reader.judge(FoundRecord(row: patient.row, data: data), .read).decision
        }
        let unlabelled = try judge()
        if !isFamily { data.sensitivity = conversation.filing.sensitivity }
        var decision = try judge()
        // A site's policy must not hide a patient's request for help from the doctors.
        if decision.step == .restriction || decision.missing.contains(.relationship),
            conversation.isWaiting && caller.holds(.practitioner)
                || conversation.messages.contains(where: { $0.person == caller.person })
        {
            decision = unlabelled
        }
        return decision.isPermitted ? decision : nil
    }

    /// Whether the caller may read a conversation. If so, the read is audited.
    func open(_ entry: Entry, _ reader: RecordReader) throws -> Bool {
        guard let decision = try permit(entry.value, reader) else { return false }
        reader.trail.add(
            AccessNote(.opening, of: entry.found.data.subject, decision), record: entry.row.record)
        return true
    }

    /// Those with a key that the caller may read, the latest first. Nothing is audited yet.
    func all(_ key: String, _ reader: RecordReader) async throws -> [Entry] {
        try await store.all(withKey: key).filter { try permit($0.value, reader) != nil }
            .sorted { $0.value.lastMs > $1.value.lastMs }
    }

    /// Those that wait for the caller's answer, the oldest first.
    func waiting(for reader: RecordReader) async throws -> [Entry] {
        let caller = reader.request.caller
        guard !Self.clinicians.isDisjoint(with: caller.roles) else { return [] }
        try await updateAccess()
        return try await all(Conversation.waitingKey, reader).filter {
            $0.value.author != caller.person
        }
        .sorted { $0.value.waitingSinceMs < $1.value.waitingSinceMs }
    }

    /// A conversation, without an access decision. If it waits, clinicians can then open it,
    /// although nobody has listed it.
    func get(_ id: String, for caller: Caller) async throws -> Entry? {
        guard let entry = try await store.get(id) else { return nil }
        // This is a new reader, because the request's own keeps its decisions.
        if entry.value.isWaiting, !Self.clinicians.isDisjoint(with: caller.roles),
            let fresh = try access.listener(caller.person, .treat),
            try permit(entry.value, fresh) == nil
        {
            try await updateAccess()
        }
        return entry
    }

    /// Ends the access that a conversation gave until it was answered, and tells whether a
    /// clinician can still read it.
    func staysReadable(_ id: String, by clinician: Identifier) async throws -> Bool {
        try await updateAccess()
        guard let entry = try await store.get(id),
            let fresh = try access.listener(clinician, .treat)
        else { return false }
        return try permit(entry.value, fresh) != nil
    }

    /// Puts the clinicians on the treating teams of the patients whose conversations wait.
    private func updateAccess() async throws {
        let turn = await accessLock.take(["access"])
        defer { turn.end() }
        let waiting = try await store.all(withKey: Conversation.waitingKey).map { entry in
            let refilled = try entry.value.prescription.flatMap(access.records.index.found(record:))
            let records = [entry.found, refilled].compactMap(\.self)
            let isOrdinary = records.allSatisfy(\.data.sensitivity.isEmpty)
            return WaitingWork.Item(
                records, for: .holders(isOrdinary ? Self.clinicians : [.practitioner]))
        }
        access.waitingWork.set(Conversation.kind, to: waiting)
    }

    /// Whether a clinician may read it; for a refill, one who prescribes.
    func reachesStaff(_ conversation: Conversation) throws -> Bool {
        let roles = conversation.prescription == nil ? Self.clinicians : [.practitioner]
        return try PeopleDirectory(state: access.state).staff(and: []).contains { person in
            guard person.id != conversation.author, !roles.isDisjoint(with: person.knownRoles),
                let reader = try access.listener(person.id, .treat)
            else { return false }
            // They will treat the patient while it waits.
            return try permit(conversation, reader.beyondTreatingTeam) != nil
        }
    }

    static var unreachable: String {
        localized(
            """
            No clinician here may read this, because of a sharing rule or because none is \
            treating the patient. Telephone your provider.
            """
        )
    }

    /// Adds a message, and stores the conversation if it is new.
    ///
    /// - Parameter seen: how many messages the clinician who answers was shown.
    /// - Throws: `FormError` if it is refused.
    func add(_ message: Conversation.Message, to draft: Conversation, seen: Int?) async throws {
        guard message.text.unicodeScalars.count <= Self.charactersMax else {
            throw FormError("text", localized("Use at most \(Self.charactersMax) characters."))
        }
        let turn = await authorLocks.take(["\(draft.author)"])
        defer { turn.end() }
        try await store.update(draft.id) { known in
            var conversation = known ?? draft
            let earlier = conversation.messages
            if let key = message.key,
                earlier.contains(where: { $0.key == key && $0.text == message.text })
            {
                return nil
            }
            conversation.messages.append(message)
            conversation.sensitivity = Set(
                conversation.sensitivity + draft.sensitivity + (try classes(of: message.text))
            ).sorted()
            if message.person == draft.author {
                try await requireDeliverable(conversation)
            } else if seen != earlier.count {
                throw FormError(
                    nil,
                    localized("A new message has arrived. Read it, then send your answer again."))
            }
            return conversation
        }
    }

    /// The sensitivity classes of a text, by its words and by the member's policy for free text.
    private func classes(of text: String) throws -> [String] {
        let label = SensitivityLabel(
            of: try JSONObject(["text": text]).parsed(), by: access.records.sensitivity)
        return try label.codes
            + Choice<Sensitivity>(bits: access.state.accessPolicy(of: access.member).unknown).codes
    }

    private func requireDeliverable(_ conversation: Conversation) async throws {
        guard try reachesStaff(conversation) else { throw FormError(nil, Self.unreachable) }
        guard conversation.messages.count <= Self.messagesMax else {
            throw FormError(nil, localized("This conversation is full. Write a new message."))
        }
        let others = try await store.all(withKey: "\(conversation.author)").count {
            $0.value.isWaiting && $0.value.id != conversation.id
        }
        guard others < Self.waitingMax else {
            throw FormError(
                nil,
                localized(
                    "Too many of your messages are waiting for an answer. Telephone your provider.")
            )
        }
    }
}

extension Conversations: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let own =
            reader.request.own.isEmpty
            ? [] : try await all("\(reader.request.caller.person)", reader)
        return try await (waiting(for: reader) + own.filter { !$0.value.isWaiting }).map(\.value)
            .map {
                Notice(
                    kind: $0.isWaiting
                        ? .patientMessage : $0.isUnprompted ? .messageReceived : .messageAnswered,
                    atMs: UInt64(clamping: $0.lastMs), about: $0.id)
            }
    }

    func address(of notice: Notice) -> String? {
        PatientHomeFeature.noticeKinds.contains(notice.kind) ? Conversation.path(notice.about) : nil
    }
}

/// Officers and downloads refer to a conversation as `Communication/ID`.
extension Conversations: LabelledValueSource, DownloadSource {
    func relabel(_ reference: String, as classes: Choice<Sensitivity>) async throws -> Relabelled? {
        guard let entry = try await store.get(String(reference.trimmingPrefix("Communication/")))
        else { return nil }
        try await store.update(entry.value.id) { stored in
            var conversation = stored
            conversation?.sensitivity = classes.codes
            return conversation
        }
        return Relabelled(reference, of: entry.found, to: classes)
    }

    func resources(of patient: VersionRow, _ reader: RecordReader) async throws -> [JSONObject] {
        let patients = try reader.combined(patient.record).patients.map(\.row.record)
        let own = try await all("\(reader.request.caller.person)", reader).filter {
            try patients.contains($0.value.patient) && open($0, reader)
        }
        return own.map(\.value).flatMap { conversation in
            conversation.messages.enumerated().map { place, message in
                JSONObject([
                    "resourceType": "Communication",
                    "id": conversation.id + (place == 0 ? "" : "-\(place)"), "status": "completed",
                    "subject": JSONObject.reference(patient.reference),
                    "topic": JSONObject(["text": conversation.title]),
                    "sent": Instant.format(message.atMs),
                    "sender": JSONObject([
                        "identifier": JSONObject.identifier(
                            Records.personSystem, "\(message.person)")
                    ]),
                    "payload": message.text.isEmpty
                        ? nil : [JSONObject(["contentString": message.text])],
                ])
            }
        }
    }
}
