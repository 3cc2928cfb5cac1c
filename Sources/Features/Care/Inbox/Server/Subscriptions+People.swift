import CairnKit

/// Mails people who have no subscription when their keys, roles or trustees change or are about to:
/// someone who has lost all keys cannot subscribe, and an impersonator would not tell them.
/// Break-glass access is mailed too, because those who must know may not check an inbox for weeks.
extension Subscriptions {
    /// The limit on blocks in one scan.
    private static let blocksMax: UInt64 = 64
    /// How long a mail is retried while the mail server is unreachable.
    static let givenUpMs = Duration.days(7).ms
    /// Between two attempts to open somebody's record.
    private static let againMs = Duration.minutes(1).ms
    /// Logged instead of the error itself, which may name the record.
    private static let notQueued = "the recipient's record cannot be read, or the mail not stored"

    /// How far the node has scanned for people to mail.
    struct PeopleProgress {
        /// The height up to which the ledger was scanned; `nil` after a start.
        var height: UInt64?
        /// The escalation time of the last break-glass access about which a mail was sent.
        var escalatedMs: UInt64 = 0
        /// The people whose record could not be opened yet, and when to give up on each.
        var waiting: [Identifier: UInt64] = [:]
        /// When these are tried again.
        var nextMs: UInt64 = 0
    }

    /// Scans the new blocks for changes that people must be mailed about.
    func writeAboutPeople(_ progress: inout PeopleProgress) async throws {
        let known = progress.height
        let now = access.clock()
        let newest = try access.newestPlace().height
        let kept = try known == nil ? peoplePlace.read() : nil
        if let kept { progress.escalatedMs = kept.escalatedMs }
        // The ledger may have been restored to a height below the saved position.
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
        let escalated =
            try access.escalated(after: progress.escalatedMs, upTo: now)
            + access.openings(after: progress.escalatedMs, upTo: now)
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
                    // The record's content may be on a storage backend that is offline.
                    countFailedMail(Subscriptions.notQueued)
                    guard now >= untilMs else { continue }
                    progress.waiting[person] = nil
                    countDroppedMail()
                }
            }
            progress.nextMs = now + Subscriptions.againMs
        }
        let isDue = last / Subscriptions.savedBlocks != first / Subscriptions.savedBlocks
        // Save the position only if nobody is waiting, so that a scan after a crash finds them
        // again.
        if progress.waiting.isEmpty, known == nil || hadWaiting || isDue {
            try peoplePlace.write(.init(height: last, escalatedMs: progress.escalatedMs))
        }
    }

    /// Mails the people whose own Patient record is about to be erased. Afterwards, nothing
    /// identifies them.
    func writeAboutErasure(_ erasure: WireErasureState) async {
        for record in erasure.records.compactMap({ Identifier($0) }) {
            // An erasure does not wait for a record that cannot be opened.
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

    /// Mails the people whose records were opened by break-glass access.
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

    /// The person whose own Patient record this is, and their mail address. It works while the
    /// record's keys still exist, even if the ledger already marks it as erased and nobody else can
    /// open it.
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
