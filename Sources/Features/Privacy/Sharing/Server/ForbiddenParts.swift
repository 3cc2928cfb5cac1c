import CairnKit
import Consent
import Erasure
import FoundationEssentials

/// The parts of a share that its patient objects to.
struct ForbiddenParts {
    /// Whether the whole share is forbidden: nothing is sent, and nobody reads the existing copies.
    private(set) var isAll = false
    /// The objections to parts of the share. The records that they cover are not sent.
    private(set) var rules: [AccessRule] = []
    /// The same objections as sent to the grantee's node, which applies them to earlier copies.
    private(set) var parts: [WireShareTerms] = []

    /// The size limit for one share's parts, since a message lists thousands of shares.
    private static let partsBytesMax = 2_048

    static let all = ForbiddenParts()

    private init() { isAll = true }

    /// - Parameter objections: the objections that are in force.
    init(_ objections: [AccessRule], of given: ShareSender.Given) {
        let purposes = given.rule.provision.purposes
        for rule in objections.sorted(by: { $0.source < $1.source }) {
            if rule.records.isEmpty, rule.isToAll(for: purposes) {
                isAll = true
                continue
            }
            rules.append(rule)
            var provision = rule.provision
            // Nothing more is sent for any of the share's purposes, so forbid them all for the
            // existing copies too.
            if rule.isToEach(of: purposes) { provision.purposes.bits |= purposes.bits }
            var part = WireShareTerms(forbidding: provision, but: rule.untouched)
            part.records = rule.records.map(\.bytes.field)
            if !parts.contains(part) { parts.append(part) }
        }
        guard
            parts.filter(\.records.isEmpty).sizeBytes > ForbiddenParts.partsBytesMax
                || parts.sizeBytes > ShareReceiver.forbiddenBytesMax / 2
        else { return }
        // Objections this large forbid the whole share, so that they delay no other patient's.
        isAll = true
        parts = []
    }

    /// Whether some of this is forbidden that the other node does not know of yet.
    func isMore(than told: WireShareProgress) -> Bool {
        isAll && !told.withheld || !parts.allSatisfy(told.forbidden.contains)
    }

    /// Whether the other node withholds something that is no longer forbidden.
    func isLess(than told: WireShareProgress) -> Bool {
        !isAll && told.withheld || !told.forbidden.allSatisfy(parts.contains)
    }
}

extension [WireShareTerms] {
    fileprivate var sizeBytes: Int { reduce(0) { $0 + Wire.encode($1).count } }
}

extension ShareSender.Given {
    /// Whether the share's rule may cover a record, and no objection keeps it from the grantee.
    func mayReach(
        _ record: Identifier, in contexts: [Identifier], _ sensitivity: Choice<Sensitivity>,
        dataMs: Int64?
    ) -> Bool {
        rule.mayReach(record, in: contexts, sensitivity, dataMs: dataMs)
            && !objections.contains {
                ($0.records.isEmpty || $0.records.contains(record))
                    && $0.keepsBack(sensitivity, dataMs: dataMs, for: rule.provision.purposes)
            }
    }

    /// Whether objections apply: not to access that overrides them, nor to a patient's own reads.
    var yieldsToObjections: Bool {
        if rule.kind == .order, let ground = terms.disclosureGround { return ground != .required }
        if rule.kind == .order, terms.areOfAttachments { return true }
        return ![.emergency, .duty, .order].contains(rule.kind) && terms.portalToken == nil
    }

    /// Whether the rule or an objection depends on the data's clinical date.
    var hasPeriod: Bool { rule.hasPeriod || objections.contains(where: \.hasPeriod) }
}

extension ShareSender {
    /// The objections to a share's grantee, including those that are not in force yet.
    func objections(_ given: Given) async throws -> [AccessRule] {
        guard given.yieldsToObjections, let patient = given.patient,
            let subject = try records.subject(ofPatient: patient), let member = given.grantee
        else { return [] }
        let purposes = given.rule.provision.purposes
        return try await rules.objections(of: subject, to: member, for: purposes)
            + access.jointObjections(beside: subject, to: member, for: purposes)
            .filter { given.records.isEmpty || $0.records.allSatisfy(given.records.contains) }
    }

    /// Whether another patient whom a version names objects that the grantee gets it.
    func isOpposed(_ version: StoredVersion, of data: AccessedData, _ given: Given) throws -> Bool {
        guard given.yieldsToObjections, let member = given.grantee else { return false }
        let purposes = given.rule.provision.purposes
        return try access.jointObjections(about: data, in: version, to: member, for: purposes)
            .contains { $0.isInForce(atMs: clock()) && $0.isToAll(for: purposes) }
    }

    /// The batch that tells the grantee's node what the patient forbids.
    func word(
        of forbidden: ForbiddenParts, _ given: Given, about share: WireShareProgress,
        to member: Identifier
    ) throws -> WireShareBatch {
        var batch = nothing(for: member)
        batch.share = share.share
        batch.withheld = forbidden.isAll
        batch.forbidden = forbidden.parts
        if share.hasMerged { batch.merged = share.merged }
        if !forbidden.parts.isEmpty {
            batch.withdrawn = try issues(
                barredBy: forbidden.rules, in: given, through: share.height)
        }
        // Keep the objections that the other node knows: this one may have lost them in a restore.
        if !table.lost.isEmpty {
            batch.forbidden += share.forbidden.filter { !forbidden.parts.contains($0) }
        }
        return batch
    }
}

extension ShareReceiver {
    fileprivate static let forbiddenBytesMax = 64 * 1_024

    /// Stores what a share's patient forbids this member, and who is merged with her.
    func note(forbidden batch: WireShareBatch, of id: Digest, _ earlier: WireKeptShare) throws {
        let sizeBytes = batch.forbidden.sizeBytes + Wire.encode(batch.merged).count
        guard sizeBytes <= ShareReceiver.forbiddenBytesMax else {
            throw NodeError(.tooLarge, "the share's objections exceed the size limit")
        }
        var kept = earlier
        kept.progress.withheld = batch.withheld
        kept.progress.forbidden = batch.forbidden
        kept.progress.merged = batch.merged
        // Records that are permitted again, or merged now, were never sent, so fetch the share from
        // its start.
        let isLess =
            !earlier.progress.forbidden.allSatisfy(batch.forbidden.contains)
            || !batch.merged.records.allSatisfy(earlier.progress.merged.records.contains)
        if isLess {
            kept.progress.height = 0
            kept.progress.locator = Data()
        }
        // An objection must survive a power failure, even while the custodian is unreachable.
        try vault.keystore.keep(
            kept, of: id, durable: batch.withheld || !batch.forbidden.isEmpty)
        if isLess { arriving.expectAgain(id) }
        try table.follow(id, kept.progress, vault.keystore)
    }
}
