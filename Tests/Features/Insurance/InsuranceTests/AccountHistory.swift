import TestSupport

/// A random policy with its authorisations and claims, around one New Year.
struct AccountHistory: CustomStringConvertible {
    typealias Line = AccountModel.Line

    var terms: AccountModel.Terms
    var grants: [AccountModel.Grant] = []
    var claims: [[Line]] = []

    /// Of a unit of physiotherapy, in a history whose order does not matter.
    private static let physioPrice = 80_00

    /// - Parameter isOrderFree: whether each year's totals must be the same in any order of the
    ///   claims. Then nothing is rounded or billed twice, all services share their cost alike,
    ///   and an authorisation serves one year.
    init(isOrderFree: Bool, using random: inout SeededGenerator) {
        let newYear = AccountModel.newYear
        let start = max(0, Int.random(in: -12..<newYear, using: &random))
        let end = min(AccountModel.days.upperBound, Int.random(in: newYear...32, using: &random))
        terms = AccountModel.Terms(
            deductible: 100_00 * Int.random(in: 0...3, using: &random),
            limit: 800_00 << Int.random(in: 0...2, using: &random),
            percent: 10 * Int.random(in: 0...3, using: &random), covered: start...end)
        if isOrderFree {
            let units = Int.random(in: 1...6, using: &random)
            let days = newYear...AccountModel.days.upperBound
            grants = [.init(units: units, amount: units * Self.physioPrice, days: days)]
        } else {
            if Int.random(in: 0..<4, using: &random) == 0 { terms.copay = 25_00 }
            if Int.random(in: 0..<6, using: &random) == 0 { terms.deathDay = newYear + 2 }
            for _ in 0..<Int.random(in: 0...2, using: &random) {
                let units = Int.random(in: 1...6, using: &random)
                let amount = units * Int.random(in: 40_00...120_00, using: &random)
                let first = Int.random(in: 4...newYear, using: &random)
                let isDated = Bool.random(using: &random)
                let days: ClosedRange<Int>? = isDated ? first...(first + 6) : nil
                grants.append(.init(units: units, amount: amount, days: days))
            }
        }
        for number in 0..<Int.random(in: 3...4, using: &random) {
            var claim: [Line] = []
            for place in 0..<Int.random(in: 1...2, using: &random) {
                var line = Self.line(isOrderFree: isOrderFree, using: &random)
                if isOrderFree { line.site = 2 * number + place }
                claim.append(line)
            }
            claims.append(claim)
        }
    }

    private static func line(isOrderFree: Bool, using random: inout SeededGenerator) -> Line {
        let services: [AccountModel.Service] = [
            .care, .care, .physio, .physio, .scan, .spa, isOrderFree ? .care : .ward,
        ]
        let service = services[Int.random(in: services.indices, using: &random)]
        let first = Int.random(in: 5...13, using: &random)
        var line = Line(
            service: service, days: first...first, units: 1, unitPrice: physioPrice,
            site: Int.random(in: 0..<3, using: &random) / 2)
        line = corrected(line, using: &random)
        if !isOrderFree { line.unitPrice += Int.random(in: -9_99...40_00, using: &random) }
        return line
    }

    /// The same service from the same day, with another end, quantity and price.
    static func corrected(_ line: Line, using random: inout SeededGenerator) -> Line {
        var line = line
        let first = line.days.lowerBound
        line.days = first...(first + Int.random(in: 0...5, using: &random))
        line.units = Int.random(in: 1...3, using: &random)
        if line.service != .physio {
            line.unitPrice = 1_00 * Int.random(in: 10...150, using: &random)
        }
        return line
    }

    /// With a line for each day, in any order.
    func splitIntoLines(using random: inout SeededGenerator) -> AccountHistory {
        var history = self
        for (number, claim) in claims.enumerated() {
            let lines: [Line] = AccountModel.eachDay(of: claim).map { $0.line }
            history.claims[number] = lines.shuffled(using: &random)
        }
        return history
    }

    /// With a claim for each day of each line.
    var splitIntoClaims: AccountHistory {
        var history = self
        history.claims = claims.flatMap { AccountModel.eachDay(of: $0) }.map { [$0.line] }
        return history
    }

    var description: String {
        let policy =
            "policy for \(Self.words(terms.covered)): \(terms.plan("random"))"
            + (terms.deathDay.map { "; she dies on \(Self.date($0))" } ?? "")
        let authorised: [String] = grants.map { grant in
            let days = grant.days.map(Self.words) ?? "any day"
            return "authorised: \(grant.units) PHYSIO for \(Self.decimal(grant.amount)), \(days)"
        }
        let billed: [String] = claims.enumerated().map { "claim \($0): \(Self.words(of: $1))" }
        return ([policy] + authorised + billed).joined(separator: "\n")
    }

    static func words(of claim: [Line]) -> String {
        claim.map { line -> String in
            "\(line.service.rawValue) at site \(line.site), \(words(line.days)), "
                + "\(line.units) a day at \(decimal(line.unitPrice))"
        }.joined(separator: "; ")
    }

    private static func words(_ days: ClosedRange<Int>) -> String {
        "\(date(days.lowerBound)) to \(date(days.upperBound))"
    }

    static func date(_ day: Int) -> String {
        let ofJanuary = day - AccountModel.newYear + 1
        return ofJanuary < 1 ? "2024-12-\(31 + ofJanuary)" : "2025-01-\(twoDigits(ofJanuary))"
    }

    static func decimal(_ cents: Int) -> String { "\(cents / 100).\(twoDigits(cents % 100))" }

    private static func twoDigits(_ number: Int) -> String { "\(number / 10)\(number % 10)" }

    /// The elements of a Claim's item.
    fileprivate static func item(
        _ service: AccountModel.Service, _ days: ClosedRange<Int>, units: Int, amount: Int
    ) -> String {
        let first = date(days.lowerBound)
        let last = date(days.upperBound)
        let when =
            first == last
            ? #""servicedDate":"\#(first)""#
            : #""servicedPeriod":{"start":"\#(first)","end":"\#(last)"}"#
        return """
            "productOrService":{"coding":[{"code":"\(service.rawValue)"}]},\(when),\
            "quantity":{"value":\(units)},"net":{"value":\(decimal(amount)),"currency":"USD"}
            """
    }
}

extension AccountModel.Terms {
    /// As a plan's file.
    func plan(_ id: String) -> String {
        let decimal = AccountHistory.decimal
        return """
            {"id":"\(id)","currency":"USD","deductible":\(decimal(deductible)),\
            "annualLimit":\(decimal(limit)),\
            "copayment":{"amount":\(decimal(copay)),"percent":\(percent)},"services":[\
            {"code":"SCAN","tariff":\(decimal(AccountModel.tariff))},\
            {"code":"WARD","deductible":false,\
            "copayment":{"amount":\(decimal(AccountModel.wardCopay))}},\
            {"code":"PHYSIO","priorAuthorisation":true},{"code":"SPA","coverage":"excluded"}],\
            "review":{"quantity":\(AccountModel.unitsMax),"patientClaimsPerDay":100}}
            """
    }
}

extension AccountModel.Line {
    /// As a Claim's item.
    var item: String {
        let quantity = units * days.count
        return AccountHistory.item(service, days, units: quantity, amount: quantity * unitPrice)
            + #","bodySite":{"coding":[{"code":"S\#(site)"}]}"#
    }
}

extension AccountModel.Grant {
    /// As the item of a request for it.
    var item: String {
        let asked = AccountModel.newYear...AccountModel.newYear
        return AccountHistory.item(.physio, days ?? asked, units: units, amount: amount)
    }
}
