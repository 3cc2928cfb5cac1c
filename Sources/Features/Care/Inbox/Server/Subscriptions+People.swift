import CairnKit

/// Mails to people who never asked for any, when their keys, roles or trustees change, or shall:
/// who has lost all keys cannot ask, and whoever pretends to be them would not tell them. So it is
/// with emergencies: who must hear of one may not look into an inbox for weeks.
extension Subscriptions {
    /// Blocks that are looked through at once.
    private static let blocksMax: UInt64 = 64
    /// How long a mail server may be away.
    static let givenUpMs = Duration.days(7).ms
    /// Between two attempts to open somebody's record.
    private static let againMs = Duration.minutes(1).ms
    /// Logged instead of the error itself, which may name the record.
    private static let notQueued = "the recipient's record cannot be read, or the mail not stored"

    /// How far the node has looked for people to write to.
    struct PeopleProgress {
        /// The height to which the ledger was looked through; `nil` after a start.
        var height: UInt64?
        /// When the last emergency was escalated that somebody was written to about.
        var escalatedMs: UInt64 = 0
        /// Whose record did not open yet, and when they are given up.
        var waiting: [Identifier: UInt64] = [:]
        /// When these are tried again.
        var nextMs: UInt64 = 0
    }

    /// Looks through what is new on the ledger.
    func writeAboutPeople(_ progress: inout PeopleProgress) async throws {
        let known = progress.height
        let now = access.clock()
        let newest = try access.newestPlace().height
        let kept = try known == nil ? peoplePlace.read() : nil
        if let kept { progress.escalatedMs = kept.escalatedMs }
        // The ledger may have been put back to before that place.
        let first = min(known ?? kept?.height ?? newest, newest)
        let last = min(newest, first + Subscriptions.blocksMax)
        var people = Set<Identifier>()
        var height = first
        while height < last {
            height += 1
            for one in try access.happenings.at(height) {
                let whose = try one.what.whose.map { [$0] } ?? access.reviewers(of: one)
                guard !whose.isEmpty, try access.happenings.isAccepted(one, at: height) else {
                    continue
                }
                people.formUnion(whose)
            }
        }
        let escalated = try access.escalated(after: progress.escalatedMs, upTo: now)
        for event in escalated { people.formUnion(event.told) }
        progress.escalatedMs = escalated.map(\.dueMs).max() ?? progress.escalatedMs
        for (number, source) in access.recordNoticeSources.enumerated() {
            // A source that fails is asked again, and holds up no other mail.
            await retries.attempt("source \(number)") {
                people.formUnion(try await source.takeUrgentRecipients(atMs: now))
            }
        }
        progress.height = last
        for person in people { progress.waiting[person] = now + Subscriptions.givenUpMs }
        let hadWaiting = !progress.waiting.isEmpty
        let isWrong = progress.nextMs > now + Subscriptions.againMs
        if !people.isEmpty || now >= progress.nextMs || isWrong {
            for (person, untilMs) in progress.waiting.sorted(by: { $0.key < $1.key }) {
                do {
                    if let address = try await mailAddress(of: person) {
                        try writeOnce(to: person, at: address, untilMs: untilMs)
                    }
                    progress.waiting[person] = nil
                } catch {
                    // Its bytes may be with a provider that is away.
                    countFailedMail(Subscriptions.notQueued)
                    guard now >= untilMs else { continue }
                    progress.waiting[person] = nil
                    countDroppedMail()
                }
            }
            progress.nextMs = now + Subscriptions.againMs
        }
        let isDue = last / Subscriptions.savedBlocks != first / Subscriptions.savedBlocks
        // Who waits is found again after a crash.
        if progress.waiting.isEmpty, known == nil || hadWaiting || isDue {
            try peoplePlace.write(.init(height: last, escalatedMs: progress.escalatedMs))
        }
    }

    /// Writes to those whose own Patient record is about to be erased: afterwards nothing says who
    /// they are.
    func writeAboutErasure(_ erasure: WireErasureState) async {
        for record in erasure.records.compactMap({ Identifier($0) }) {
            // No erasure waits for a record that does not open.
            do { try await write(toPatient: record) } catch { countDroppedMail() }
        }
    }

    /// A full disk must not block break-glass access, so that mail then waits in memory.
    func queueMail(aboutOpened record: Identifier) {
        defer { work.step() }
        do {
            try breakGlassMail.add(record, untilMs: access.clock() + Subscriptions.givenUpMs)
        } catch {
            countFailedMail(Subscriptions.notQueued)
        }
    }

    /// Writes to those whose records were opened in an emergency.
    func writeAboutEmergencies() async {
        let now = access.clock()
        for (record, item) in breakGlassMail.all where item.nextMs <= now {
            do {
                try await write(toPatient: record)
                try breakGlassMail.remove([record])
            } catch {
                // The disk may be full, or the record's storage backend offline.
                countFailedMail(Subscriptions.notQueued)
                breakGlassMail.postpone(record, toMs: now + Subscriptions.againMs)
                guard now >= item.untilMs else { continue }
                await retries.attempt("expiry") {
                    try breakGlassMail.remove([record])
                    countDroppedMail()
                }
            }
        }
    }

    private func write(toPatient record: Identifier) async throws {
        guard let found = try await person(ofPatient: record) else { return }
        try writeOnce(
            to: found.person, at: found.address,
            untilMs: access.clock() + Subscriptions.givenUpMs)
    }
}

extension Subscriptions {
    private var records: Records { access.records }

    /// The mail address in the own record of somebody who belongs to this member.
    private func mailAddress(of person: Identifier) async throws -> String? {
        guard let entry = try records.state.person(person),
            Identifier(entry.member) == records.committer.member
        else { return nil }
        for type in ["Patient", "Practitioner", "RelatedPerson"] {
            guard let stored = try await records.introduction(type, of: person) else { continue }
            if let address = Self.mailAddress(in: try stored.parsed()) { return address }
        }
        return nil
    }

    private static func mailAddress(in resource: JSONView) -> String? {
        let mail = resource["telecom"]?.elements.first {
            $0["system"]?.string == "email" && $0["use"]?.string != "old"
        }
        return mail?["value"]?.string
    }

    /// Whose own Patient record it is, and their mail address, while its keys are still there: the
    /// ledger may have erased it already, so that nobody else opens it.
    private func person(
        ofPatient record: Identifier
    ) async throws -> (person: Identifier, address: String)? {
        guard let row = try records.index.current(record: record), row.type == "Patient" else {
            return nil
        }
        let opened = try await records.vault.open(row.locator)
        let sidecar = try Sidecar(bytes: opened.sidecar)
        let patient = try JSONDocument(parsing: try sidecar.served(opened.content)).root
        let own = patient.identifiers.first { $0.system == Records.personSystem }
        guard let person = own?.person, let address = Self.mailAddress(in: patient) else {
            return nil
        }
        return (person, address)
    }
}
