import CairnKit

/// What somebody permits or forbids, to whom, and for how long.
struct ConsentOptions: ParsableArguments {
    @Argument(help: "The patient's id.") var subject: String

    @Option(
        name: .customLong("for"),
        help: """
            A member (all its staff), or role:ROLE, person:NAME, team:NAME or attribute:NAME=VALUE \
            with an optional @MEMBER, such as role:nurse@Clinic. `cairn directory` lists them. \
            (default: this member's staff; for an objection, everybody at every member)
            """)
    var whom: String?

    @Option(help: "Exceptions at the same member, comma-separated, written as for --for.")
    var except: String?

    @Option(
        help: """
            Purposes, comma-separated: \
            \(PurposeOfUse.allCases.map(\.rawValue).joined(separator: ", ")). \
            (default: treatment; all for an objection)
            """)
    var purpose: String?

    @Option(
        help: """
            Operations, comma-separated: \
            \(AccessOperation.allCases.map(\.rawValue).joined(separator: ", ")). (default: read; \
            all for an objection)
            """)
    var operation: String?

    @Option(
        help: """
            Sensitivity classes, comma-separated: \
            \(Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")). A consent permits \
            them in addition to ordinary data; an objection forbids only them. r means all.
            """)
    var sensitivity: String?

    @Option(help: "Only these records, however sensitive: Type/ID, comma-separated.")
    var records: String?

    @Option(
        help: """
            Only data of these visits, care plans, episodes or authors: Type/ID, comma-separated.
            """)
    var of: String?

    @Option(help: "The first day, such as 2027-01-01 (UTC). (default: immediately)")
    var from: String?
    @Option(help: "The last day, such as 2027-06-30 (UTC). (default: no end date)")
    var until: String?

    /// The consent that the options describe, and the name of the member that it is about.
    func draft(forbids: Bool) throws -> (draft: ConsentDraft, member: String?) {
        var draft = ConsentDraft()
        draft.forbids = forbids
        guard whom != "" else {
            throw ValidationError("--for is empty; specify a grantee or omit the option")
        }
        let (who, member) = try ConsentOptions.whom(whom ?? "")
        draft.provision.whom = who
        draft.provision.operations = try operations(forbids: forbids)
        draft.provision.purposes = try words(purpose, PurposeOfUse.self)
        draft.provision.sensitivity = try words(sensitivity, Sensitivity.self)
        let isAll =
            draft.provision.sensitivity.contains(Sensitivity.restricted.rawValue)
            || !forbids && sensitivity == nil && records != nil && of == nil
        if isAll { draft.provision.sensitivity = Choice<Sensitivity>.all.codes }
        if forbids, whom == nil { draft.provision.everyone = true }
        if !forbids, purpose == nil {
            draft.provision.purposes = [PurposeOfUse.etreat, .treat].map(\.rawValue)
        }
        draft.exceptions = try OptionList.parts(except).map { text in
            var exception = WireTermsProvision()
            let (who, other) = try ConsentOptions.whom(text)
            guard who != nil, other == nil || other == member else {
                throw ValidationError("--except must name people at the same member as --for")
            }
            exception.whom = who
            return exception
        }
        draft.records = try OptionList.parts(records)
        draft.contexts = try OptionList.parts(of)
        draft.fromMs = try time(from, \.lowMs)
        draft.untilMs = try time(until, \.highMs)
        return (draft, member)
    }

    /// The permitted or forbidden operations, as the ledger encodes them; empty means all.
    func operations(forbids: Bool) throws -> [String] {
        guard operation == nil, !forbids else { return try words(operation, AccessOperation.self) }
        return [AccessOperation.read.rawValue]
    }

    private func words<Word: AccessWord>(_ text: String?, _ kind: Word.Type) throws -> [String] {
        let parts = try OptionList.parts(text)
        if let strange = parts.first(where: { Word(rawValue: $0) == nil }) {
            throw ValidationError("unknown value \(strange); --help lists the valid ones")
        }
        return Set(parts).sorted()
    }

    private func time(
        _ text: String?, _ pick: ((lowMs: Int64, highMs: Int64)) -> Int64
    ) throws -> UInt64 {
        guard let text else { return 0 }
        guard let range = FHIRTime.range(text), pick(range) > 0 else {
            throw ValidationError("\(text) is not a valid date; write it as 2027-06-30")
        }
        return UInt64(pick(range))
    }

    /// Parses a grantee such as `role:nurse@Clinic`.
    private static func whom(
        _ text: String
    ) throws -> (who: WireTermsProvision.OneOf_Whom?, member: String?) {
        let kinds = ["role", "person", "team", "attribute"]
        let parts = text.split(separator: ":", maxSplits: 1).map(String.init)
        guard parts.count == 2, kinds.contains(parts[0]) else {
            return (nil, text.isEmpty ? nil : text)
        }
        let rest = parts[1].split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
            .map(String.init)
        let value = rest.first ?? ""
        let member = rest.count == 2 ? rest[1] : nil
        switch parts[0] {
        case "role" where Name.isValid(value): return (.role(value), member)
        case "attribute" where value.contains("="): return (.attribute(value), member)
        // The id stays empty for a name, which `lookUp` resolves.
        case "person" where !value.isEmpty:
            return (.person((Identifier(hex: value)?.bytes ?? []).field), member)
        case "team" where !value.isEmpty:
            return (.team((Identifier(hex: value)?.bytes ?? []).field), member)
        default: break
        }
        throw ValidationError(
            "\(text) is not a valid grantee; write role:nurse, person:okafor, team:stroke or "
                + "attribute:specialty=cardiology"
        )
    }

    /// Resolves a person or team that is given by name, and sets `member` to their member.
    private static func lookUp(
        _ text: String, _ provision: inout WireTermsProvision, at member: inout Identifier?,
        _ client: CairnHTTPClient
    ) async throws {
        let isTeam: Bool
        switch provision.whom {
        case .person(let id) where id.isEmpty: isTeam = false
        case .team(let id) where id.isEmpty: isTeam = true
        default: return
        }
        let name = text.split(separator: ":", maxSplits: 1).last?.split(separator: "@").first ?? ""
        let found = try await client.grantee(named: String(name), isTeam: isTeam, at: member)
        let id = found.id.bytes.field
        provision.whom = isTeam ? .team(id) : .person(id)
        member = found.member
    }

    /// Has the node store the terms, checks that its command matches the request, and signs it.
    ///
    /// - Parameter kind: a consent, an objection, or a duty with its statute.
    func carryOut(
        _ kind: AccessRule.Kind, statute: String? = nil, witness: String?, _ signing: SigningOptions
    ) async throws {
        let (asked, member) = try draft(forbids: kind == .objection)
        let subject = subject
        let whom = whom ?? ""
        let except = try OptionList.parts(except)
        try await signing.server.withClient { client, wallet in
            var draft = asked
            if let member {
                draft.grantee = try await MemberLookup.find(member, client, signing.channel).id
            }
            try await ConsentOptions.lookUp(whom, &draft.provision, at: &draft.grantee, client)
            for (place, text) in except.enumerated() {
                try await ConsentOptions.lookUp(
                    text, &draft.exceptions[place], at: &draft.grantee, client)
            }
            let (command, patient) = try await client.prepareConsent(
                ConsentDocument.json(draft, subject: "Patient/\(subject)"), statute: statute)
            let statutes = statute.map { [$0, Consents.unlistedStatute] } ?? [""]
            guard draft.isMeant(by: command, as: kind), statutes.contains(command.statute) else {
                throw ClientError.unexpected(
                    what: "the prepared consent does not match the request")
            }
            let verb = kind == .objection ? "forbidding" : "permitting"
            Output.error(TerminalText.escaped("\(verb) access to \(patient)") + "\n")
            let receipt = try await ConsentContractCommand.open(command).receipt(
                client, wallet, witness: witness, signing.channel)
            let what = kind == .duty ? "duty" : "consent"
            let id = receipt.transaction
            signing.output.tell("\(what) \(id)", [(what, "\(id)")], receipt)
        }
    }
}

extension ConsentDraft {
    /// Whether a node's command permits no more than this draft, and to nobody else.
    fileprivate func isMeant(by command: WireOpenBasis, as kind: AccessRule.Kind) -> Bool {
        guard command.kind == kind.rawValue, command.purposes == provision.purposes,
            command.operations == provision.operations, command.fromMs == fromMs
        else { return false }
        // A guardian's consent may end earlier than requested, when the guardianship ends.
        guard untilMs == 0 || (1...untilMs).contains(command.untilMs) else { return false }
        guard let grantee else { return command.handles.isEmpty }
        return Identifier(command.grantee) == grantee
    }
}
