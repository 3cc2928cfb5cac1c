import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// Sums of claims in one currency, in minor units. Many large claims would overflow `Int64`.
struct ClaimTotal: Sendable {
    var count = 0
    var billed: Int128 = 0
    var paid: Int128 = 0
    /// What can be paid now.
    var due: Int128 = 0
    /// Approved, and held back by an appeal or a dispute.
    var held: Int128 = 0
    /// What providers owe the insurer.
    var refunds: Int128 = 0

    mutating func add(_ claim: ClaimView) {
        count += 1
        // A correction bills the services of a cancelled claim again.
        if claim.status != .cancelled { billed += Int128(claim.adjudication?.billed ?? 0) }
        paid += Int128(claim.paid)
        if claim.due < 0 {
            refunds -= Int128(claim.due)
        } else if claim.isPayable {
            due += Int128(claim.due)
        } else {
            held += Int128(claim.due)
        }
    }
}

/// Some of an insurer's claims, with their totals.
struct ClaimListing: Sendable {
    var claims: [CaseEntry] = []
    /// By currency. Authorisations and estimates are not in them.
    var totals: [String: ClaimTotal] = [:]
    /// Claims whose file is erased, so that their patient and amounts are unknown.
    var erased = 0
    /// Whether a search has left claims unopened. It then has no totals.
    var isPartial = false
}

/// What an officer looks for.
struct ClaimSearch {
    /// Each must occur in the claim.
    var words = ""
    /// Empty for all.
    var status: Set<ClaimStatus> = []
    /// The first and the last day of submission.
    var from, to: String?

    fileprivate func includes(_ place: CasePlace) -> Bool {
        guard from != nil || to != nil else { return true }
        let day = InsuranceService.day(place.sinceMs)
        return from ?? day <= day && day <= to ?? day
    }
}

/// Lists, searches and sums the claims that this insurer has received.
struct ClaimRegister: InsurancePart {
    let insurance: InsuranceService

    /// Claims that a search reads in one step. A provider is asked about their bills in one call.
    private static let stepMax = 100

    private func received(where isWanted: (CaseStage) -> Bool) throws -> [CaseEntry] {
        try filed(insurance.cases.ids { $0.isClaim() && $0.isReceived && isWanted($0) })
    }

    private func filed(_ ids: some Sequence<Identifier>) throws -> [CaseEntry] {
        try ledger.entries(ids).filter { $0.entry.fileVersion > 0 }
    }

    /// The claims that can be paid now, oldest first.
    func payable(_ reader: RecordReader) async throws -> ClaimListing {
        try await listing(received(where: \.isPayable).reversed(), reader)
    }

    /// The approved claims whose payment an appeal or a dispute holds back, oldest first.
    func heldBack(_ reader: RecordReader) async throws -> ClaimListing {
        let held = try received { $0.isDue && !$0.isPayable }
        return try await listing(held.reversed(), reader)
    }

    /// The last payment of each claim, if it is final and its provider can still confirm it, by
    /// reference. Only sums of them may be shown.
    func unconfirmed(_ reader: RecordReader) async throws
        -> (payments: [String: [(claim: ClaimView, minor: Int64)]], omitted: ClaimListing)
    {
        try parties.requireOfficer(reader)
        var omitted = ClaimListing()
        var payments = [String: [(claim: ClaimView, minor: Int64)]]()
        for (_, view) in try await open(received(where: \.isPaymentSent), noting: &omitted) {
            guard view.isUnconfirmed != true, view.departed == nil,
                let payment = view.events.last(where: { $0.kind == .paid })
            else { continue }
            payments[payment.text ?? "", default: []].append((view, payment.amount ?? 0))
        }
        return (payments, omitted)
    }

    /// The matching claims, newest first.
    ///
    /// - Parameter wanted: the search may stop at so many; `.max` for all, with their totals.
    func search(_ search: ClaimSearch, wanted: Int, _ reader: RecordReader) async throws
        -> ClaimListing
    {
        try parties.requireOfficer(reader)
        var rest = try insurance.cases.ids(
            at: search.includes, where: { $0.isReceived && $0.isClaim(search.status) })[...]
        let words = IndexText.fold(search.words).split { $0.isWhitespace || $0 == "," }
        // The ledger has the status and the day. Only words and totals need a claim's file.
        let opens = !words.isEmpty || wanted == .max || rest.count <= Self.stepMax
        var listing = ClaimListing()
        while !rest.isEmpty, listing.claims.count < wanted {
            let some = try filed(rest.prefix(Self.stepMax))
            rest = rest.dropFirst(Self.stepMax)
            if opens {
                let found = try await matches(of: words, among: some, noting: &listing, reader)
                try fill(&listing, with: found[...], reader)
            } else {
                let kept = try some.filter { try !ledger.isErased($0.entry) }
                listing.claims += kept
                listing.erased += some.count - kept.count
            }
        }
        listing.isPartial = !opens || !rest.isEmpty
        if listing.isPartial { listing.totals = [:] }
        return listing
    }

    /// The other claims of a claim's patient, from any provider and under any of the patient's
    /// policies, newest first. They are earlier or later by their first day of service.
    func others(beside claim: ClaimView, _ reader: RecordReader) async throws
        -> (earlier: ClaimListing, later: ClaimListing)?
    {
        let (id, entry) = try ledger.entry(claim.id, isPolicy: false)
        guard let file = try await insurance.decider.file(id, entry) else { return nil }
        let insured = file.submission.insured
        let policies = try await insurance.policyRegister.signedPolicies(of: insured)
        var accounts = Set([file.usage.account, Account.name(of: insured, at: entry.member)])
        for policy in policies {
            accounts.insert("\(policy.id)")
            guard let holder = policy.file.insured else { continue }
            accounts.insert(Account.name(of: holder, at: policy.entry.member))
        }
        var ids = Set<Identifier>()
        for name in accounts {
            ids.formUnion(try await insurance.accountBook.account(name).claims.keys)
        }
        let entries = try ids.subtracting([id]).compactMap { other -> CaseEntry? in
            try state.overlay.insurance(other).map { (other, $0) }
        }
        var listings = (earlier: ClaimListing(), later: ClaimListing())
        let all = try await open(entries, noting: &listings.earlier)
            .sorted { $0.view.chronology > $1.view.chronology }
        let split = all.firstIndex { $0.view.chronology < claim.chronology } ?? all.count
        try fill(&listings.later, with: all[..<split], reader)
        try fill(&listings.earlier, with: all[split...], reader)
        return listings
    }

    /// A claim with its services, whether or not the patient still permits them. It must not be
    /// shown.
    private typealias Opened = (claim: CaseEntry, view: ClaimView)

    private func open(_ entries: [CaseEntry], noting listing: inout ClaimListing) async throws
        -> [Opened]
    {
        var all = [Opened]()
        for (id, entry) in entries {
            try Task.checkCancellation()
            guard let file = try await insurance.decider.file(id, entry) else {
                listing.erased += 1
                continue
            }
            let bill = file.submission.claim.content
            var view = try insurance.viewer.view(id, entry, claim: bill, outcome: file.outcome)
            view.claim = Data()
            all.append(((id, entry), view))
        }
        return all
    }

    private func listing(_ entries: [CaseEntry], _ reader: RecordReader) async throws
        -> ClaimListing
    {
        var listing = ClaimListing()
        let all = try await open(entries, noting: &listing)
        try fill(&listing, with: all[...], reader)
        return listing
    }

    private func matches(
        of words: [Substring], among entries: [CaseEntry], noting listing: inout ClaimListing,
        _ reader: RecordReader
    ) async throws -> [Opened] {
        let found = try await open(entries, noting: &listing).filter {
            $0.view.has(words, inServices: true)
        }
        // A match on a withheld service would reveal it.
        let byService = found.filter { !$0.view.has(words, inServices: false) }.map(\.claim)
        guard !byService.isEmpty else { return found }
        let withheld = try await insurance.withholder.withheldBills(
            among: byService, atMost: byService.count, from: reader)
        return found.filter { withheld[$0.claim.id] == nil }
    }

    private func fill(
        _ listing: inout ClaimListing, with all: ArraySlice<Opened>, _ reader: RecordReader
    ) throws {
        try parties.requireOfficer(reader)
        listing.claims += all.map(\.claim)
        for (_, view) in all where view.adjudication?.use == .claim {
            listing.totals[view.money(0).currency, default: ClaimTotal()].add(view)
        }
    }
}

extension ClaimView {
    fileprivate var chronology: (String, UInt64, String) {
        (adjudication?.lines.first?.day ?? "", submittedMs, id)
    }

    /// Whether each of some folded words occurs in it.
    fileprivate func has(_ words: [Substring], inServices: Bool) -> Bool {
        guard !words.isEmpty else { return true }
        let transfers = events.filter { $0.kind == .paid || $0.kind == .refunded }
        var texts = [patientName, provider] + transfers.compactMap(\.text)
        if inServices { texts += (adjudication?.lines ?? []).flatMap { [$0.code, $0.display] } }
        let text = IndexText.fold(texts.joined(separator: " "))
        // A short word, such as "ada", occurs in many hexadecimal numbers by chance.
        let numbers = [id, policy ?? ""]
        return words.allSatisfy { word in
            text.contains(word) || word.count >= 8 && numbers.contains { $0.hasPrefix(word) }
        }
    }
}
