/// A policy's account as docs/reference/insurance-plans.md describes it, one day of one service at
/// a time. Amounts are cents, and days are numbers. It shares no code with the product.
struct AccountModel {
    enum Service: String, CaseIterable {
        case care = "CARE"
        /// It has a tariff.
        case scan = "SCAN"
        /// It has a fixed co-payment of its own, and no deductible.
        case ward = "WARD"
        /// It needs an authorisation.
        case physio = "PHYSIO"
        /// It is excluded.
        case spa = "SPA"
    }

    struct Terms {
        var deductible, limit, percent: Int
        /// Paid once for each claim.
        var copay = 0
        var covered: ClosedRange<Int>
        var deathDay: Int?
    }

    /// So many units on each of its days.
    struct Line {
        var service: Service
        var days: ClosedRange<Int>
        var units, unitPrice: Int
        var site = 0
    }

    /// An authorisation of physiotherapy, for certain days or for any.
    struct Grant {
        var units, amount: Int
        var days: ClosedRange<Int>?
    }

    /// Who bears what was billed.
    struct Shares: Equatable {
        var benefit = 0
        var deductible = 0
        var copay = 0
        var uncovered = 0
        var writtenOff = 0

        mutating func add(_ other: Shares) {
            benefit += other.benefit
            deductible += other.deductible
            copay += other.copay
            uncovered += other.uncovered
            writtenOff += other.writtenOff
        }
    }

    /// What a claim gets, once an officer has accepted whatever the rules propose.
    struct Verdict {
        var lines: [Shares] = []
        /// No day is accepted.
        var isDenied = true
        /// A day that could be paid is suspect, so an officer must look.
        var mustWait = false
        /// Some day is suspect. Otherwise the rules must decide.
        var mayWait = false
    }

    static let days = 0...19
    /// The day that is 1 January.
    static let newYear = 10
    static let tariff = 60_00
    static let wardCopay = 10_00
    /// The most units of a service on one day that need no officer.
    static let unitsMax = 4

    let terms: Terms
    /// What is left of each, oldest first.
    private(set) var grants: [Grant]
    /// Of the old year and the new.
    private(set) var years = [Shares(), Shares()]
    /// Of a unit, for each authorisation.
    private let prices: [Int]
    private var taken: Set<String> = []
    private var acceptedUnits: [String: Int] = [:]
    private var billedUnits: [String: Int] = [:]

    init(_ terms: Terms, grants: [Grant]) {
        self.terms = terms
        self.grants = grants
        prices = grants.map { $0.amount / $0.units }
    }

    /// A line for each day, with the place of the line that bills it: by day, service and amount.
    static func eachDay(of claim: [Line]) -> [(place: Int, line: Line)] {
        var all: [(place: Int, line: Line)] = []
        for (place, whole) in claim.enumerated() {
            for day in whole.days {
                var line = whole
                line.days = day...day
                all.append((place: place, line: line))
            }
        }
        func rank(_ line: Line) -> (Int, String, Int, Int, Int) {
            let amount = line.units * line.unitPrice
            return (line.days.lowerBound, line.service.rawValue, line.site, amount, line.units)
        }
        return all.sorted { rank($0.line) < rank($1.line) }
    }

    @discardableResult
    mutating func enter(_ claim: [Line]) -> Verdict {
        var verdict = Verdict(lines: claim.map { _ in Shares() })
        var copayLeft = terms.copay
        var seen: Set<String> = []
        for (place, line) in Self.eachDay(of: claim) {
            let day = line.days.lowerBound
            let volume = "\(line.service) \(day)"
            let service = "\(volume) \(line.site)"
            var shares = Shares(writtenOff: line.units * line.unitPrice)
            var isAccepted = false
            let isSuspect = !terms.covered.contains(day) || day > (terms.deathDay ?? day)
            if seen.insert(service).inserted, !taken.contains(service) {
                if !isSuspect || line.service == .spa {
                    (shares, isAccepted) = settle(line, on: day, copayLeft: &copayLeft)
                } else if line.service != .physio {
                    verdict.mustWait = true
                }
            }
            billedUnits[volume, default: 0] += line.units
            if isSuspect || billedUnits[volume, default: 0] > Self.unitsMax {
                verdict.mayWait = true
            }
            if isAccepted {
                verdict.isDenied = false
                taken.insert(service)
                acceptedUnits[volume, default: 0] += line.units
                if acceptedUnits[volume, default: 0] > Self.unitsMax { verdict.mustWait = true }
            }
            verdict.lines[place].add(shares)
        }
        return verdict
    }

    /// One day that is no duplicate: its shares, and whether it is accepted.
    private mutating func settle(_ line: Line, on day: Int, copayLeft: inout Int) -> (Shares, Bool)
    {
        let billed = line.units * line.unitPrice
        var allowed = billed
        var grantsLeft = grants
        switch line.service {
        case .spa: return (Shares(uncovered: billed), false)
        case .scan: allowed = min(billed, line.units * Self.tariff)
        case .physio: allowed = draw(line, on: day, from: &grantsLeft)
        case .care, .ward: break
        }
        let year = day < Self.newYear ? 0 : 1
        var shares = Shares(writtenOff: billed - allowed)
        if line.service == .ward {
            shares.copay = min(allowed, Self.wardCopay)
        } else {
            shares.deductible = min(allowed, terms.deductible - years[year].deductible)
            let fixed = min(allowed - shares.deductible, copayLeft)
            copayLeft -= fixed
            let rest = allowed - shares.deductible - fixed
            shares.copay = fixed + (rest * terms.percent + 50) / 100
        }
        let owed = allowed - shares.deductible - shares.copay
        shares.benefit = min(owed, terms.limit - years[year].benefit)
        shares.uncovered = owed - shares.benefit
        years[year].add(shares)
        let isBeyondLimit = owed > 0 && shares.benefit == 0 && shares.deductible == 0
        guard allowed > 0, !isBeyondLimit else { return (shares, false) }
        grants = grantsLeft
        return (shares, true)
    }

    /// Takes a day's units from the authorisations that end first; gives what they allow.
    private func draw(_ line: Line, on day: Int, from grants: inout [Grant]) -> Int {
        var wanted = line.units
        var allowed = 0
        let ends: [Int] = grants.map { $0.days?.upperBound ?? Int.max }
        for index in ends.indices.sorted(by: { ends[$0] < ends[$1] }) {
            let grant = grants[index]
            guard grant.amount > 0, grant.days?.contains(day) != false else { continue }
            let units = min(wanted, grant.units)
            let amount = min(units * min(line.unitPrice, prices[index]), grant.amount)
            grants[index].units -= units
            grants[index].amount -= amount
            wanted -= units
            allowed += amount
        }
        return allowed
    }
}
