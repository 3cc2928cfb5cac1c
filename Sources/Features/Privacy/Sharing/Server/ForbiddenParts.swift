import CairnKit
import Consent
import Erasure
import FoundationEssentials

/// To what of a share its patient objects.
struct ForbiddenParts {
    /// Whether that is all: nothing of it goes to the other member, and nobody reads what is there.
    private(set) var isAll = false
    /// Objections to parts. What they cover stays here.
    private(set) var rules: [AccessRule] = []
    /// The same as the other node is told, which has what went before.
    private(set) var parts: [WireShareTerms] = []

    /// What is told of one share: a message names thousands.
    private static let partsBytesMax = 2_048

    static let all = ForbiddenParts()

    private init() { isAll = true }

    /// - Parameters:
    ///   - objections: those that are in force.
    ///   - tellsParts: whether the other node can be told of parts. One that cannot gets nothing.
    init(_ objections: [AccessRule], of given: ShareSender.Given, tellsParts: Bool) {
        let purposes = given.rule.provision.purposes
        for rule in objections.sorted(by: { $0.source < $1.source }) {
            if rule.records.isEmpty, rule.isToAll(for: purposes) {
                isAll = true
                continue
            }
            rules.append(rule)
            var provision = rule.provision
            // What is there already is read for none of them, as nothing more of it comes.
            if rule.isToEach(of: purposes) { provision.purposes.bits |= purposes.bits }
            var part = WireShareTerms(forbidding: provision, but: rule.untouched)
            part.records = rule.records.map(\.bytes.field)
            if !parts.contains(part) { parts.append(part) }
        }
        guard
            parts.filter(\.records.isEmpty).sizeBytes > ForbiddenParts.partsBytesMax
                || parts.sizeBytes > (tellsParts ? ShareReceiver.forbiddenBytesMax / 2 : 0)
        else { return }
        // Whoever says so much gets more than they asked for, and nobody else waits for it.
        isAll = true
        parts = []
    }

    /// Whether the other node has yet to hear of some of it.
    func isMore(than told: WireShareProgress) -> Bool {
        isAll && !told.withheld || !parts.allSatisfy(told.forbidden.contains)
    }

    /// Whether the other node holds back what is not forbidden any more.
    func isLess(than told: WireShareProgress) -> Bool {
        !isAll && told.withheld || !told.forbidden.allSatisfy(parts.contains)
    }
}

extension [WireShareTerms] {
    fileprivate var sizeBytes: Int { reduce(0) { $0 + Wire.encode($1).count } }
}

extension ShareSender.Given {
    /// As the rule has it, but for what the patient forbids the grantee.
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

    /// False for what is decided before objections, and for a patient's own reading.
    var yieldsToObjections: Bool {
        if rule.kind == .order, let ground = terms.disclosureGround { return ground != .required }
        if rule.kind == .order, terms.areOfAttachments { return true }
        return ![.emergency, .duty, .order].contains(rule.kind) && terms.portalToken == nil
    }

    /// Whether it matters when what the data say was so.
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

    /// Tells another member's node what a patient forbids there.
    func word(
        of forbidden: ForbiddenParts, _ given: Given, about share: WireShareProgress,
        to member: Identifier
    ) throws -> WireShareBatch {
        var batch = nothing(for: member)
        batch.share = share.share
        batch.withheld = forbidden.isAll
        batch.forbidden = forbidden.parts
        if !forbidden.parts.isEmpty {
            batch.withdrawn = try issues(
                barredBy: forbidden.rules, in: given, through: share.height)
        }
        // What was lost here may be an objection that the other node knows.
        if !table.lost.isEmpty {
            batch.forbidden += share.forbidden.filter { !forbidden.parts.contains($0) }
        }
        return batch
    }
}

extension ShareReceiver {
    fileprivate static let forbiddenBytesMax = 64 * 1_024

    /// Takes note of what the patient behind a share forbids this member.
    func note(forbidden batch: WireShareBatch, of id: Digest, _ earlier: WireKeptShare) throws {
        guard batch.forbidden.sizeBytes <= ShareReceiver.forbiddenBytesMax else {
            throw NodeError(.tooLarge, "the share's objections exceed the size limit")
        }
        var kept = earlier
        kept.progress.withheld = batch.withheld
        kept.progress.forbidden = batch.forbidden
        // What is permitted again stayed there, and comes with all the rest.
        let isLess = !earlier.progress.forbidden.allSatisfy(batch.forbidden.contains)
        if isLess {
            kept.progress.height = 0
            kept.progress.locator = Data()
        }
        // What a patient forbids outlasts a loss of power, also while the custodian is away.
        try vault.keystore.keep(
            kept, of: id, durable: batch.withheld || !batch.forbidden.isEmpty)
        if isLess { arriving.expectAgain(id) }
        table.withhold(id, kept.progress)
    }
}
