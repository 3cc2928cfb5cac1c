/// The SMART App Launch 2.2 scopes that an application requested and this node supports.
///
/// Unknown scopes are not granted, and the response lists the granted ones.
package struct AskedScopes: Hashable, Sendable {
    /// The most scopes per token, since each access decision checks all of them.
    package static let grantsMax = 128

    /// On whose behalf the scopes are requested.
    package enum Context: Hashable, Sendable {
        /// A user who authorizes an application, with an optional launch patient and `fhirUser`
        /// resource.
        case person(patient: String?, profile: String? = nil)
        /// A backend service without a user.
        case service
    }

    /// The scopes that are granted, as the application wrote them.
    package private(set) var words: [String] = []
    package private(set) var grants: [TokenScope.Grant] = []
    /// Whether the application gets refresh tokens.
    package private(set) var isRefreshable = false
    /// Whether `offline_access` was granted.
    package private(set) var isOffline = false
    /// Whether `openid` was granted.
    package private(set) var isIdentified = false
    /// Whether `fhirUser` was granted.
    package private(set) var isProfiled = false

    /// Parses a space-separated scope list.
    ///
    /// - Parameter isSearch: whether the node supports the search filter of a scope.
    package init(
        _ text: String, for context: Context,
        isSearch: (_ type: String, _ query: String) -> Bool = { _, _ in false }
    ) {
        let all = text.split(separator: " ")
        if case .person = context { isIdentified = all.contains("openid") }
        var seen = Set<Substring>()
        for word in all where seen.insert(word).inserted {
            if take(word, context, isSearch) { words.append(String(word)) }
        }
    }

    private mutating func take(
        _ word: Substring, _ context: Context, _ isSearch: (String, String) -> Bool
    ) -> Bool {
        let grant = TokenScope.Grant(word).flatMap { grant in
            grant.query.map { isSearch(grant.type, $0) } ?? true ? grant : nil
        }
        guard case .person(let patient, let profile) = context else {
            return add(grant, of: ["system"])
        }
        switch word {
        case "launch", "launch/patient", "launch/encounter": return patient != nil
        case "openid": return true
        case "fhirUser":
            isProfiled = isIdentified && profile != nil
            return isProfiled
        case "online_access", "offline_access":
            isRefreshable = true
            isOffline = isOffline || word == "offline_access"
            return true
        default:
            return add(grant, of: patient == nil ? ["user"] : ["user", "patient"])
        }
    }

    private mutating func add(_ grant: TokenScope.Grant?, of contexts: Set<String>) -> Bool {
        guard let grant, contexts.contains(grant.context), grants.count < AskedScopes.grantsMax
        else { return false }
        grants.append(grant)
        return true
    }
}

extension TokenScope.Grant {
    /// Reads one scope, of version 1 (`user/Patient.read`) or 2 (`user/Patient.rs`). One of version
    /// 2 may have a search behind it where it is for reading; `nil` for anything else.
    package init?(_ word: Substring) {
        let halves = word.split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        let parts = halves[0].split(separator: "/", omittingEmptySubsequences: false)
        guard parts.count == 2, ["patient", "user", "system"].contains(parts[0]) else { return nil }
        let what = parts[1].split(separator: ".", omittingEmptySubsequences: false)
        guard what.count == 2, what[0] == "*" || TokenScope.Grant.isType(what[0]) else {
            return nil
        }
        let query = halves.count > 1 ? String(halves[1]) : nil
        let interactions: TokenScope.Interactions
        switch what[1] {
        case "read" where query == nil: interactions = .reading
        case "write": interactions = .writing
        case "*": interactions = [.reading, .writing]
        default:
            guard let letters = TokenScope.Interactions(letters: what[1]) else { return nil }
            interactions = letters
        }
        // Filters are for reads only: a write would have to match both before and after.
        guard query == nil || (interactions.isSubset(of: .reading) && what[0] != "*") else {
            return nil
        }
        self.init(
            context: String(parts[0]), type: String(what[0]), interactions: interactions,
            query: query)
    }

    private static func isType(_ name: Substring) -> Bool {
        (1...64).contains(name.utf8.count)
            && name.utf8.allSatisfy { (0x41...0x5a).contains($0) || (0x61...0x7a).contains($0) }
    }
}

extension TokenScope.Interactions {
    private static let letters: [(letter: Character, interaction: Self)] = [
        ("c", .create), ("r", .read), ("u", .update), ("d", .delete), ("s", .search),
    ]

    /// As a scope of version 2 writes them.
    package var text: String {
        String(Self.letters.filter { contains($0.interaction) }.map(\.letter))
    }

    /// Reads letters of `cruds`: at least one, each once, in this order.
    fileprivate init?(letters text: Substring) {
        let found = Self.letters.filter { text.contains($0.letter) }
        guard !found.isEmpty, String(found.map(\.letter)) == text else { return nil }
        self.init(found.map(\.interaction))
    }
}
