import CairnKit

/// What a line takes from one line of an authorisation.
package struct Draw: Sendable, Equatable, Codable {
    /// The id of the request that was granted.
    package let authorisation: String
    /// The sequence of the request's line.
    package let line: Int
    /// Thousandths of a unit.
    package let thousandths: Int64
    /// Of the allowed amount, in minor units.
    package internal(set) var amount: Int64
}

/// What is left of a policy's authorisations.
package struct Authorisations {
    /// An authorised line.
    package struct Grant: Sendable {
        package let id: String
        package let line: Int
        package let code: String
        /// The days on which it is valid, where the request states them.
        package let firstDay, lastDay: String?
        package var thousandths: Int64
        /// `Int64.max` for a line without a price.
        package var amount: Int64
        /// What was authorised before any use, which gives the price of a unit.
        let whole: (thousandths: Int64, amount: Int64)

        /// The most that is paid for so many units. Their price is rounded up.
        fileprivate func amountMax(thousandths units: Int64) -> Int64 {
            let all = Int128(whole.thousandths)
            return min(amount, Int64((Int128(whole.amount) * Int128(units) + all - 1) / all))
        }

        fileprivate func endsBefore(_ other: Grant) -> Bool {
            guard let lastDay else { return false }
            return other.lastDay.map { lastDay < $0 } ?? true
        }

        fileprivate var isLeft: Bool { thousandths > 0 && amount > 0 }

        fileprivate mutating func reduce(thousandths units: Int64, amount used: Int64) {
            thousandths = max(0, thousandths - units)
            amount = max(0, amount - used)
        }
    }

    /// A draw of another claim.
    struct Use: Sendable {
        let draw: Draw
        let line: ClaimLine
        /// How many of the policy's grants are older than that claim.
        var earlierGrants = 0
    }

    /// A use that a release up to 0.8.0 recorded, which names only the authorised code.
    struct UnnamedDraw: Sendable {
        let code: String
        let thousandths, amount: Int64
    }

    /// Oldest first.
    package private(set) var grants: [Grant]

    package init(_ facts: ClaimFacts) {
        grants = facts.grants
        take(facts.draws.map(\.draw))
        // What was drawn on a corrected or cancelled authorisation counts against those after it.
        for use in facts.draws where index(of: use.draw) == nil {
            var line = use.line
            line.quantity = ExactDecimal(use.draw.thousandths, places: 3)
            let later: [String] = facts.grants.dropFirst(use.earlierGrants).map(\.id)
            let moved = draws(for: line, allowed: use.draw.amount, named: later, inPart: true)
            take(moved.filter { later.contains($0.authorisation) })
        }
        for draw in facts.unnamedDraws {
            guard let index = grants.firstIndex(where: { $0.code == draw.code && $0.isLeft }) else {
                continue
            }
            grants[index].reduce(thousandths: draw.thousandths, amount: draw.amount)
        }
    }

    func knows(_ id: String) -> Bool { grants.contains { $0.id == id } }

    /// The code under which a line's service was authorised.
    func code(of draw: Draw) -> String? { index(of: draw).map { grants[$0].code } }

    /// As much of a line's units and allowed amount as is still authorised: by those that the claim
    /// names for this service, else by any. The one that ends first is used first, then the oldest.
    ///
    /// - Parameter inPart: whether an authorisation counts that has only some of the line's days.
    func draws(for line: ClaimLine, allowed: Int64, named: [String], inPart: Bool = false)
        -> [Draw]
    {
        let start = inPart ? line.lastDay : line.day
        let end = inPart ? line.day : line.lastDay
        let matching = grants.filter { grant in line.codes.contains { $0.code == grant.code } }
            .sorted { $0.endsBefore($1) }
        let chosen = matching.filter { named.contains($0.id) }
        var units = max(1, line.thousandths)
        var rest = allowed
        var draws = [Draw]()
        for grant in chosen.isEmpty ? matching : chosen where grant.isLeft && units > 0 {
            guard start >= (grant.firstDay ?? start), end <= (grant.lastDay ?? end) else {
                continue
            }
            let taken = min(units, grant.thousandths)
            let price = Int64(Int128(rest) * Int128(taken) / Int128(units))
            draws.append(
                Draw(
                    authorisation: grant.id, line: grant.line, thousandths: taken,
                    amount: min(price, grant.amountMax(thousandths: taken))))
            units -= taken
            rest -= price
        }
        return draws
    }

    mutating func take(_ draws: [Draw]) {
        for draw in draws {
            guard let index = index(of: draw) else { continue }
            grants[index].reduce(thousandths: draw.thousandths, amount: draw.amount)
        }
    }

    private func index(of draw: Draw) -> Int? {
        grants.firstIndex { $0.id == draw.authorisation && $0.line == draw.line }
    }
}
