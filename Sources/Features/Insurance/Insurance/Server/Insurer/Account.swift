import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract

/// The benefits used by the claims on one policy, or by those of one patient without a policy.
///
/// The ledger orders an account's decisions: the nth takes the nth turn token, which the contract
/// gives out once. So no decision can overlook an earlier one, and the tokens lead to all of the
/// account's claims. Without the insurer's key the tokens cannot be linked.
struct Account: Sendable {
    /// What a claim's file says about its account. The rest follows from its bill and outcome.
    struct Usage: Codable, Sendable {
        var account = ""
    }

    /// One claim's part.
    struct Part: Sendable {
        /// The version of the file from which it was read; 0 for none.
        var version: UInt32 = 0
        /// `nil` if the claim was erased, or has moved to a policy that was signed while it waited.
        var entry: AccountEntry?
        /// What the provider has received and not returned, and what the last decision grants.
        var paid: Int64 = 0
        var benefit: Int64 = 0
        var isCancelled = false
        /// The identities of the services that an officer cut or denied.
        var overruled: Set<String> = []
    }

    let name: String
    /// Decisions so far.
    var turns = 0
    var claims: [Identifier: Part] = [:]
    /// The claims, by their first decision.
    private(set) var order: [Identifier] = []

    init(name: String) { self.name = name }

    /// The name of the account of a provider's patient who has no policy.
    static func name(of insured: Insured, at provider: Data) -> String {
        "\(Hex.encode(provider)) \(insured.pseudonym)"
    }

    func nextTurn(_ key: InsuranceKey) -> Digest { key.token("turn", name, "\(turns)") }

    /// The insurer's token for one day of a service.
    func token(of identity: String, _ key: InsuranceKey) -> Digest {
        key.token("insured-service", name, identity)
    }

    mutating func include(_ id: Identifier) {
        guard claims[id] == nil else { return }
        claims[id] = Part()
        order.append(id)
    }

    /// Takes a claim's part from a version of its file.
    mutating func read(_ id: Identifier, from file: ClaimFile?, version: UInt32) throws {
        include(id)
        var part = Part(version: version)
        if let file, file.usage.account == name {
            let (content, outcome) = try file.decided
            part.entry = AccountEntry(id: "\(id)", content, outcome.adjudication)
            part.paid = outcome.events.paid
            part.benefit = outcome.adjudication.benefit
            for (line, result) in zip(content.lines, outcome.adjudication.lines)
            where content.use == .claim {
                let isLess = result.allowed < result.billed || result.writtenOff > 0
                let isCut = isLess && result.reasons.contains(.officer)
                if isCut || file.review?.isDenial == true {
                    part.overruled.formUnion(line.identities)
                }
            }
        }
        claims[id] = part
    }

    /// What only an officer may grant again, even if the claim that she decided was withdrawn.
    var overruled: Set<String> {
        var all = Set<String>()
        for id in order { all.formUnion(claims[id]?.overruled ?? Set<String>()) }
        return all
    }

    /// Adds all claims except `id` to `facts`.
    ///
    /// - Parameter replaced: the claim whose payments `id` takes over.
    func inform(_ facts: inout ClaimFacts, besides id: Identifier?, replaced: Identifier? = nil) {
        for other in order where other != id && other != replaced {
            guard let part = claims[other], let entry = part.entry else { continue }
            if !part.isCancelled { facts.add(entry) }
            if part.paid > (part.isCancelled ? 0 : part.benefit) { facts.unrefunded.append(entry) }
        }
    }
}

/// An insurer's in-memory cache of accounts. It is dropped when it is full, and after an erasure.
struct AccountCache {
    /// Some tens of megabytes.
    static let entriesMax = 10_000

    var accounts: [String: Account] = [:]
    /// Claims by provider and day of service, since the node started.
    var volumes: [String: Int] = [:]
}

/// Keeps the insurer's accounts current, by following their turn tokens on the ledger.
struct AccountBook: InsurancePart {
    let insurance: InsuranceService

    /// An account as of the ledger's newest block.
    func account(_ name: String) async throws -> Account {
        var account = insurance.accounts.withLock { $0.accounts[name] } ?? Account(name: name)
        let key = try store.key
        while let id = try state.overlay.claim(holding: account.nextTurn(key)) {
            account.include(id)
            account.turns += 1
        }
        for (id, known) in account.claims {
            guard let entry = try state.overlay.insurance(id) else { continue }
            if entry.fileVersion != known.version {
                let file = try await insurance.decider.file(id, entry)
                try account.read(id, from: file, version: entry.fileVersion)
            }
            account.claims[id]?.isCancelled = entry.status == .cancelled
        }
        remember(account)
        return account
    }

    func remember(_ account: Account) {
        insurance.accounts.withLock { cache in
            if cache.accounts.count >= AccountCache.entriesMax { cache.accounts = [:] }
            cache.accounts[account.name] = account
        }
    }

    /// How many claims a provider has sent before for a day.
    func countClaim(of provider: String, on day: String) -> Int {
        insurance.accounts.withLock { cache in
            if cache.volumes.count >= AccountCache.entriesMax { cache.volumes = [:] }
            defer { cache.volumes["\(provider) \(day)", default: 0] += 1 }
            return cache.volumes["\(provider) \(day)"] ?? 0
        }
    }
}
