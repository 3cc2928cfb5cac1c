import CairnKit
import FoundationEssentials
import Portal
import PrescriptionsContract

/// What a patient's home member asks a connected member. A copy of a prescription does not give
/// its token, so that a member with which it was merely shared cannot redeem it.
struct ConnectedQuestion: Codable, Sendable {
    static let name = "prescription.connected"

    let connection: Digest
    let records: [Identifier]
    /// Whether the patient opens them, and does not only list them.
    let wantsTokens: Bool
}

/// One prescription in the answer.
struct ConnectedPrescription: Codable, Sendable {
    let record: Identifier
    let id: Digest
    /// A `WirePrescriptionState`.
    let entry: Data
    let ending: String?
    let signature: PrescriptionView.Signature
    let token: String?
    /// Why the token is withheld although something is left to dispense.
    let awaitsReview, isWaiting: Bool
}

/// At the connected member.
extension Issuer {
    /// Those of the records that are prescriptions, and that the connection's signer may read.
    func prescriptions(_ question: ConnectedQuestion, for home: Identifier) async throws
        -> [ConnectedPrescription]
    {
        guard let (terms, reader) = try access.connection(question.connection, to: home) else {
            throw NodeError(
                .forbidden, "this account is not connected to the other member",
                hint: "connect it again under Sharing")
        }
        try ledger.requireActive()
        guard let patient = Identifier(terms.patient) else { return [] }
        let subjects = try reader.combined(patient).subjects
        var found: [ConnectedPrescription] = []
        for record in question.records.prefix(PrescriptionHandler.listMax) {
            guard let source = try await source(record), let subject = source.found.data.subject,
                subjects.contains(subject), reader.request.isOwn(source.found.data),
                try reader.referenced(type: "MedicationRequest", id: source.found.row.fhirID)
                    != nil,
                let prescription = try await connected(source, withToken: question.wantsTokens)
            else { continue }
            _ = try await reader.read(type: "MedicationRequest", id: source.found.row.fhirID)
            found.append(prescription)
        }
        try await reader.trail.settle(reader.request)
        return found
    }

    private func connected(_ source: Source, withToken: Bool) async throws -> ConnectedPrescription?
    {
        let row = source.stored.row
        let terms = source.isEnded ? nil : try dispensableTerms(of: source)
        guard terms != nil || source.isEnded else { return nil }
        let isHeld = try await awaitsOverride(source)
        if withToken { try await synchronize(row.record, issuing: terms != nil && !isHeld) }
        let known = try ledger.entry(source.id)
        let isPending = ledger.state.pending.contains(record: row.record)
        let isWaiting = terms != nil && !isHeld && (isPending || withToken && known == nil)
        var entry = known ?? WirePrescriptionState()
        if let terms {
            entry.terms = terms
            if isHeld || isWaiting { entry.terms.held = true }
        } else if entry.cancelledMs == 0 {
            entry.cancelledMs = UInt64(clamping: row.lastUpdatedMs)
        }
        let isOpen = !entry.status(atMs: ledger.nowMs).isOver
        let signed =
            isPending
            ? nil
            : try ledger.signature(
                on: row.record, version: row.version, in: try records.index.transaction(of: row))
        return ConnectedPrescription(
            record: row.record, id: source.id, entry: Data(Wire.encode(entry)),
            ending: source.ending,
            signature: .init(
                person: source.stored.sidecar.author, name: try await prescriberName(of: source),
                isVerified: signed != nil, isOwnKey: signed?.isOwnKey ?? false),
            token: withToken && isOpen && !isHeld && !isWaiting ? source.token.text : nil,
            awaitsReview: isOpen && isHeld, isWaiting: isOpen && isWaiting)
    }
}

/// At the home member, which keeps no token.
extension PrescriptionHandler {
    private var accounts: Accounts { Accounts(node: node) }

    /// A page of the caller's prescriptions at other members, and a sentence for each member that
    /// is missing.
    ///
    /// - Parameter start: how many of each account's copies to pass; `next` of the page before.
    func connectedItems(from start: Int) async throws
        -> (items: [WorkItem], gaps: [String], next: Int?)
    {
        var next: Int?
        var items: [WorkItem] = []
        var gaps: [String] = []
        var seen = Set<Identifier>()
        for account in try accounts.all(of: caller) {
            let rest = try self.copies(of: account).dropFirst(start)
            if rest.count > Self.listMax { next = start + Self.listMax }
            let copies = try await open(Array(rest.prefix(Self.listMax))).map(\.stored).filter {
                try MedicationOrder(try $0.served()).quantity != nil
                    && seen.insert($0.row.record).inserted
            }
            let ward = account.isWard ? try await Account.name(ofPatient: account.row, reader) : nil
            for member in Set(copies.compactMap { $0.sidecar.origin?.custodian }).sorted() {
                let own = copies.filter { $0.sidecar.origin?.custodian == member }
                do {
                    items += try await views(of: own, at: member, account, withTokens: false).map {
                        $0.view.item(path: "/prescriptions/\($0.stored.row.fhirID)", patient: ward)
                    }
                } catch is NodeError {
                    gaps.append(try gap(at: member, account))
                }
            }
        }
        return (items, gaps, next)
    }

    /// Why a member's codes are missing.
    private func gap(at member: Identifier, _ account: Account) throws -> String {
        let name = try accounts.memberName(member)
        guard try records.state.departedName(of: member) == nil else {
            return localized(
                """
                \(name) has left the network, so its prescriptions are cancelled. If you still \
                need a medicine, ask another doctor for a new one.
                """)
        }
        return try accounts.connections(of: account).contains { $0.member == member }
            ? localized("\(name) did not answer, so its codes are missing here.")
            : localized("For the codes from \(name), connect it under Sharing.")
    }

    /// The copies of an account's orders: the open ones and then the others, each the newest first.
    private func copies(of account: Account) throws -> [FoundRecord] {
        let own = IndexClause.subject(anyOf: try reader.combined(account.row.record).subjects)
        let isOpen = IndexClause.status(RecordStatus.openOrder)
        return try [isOpen, .not(isOpen)].flatMap {
            try reader.find(
                "MedicationRequest", [own, $0], sort: .lastUpdatedDescending, limit: .max)
        }.filter { $0.data.share != nil }
    }

    /// A copy with its token, if it is of one of the caller's accounts; `nil` for anything else.
    func connected(named name: String) async throws -> Shown? {
        let id = String(name.trimmingPrefix("MedicationRequest/"))
        guard !reader.request.own.isEmpty,
            let found = try reader.referenced(type: "MedicationRequest", id: id),
            found.data.share != nil, let subject = found.data.subject,
            let account = try accounts.all(of: caller).first(where: {
                try reader.combined($0.row.record).subjects.contains(subject)
            })
        else { return nil }
        let stored = try await reader.read(type: "MedicationRequest", id: id)
        guard let member = stored.sidecar.origin?.custodian else { return nil }
        try records.state.requireTakingPart(member, hint: "ask another doctor for a new one")
        return try await views(of: [stored], at: member, account, withTokens: true).first
    }

    /// A copy, with what its keeper says about it.
    struct Shown {
        let stored: StoredVersion
        let view: PrescriptionView
        let answer: ConnectedPrescription
        /// The account's Patient.
        let patient: StoredVersion
    }

    private func views(
        of copies: [StoredVersion], at member: Identifier, _ account: Account, withTokens: Bool
    ) async throws -> [Shown] {
        let name = try accounts.memberName(member)
        let connections = try accounts.connections(of: account).filter { $0.member == member }
        guard !connections.isEmpty else {
            throw NodeError(
                .conflict, "this prescription is kept by \(name)", hint: "connect it under Sharing")
        }
        var answers: [ConnectedPrescription] = []
        for connection in connections {
            let question = ConnectedQuestion(
                connection: connection.id, records: copies.map(\.row.record),
                wantsTokens: withTokens)
            answers +=
                try await node.memberCalls.ask(member, ConnectedQuestion.name, question)
                as [ConnectedPrescription]
        }
        let own = try await reader.read(type: "Patient", id: account.row.fhirID)
        let patient = try own.parsed()
        var shown: [Shown] = []
        for stored in copies {
            guard let answer = answers.first(where: { $0.record == stored.row.record })
            else { continue }
            let order = try MedicationOrder(try stored.served())
            let referred =
                order.concept == nil ? try await reader.forPeople().medicine(of: stored) : nil
            let view = PrescriptionView(
                id: answer.id, order: order,
                concept: try order.concept
                    ?? referred.map { try JSONObject(["text": $0]).parsed() },
                issuer: member, issuerName: name, signature: answer.signature,
                patientName: patient["name"]?.humanName, birthDate: patient["birthDate"]?.string,
                entry: try Wire.decode(
                    WirePrescriptionState.self, from: [UInt8](answer.entry), what: "prescription",
                    limitBytes: WireLimit.intentBytes), nowMs: ledger.nowMs, ending: answer.ending)
            shown.append(Shown(stored: stored, view: view, answer: answer, patient: own))
        }
        return shown
    }

    func connectedPage(_ shown: Shown) async throws -> Response {
        let sheet = try await PrescriptionSheet(for: shown.patient, isOwn: false, self)
        return await page(title: shown.view.medicine) { html in
            html.styleSheet("prescriptions.css")
            if shown.answer.isWaiting { html.alert(Self.offline) }
            if shown.answer.awaitsReview { html.alert(Self.awaitsReview.sentences) }
            guard let token = shown.answer.token else { return html.prescription(shown.view) }
            guard shown.view.isValid else {
                html.prescription(shown.view)
                return html.prescriptionCode(token)
            }
            html.prescription(
                .init(view: shown.view, token: token, stored: shown.stored), on: sheet)
            html.element("div", [("class", "buttons")]) { $0.printButton(localized("Print")) }
        }
    }

    func connectedReply(_ shown: Shown) throws -> Response {
        if shown.answer.awaitsReview { throw Self.awaitsReview }
        if shown.answer.isWaiting { throw Issuer.notSent }
        var reply = shown.view.reply
        reply.token = shown.answer.token
        reply.prescription = shown.stored.row.reference
        return try .json(encoding: reply)
    }
}

extension PrescriptionView {
    fileprivate func item(path: String, patient: String?) -> WorkItem {
        let rest = status.isDispensable ? entry.left(in: order.unit) : ending.map(translated)
        let details = [patient, rest, issuerName].compactMap(\.self)
        return WorkItem(
            medicine, path: path, detail: Local.joined(details, separator: " · "),
            badge: status.label(of: order))
    }
}
