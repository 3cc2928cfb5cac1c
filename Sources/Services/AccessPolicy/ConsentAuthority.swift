package import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import Vault
import VaultSharing

/// Somebody who may consent or object for a patient, and the limits of that authority.
package struct ConsentGrantor {
    package let capacity: Capacity
    /// When this authority ends; 0 for never.
    package var untilMs: UInt64 = 0
    /// A guardian's legal basis.
    package var legal = ""
    /// Classes of sensitive data about which a guardian does not decide.
    package var except = Choice<Sensitivity>.none

    package init(
        capacity: Capacity, untilMs: UInt64 = 0, legal: String = "",
        except: Choice<Sensitivity> = .none
    ) {
        self.capacity = capacity
        self.untilMs = untilMs
        self.legal = legal
        self.except = except
    }
}

/// Decides who may consent or object for a patient. The ledger checks that a patient, a guardian or
/// two staff members signed; only the member's node knows whether it was for *this* patient.
package struct ConsentAuthority: Sendable {
    let records: Records
    private var index: RecordIndex { records.index }
    private var state: LedgerState { records.state }

    /// In which capacity a person of this member speaks for a patient; `nil`: in none.
    ///
    /// - Parameter subject: the patient, as `Sidecar.patient` has them.
    package func speaker(_ person: Identifier, for subject: Identifier) async throws
        -> ConsentGrantor?
    {
        guard let entry = try state.person(person),
            Identifier(entry.member) == records.committer.member
        else { return nil }
        let roles = try state.roles(of: entry)
        if roles.contains(.patient) {
            for row in try records.patients(ofPerson: person)
            where try index.subject(of: row.record) == subject {
                return ConsentGrantor(capacity: .patient)
            }
        }
        if roles.contains(.guardian), let guardian = try guardian(person, for: subject) {
            return guardian
        }
        return roles.isDisjoint(with: Role.recordAuthors)
            ? nil : ConsentGrantor(capacity: .witnessed)
    }

    /// A guardian's authority to decide, from RelatedPersons; `nil` if they have none. Their
    /// current ledger role is not checked.
    ///
    /// - Parameter toConnect: asks only for the authority to read the records in their own account
    ///   at another member, which a guardian who decides nothing has too.
    package func guardian(
        _ person: Identifier, for subject: Identifier, toConnect: Bool = false
    ) throws -> ConsentGrantor? {
        let now = Int64(clamping: records.clock())
        let all = try index.guardianships(of: person, for: subject, atMs: now)[subject] ?? []
        guard
            let last = all.filter({ $0.fromMs <= now }).max(by: { $0.untilMs < $1.untilMs })
        else { return nil }
        // A decision may last until then, so every restriction that starts before then applies.
        let scope = all.filter { $0.fromMs <= last.untilMs }.scope
        guard scope.decides || toConnect else { return nil }
        return ConsentGrantor(
            capacity: .guardian, untilMs: UInt64(clamping: last.untilMs), legal: last.legal,
            except: scope.except)
    }

    /// Refuses consents and objections from someone who does not speak for the patient, including
    /// those that the ledger would accept from a single staff member.
    ///
    /// - Parameters:
    ///   - stamps: the intent's signatures.
    ///   - access: knows what is hidden from a guardian.
    package func requireSpeaker(_ intent: Intent, _ stamps: [EStamp], _ access: AccessControl)
        async throws
    {
        guard intent.contract == Contracts.Name.basis.rawValue else { return }
        let command = try Wire.command(WireBasisCommand.self, from: intent.command)
        switch command.command {
        case .open(let basis) where basis.isPatientsWord:
            guard let terms = try records.vault.keystore.shareTerms(basis.terms) else {
                throw NodeError(
                    .unprocessable, "the terms of this consent are not stored on this node",
                    hint: "prepare it on this node, and sign it within a day")
            }
            // The node prepares no other consent for a guardian who only reads.
            let toConnect =
                basis.kind == AccessRule.Kind.consent.rawValue
                && basis.purposes == [PurposeOfUse.patrqt.rawValue]
            guard let speaker = try await speaker(intent.author, for: terms, toConnect: toConnect),
                Identifier(state.unsealed(terms.speaker)) == intent.author,
                speaker.capacity.rawValue == basis.capacity,
                speaker.except.codes.allSatisfy(terms.untouched.contains),
                !basis.forbidsOthers(than: records.committer.member) || terms.mayForbidOthers,
                speaker.untilMs == 0 || 1...speaker.untilMs ~= terms.endMs(of: basis)
            else { throw ConsentGrantor.refusal }
        case .open(let basis) where basis.capacity == Capacity.staff.rawValue:
            // An order overrides objections, so only the node opens one, based on stored records.
            throw NodeError(
                .forbidden, "you may not grant access by declaring an order or treatment yourself",
                hint: "store the order or visit as a FHIR resource")
        case .end(let end):
            guard let id = Digest(end.basis) else { return }
            // Its block may not have arrived yet, and only this node can check the signer.
            guard let basis = try state.basis(id) else {
                throw NodeError(
                    .notFound, "this node knows no consent or other access grant with this id",
                    hint: "if it was signed recently, try again once this node has caught up")
            }
            // The contract checks other kinds of basis, and other custodians'.
            guard basis.opened.isPatientsWord,
                Identifier(basis.custodian) == records.committer.member
            else { return }
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms)
            // The original signer may withdraw it in the same capacity.
            let isOwn = Identifier(basis.opener) == intent.author
            let capacity =
                try await isOwn
                ? Capacity(rawValue: basis.opened.capacity)
                : capacity(ofEnding: basis.opened, terms, by: intent.author, access)
            // The ledger would accept a staff member who is also a patient here, since it does not
            // know whose records these are.
            guard let capacity, try capacity != .witnessed || areTwoOfStaff(stamps) else {
                throw ConsentGrantor.refusal
            }
        default: return
        }
    }

    /// In which capacity a person may withdraw another's consent or objection; `nil` if none.
    ///
    /// - Parameter terms: `nil` if they are lost, so that the patient is unknown.
    private func capacity(
        ofEnding basis: WireOpenBasis, _ terms: WireShareTerms?, by person: Identifier,
        _ access: AccessControl
    ) async throws -> Capacity? {
        guard let terms else { return .witnessed }
        // Once the Patient is erased, nobody can prove their authority to act for that patient.
        if let patient = Identifier(terms.patient), try state.erasure(of: patient) != nil {
            return .witnessed
        }
        guard let speaker = try await speaker(person, for: terms),
            try !access.touches(speaker.except, basis, terms)
        else { return nil }
        // A merge may be wrong, and an objection that has ended does not come back.
        guard speaker.capacity != .witnessed, basis.kind == AccessRule.Kind.objection.rawValue,
            let subject = try Identifier(terms.patient).flatMap(index.subject(of:))
        else { return speaker.capacity }
        return try records.subjects(naming: person, mergedWith: subject).contains(subject)
            ? speaker.capacity : nil
    }

    private func areTwoOfStaff(_ stamps: [EStamp]) throws -> Bool {
        let people = try Set(
            stamps.compactMap { try state.keyState($0.key).flatMap { Identifier($0.person) } })
        return try people.count { person in
            let roles = try state.person(person).map(state.roles(of:)) ?? []
            return !roles.isDisjoint(with: Role.recordAuthors)
        } > 1
    }

    private func speaker(
        _ person: Identifier, for terms: WireShareTerms, toConnect: Bool = false
    ) async throws -> ConsentGrantor? {
        guard let patient = Identifier(terms.patient),
            let subject = try index.subject(of: patient)
        else { return nil }
        if let speaker = try await speaker(person, for: subject) { return speaker }
        return toConnect ? try guardian(person, for: subject, toConnect: true) : nil
    }
}

extension ConsentGrantor {
    fileprivate static let refusal = NodeError(
        .forbidden, "the signer is not authorised to act for the patient",
        hint: "it must be signed by the patient, a guardian named in a RelatedPerson, or two "
            + "staff members"
    )
}

extension WireOpenBasis {
    /// Whether it is a consent or an objection.
    package var isPatientsWord: Bool {
        [AccessRule.Kind.consent, .objection].contains { $0.rawValue == kind }
    }

    /// Whether it is an objection to another member. The terms do not name the grantee.
    fileprivate func forbidsOthers(than member: Identifier) -> Bool {
        kind == AccessRule.Kind.objection.rawValue && Identifier(grantee) != member
    }
}

extension Keystore {
    /// The share terms with this digest; `nil` if they are absent, finished, or belong to a release
    /// request, since anybody can name such a digest.
    package func shareTerms(_ digest: some Sequence<UInt8>) throws -> WireShareTerms? {
        guard let digest = Digest(digest), let kept = try terms(digest)?.terms else { return nil }
        let bytes = [UInt8](kept.terms)
        do {
            return try Wire.decode(
                WireShareTerms.self, from: bytes, what: "terms", limitBytes: WireLimit.intentBytes)
        } catch {
            let ofFile = try? Wire.decode(
                WireReleaseTerms.self, from: bytes, what: "terms",
                limitBytes: WireLimit.intentBytes)
            guard ofFile == nil else { return nil }
            throw error
        }
    }
}

extension Records {
    package var authority: ConsentAuthority { ConsentAuthority(records: self) }
}
