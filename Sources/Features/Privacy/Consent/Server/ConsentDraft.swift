package import CairnKit
import FoundationEssentials

/// What somebody wants to permit or forbid, before it is stamped.
package struct ConsentDraft: Hashable, Sendable {
    package var forbids = false
    /// Whose staff; `nil`: this member's own.
    package var grantee: Identifier?
    package var provision = WireTermsProvision()
    /// Parts for which the opposite holds.
    package var exceptions: [WireTermsProvision] = []
    /// Records for which it holds as well: `Type/id`, or ids.
    package var exceptedRecords: [String] = []
    /// The same for what belongs to visits, or was written by somebody: `Type/id`.
    package var exceptedContexts: [String] = []
    /// `Type/id`, or ids of records: these alone, and what `contexts` names; none of either: all
    /// that is said of the patient.
    package var records: [String] = []
    /// As `exceptedContexts`.
    package var contexts: [String] = []
    /// 0: at once.
    package var fromMs: UInt64 = 0
    /// 0: until it is ended.
    package var untilMs: UInt64 = 0
    /// What a FHIR Consent says of itself, as `ConsentDocument.stated` gives it. It decides
    /// nothing.
    package var stated = ""
    /// Classes of which one that was stamped says nothing: it is by a guardian who does not decide
    /// about them.
    package private(set) var untouched: [String] = []
    /// By which law a guardian said one that was stamped: a code of HL7's RoleCode, in lower case.
    package private(set) var legal = ""

    package init() {}

    /// What the ledger and the terms say of one that was stamped.
    ///
    /// - Parameter reference: finds a record as this member names it. What was erased goes by its
    ///   id on the ledger: without it, the consent would seem to be about everything.
    init(
        _ basis: WireBasisState, _ terms: WireShareTerms,
        _ reference: (Identifier) throws -> String?
    ) throws {
        func names(_ records: [Data]) throws -> [String] {
            try records.compactMap { Identifier($0) }.map { try reference($0) ?? "\($0)" }
        }
        func contextNames(_ contexts: [WireTermsContext]) throws -> [String] {
            try contexts.compactMap { context in
                try Identifier(context.record).map {
                    try reference($0) ?? "\(context.type)/\($0)"
                }
            }
        }
        forbids = basis.opened.kind == AccessRule.Kind.objection.rawValue
        grantee = Identifier(basis.opened.grantee)
        provision = terms.provision
        exceptions = terms.exceptions.filter { $0.records.isEmpty && $0.contexts.isEmpty }
        exceptedRecords = try names(terms.exceptions.flatMap(\.records))
        exceptedContexts = try contextNames(terms.exceptions.flatMap(\.contexts))
        records = try names(terms.records)
        contexts = try contextNames(terms.contexts)
        fromMs = basis.opened.fromMs
        untilMs = terms.endMs(of: basis.opened)
        stated = terms.stated
        untouched = terms.untouched
        legal = terms.legal
    }

    /// Whether it is about a part of what is said of the patient.
    package var isOfSome: Bool { !records.isEmpty || !contexts.isEmpty }

    /// Whether a part of it is excepted, for somebody or for all.
    package var hasExceptions: Bool {
        !exceptions.isEmpty || !exceptedRecords.isEmpty || !exceptedContexts.isEmpty
    }

    /// What it names of the patient's own: whoever says it has to know of these.
    package var patientsRecords: [String] {
        records + exceptedRecords
            + (contexts + exceptedContexts).filter(RecordContext.isPatients)
    }

    /// Whether it forbids something at other members.
    func reachesOthers(from member: Identifier) -> Bool {
        if case .everyone = provision.whom { return true }
        return grantee.map { $0 != member } ?? false
    }

    /// The contract's message, but for terms and handles. A guardian's ends when they are none any
    /// more.
    func command(_ grantee: Identifier, _ speaker: ConsentGrantor) -> WireOpenBasis {
        var command = WireOpenBasis()
        command.kind = (forbids ? AccessRule.Kind.objection : .consent).rawValue
        command.capacity = speaker.capacity.rawValue
        command.grantee = grantee.bytes.field
        command.operations = provision.operations
        command.purposes = provision.purposes
        command.fromMs = fromMs
        command.untilMs = [untilMs, speaker.untilMs].filter { $0 != 0 }.min() ?? 0
        return command
    }
}

extension ConsentGrantor {
    /// Refuses a guardian what they may not say. All sensitive data are, for them, those about
    /// which they decide.
    func requireDecides(_ draft: ConsentDraft) throws {
        guard !except.isEmpty else { return }
        let named = ([draft.provision] + draft.exceptions).map {
            Choice<Sensitivity>(codes: $0.sensitivity) ?? Choice.none
        }
        guard named.allSatisfy({ $0 == .all || !$0.isForbidden(by: except) }) else {
            throw NodeError(
                .forbidden,
                "this guardian may not decide about the sensitivity classes "
                    + except.codes.joined(separator: ", "),
                hint: "omit these classes, or have the patient sign")
        }
    }
}

extension WireBasisState {
    /// Whether somebody else ended what a patient or guardian had signed.
    package var isEndedByOthers: Bool {
        [Capacity.patient, .guardian].map(\.rawValue).contains(opened.capacity)
            && !endedBy.isEmpty && endedBy != opener
    }
}
