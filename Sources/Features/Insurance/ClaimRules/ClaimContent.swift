package import CairnKit

/// What adjudication reads of a FHIR Claim.
package struct ClaimContent: Sendable {
    /// `Claim.use`.
    package enum Use: String, Sendable, Codable { case claim, preauthorization, predetermination }

    /// The limit of an X12 institutional claim, the largest kind.
    package static let linesMax = 999
    /// The days of all lines together. Each takes up to three of a claim's 4,096 ledger tokens.
    static let lineDaysMax = 1_365
    private static let measures: Set<String> = [
        "ml", "cc", "g", "gram", "grams", "puff", "puffs", "doses", "drops", "sprays",
    ]
    /// The extension in which the provider's node names the drug of `Claim.prescription`. The
    /// prescription's id is not stable: it depends on how the prescription arrived.
    package static let drugExtension = "urn:cairn:prescribed-drug"

    package let use: Use
    /// The code of `Claim.type`, such as `pharmacy`.
    package let type: String
    package let currency: String
    /// `Claim.total`.
    package let total: Int64?
    package private(set) var lines: [ClaimLine] = []
    /// Whether another coverage pays before the focal one.
    package let isSecondary: Bool
    /// The authorisations that the focal coverage names.
    package let preAuthRefs: [String]
    /// The sum of the lines that have a price.
    private(set) var linesTotal: Int64 = 0
    /// Whether an amount had a fraction of the minor unit.
    private(set) var isRounded = false

    /// The sum of the lines.
    package var billed: Int64 { lines.reduce(0) { $0 + $1.billed } }

    /// The earliest day of its lines.
    package var firstDay: String { lines.map(\.day).min() ?? "" }

    /// - Parameter defaultCurrency: for a claim that names none.
    package init(_ claim: JSONView, defaultCurrency: String = "USD") throws(RuleError) {
        guard claim["resourceType"]?.isString("Claim") == true else {
            throw RuleError("expected a Claim resource")
        }
        guard let use = Use(rawValue: claim["use"]?.string ?? "claim") else {
            throw RuleError("Claim.use must be claim, preauthorization or predetermination")
        }
        let items = claim.items("item")
        guard (1...Self.linesMax).contains(items.count) else {
            throw RuleError("Claim.item has \(items.count) lines; expected 1 to \(Self.linesMax)")
        }
        self.use = use
        type = ServiceCode.all(in: claim["type"]).first?.code.lowercased() ?? ""
        currency = try Self.currency(of: claim, items) ?? defaultCurrency
        let focal = Self.focalInsurance(of: claim)
        let order = claim.items("insurance").compactMap { Self.integer($0["sequence"]) }
        isSecondary = order.contains { $0 < Self.integer(focal?["sequence"]) ?? 0 }
        preAuthRefs = focal?.strings("preAuthRef") ?? []
        let stated = try Self.minor(claim["total"], "Claim.total", currency)
        total = stated?.value
        isRounded = stated?.isExact == false
        var sequences: Set<Int> = []
        for (index, item) in items.enumerated() {
            let line = try line(item, index: index, of: claim)
            guard sequences.insert(line.sequence).inserted else {
                throw RuleError("Claim.item has the sequence \(line.sequence) twice")
            }
            lines.append(line)
        }
        linesTotal = billed
        guard linesTotal <= Money.minorMax else {
            throw RuleError("the lines add up to more than \(money(Money.minorMax))")
        }
        identify(items, of: claim)
    }

    /// The entry of `Claim.insurance` that is to pay.
    package static func focalInsurance(of claim: JSONView) -> JSONView? {
        let all = claim.items("insurance")
        return all.first { $0["focal"]?.bool == true } ?? all.first
    }

    /// An amount in this claim's currency.
    package func money(_ minor: Int64) -> Money { Money(minor: minor, currency: currency) }

    /// The benefit for each line, by sequence, in another insurer's completed ClaimResponse.
    package func benefits(in response: JSONView) -> [Int: Int64]? {
        guard response["outcome"]?.isString("queued") == false else { return nil }
        func benefit(_ entries: [JSONView]) -> Int64? {
            let entry = entries.first {
                ServiceCode.all(in: $0["category"]).matches(.init("benefit"))
            }
            return (try? Self.minor(entry?["amount"], "amount", currency))?.value
        }
        var paid: [Int: Int64] = [:]
        for item in response.items("item") {
            guard let sequence = Self.integer(item["itemSequence"]) else { continue }
            paid[sequence] = benefit(item.items("adjudication"))
        }
        guard paid.isEmpty else { return paid }
        return benefit(response.items("total")).map(spread)
    }

    /// Divides an amount for the whole claim among its lines, by sequence.
    package func spread(_ amount: Int64) -> [Int: Int64] {
        let parts = Money.allocate(max(0, min(amount, billed)), by: lines.map(\.billed))
        return Dictionary(uniqueKeysWithValues: zip(lines.map(\.sequence), parts))
    }

    /// Assigns the unpriced remainder of the total to the first line without a price, and sets the
    /// `identities` of each billed line.
    private mutating func identify(_ items: [JSONView], of claim: JSONView) {
        if let total, total > linesTotal, let index = lines.firstIndex(where: { !$0.isPriced }) {
            lines[index].billed = total - linesTotal
        }
        let order = Self.prescribed(in: claim)
        let dispenses = claim.items("supportingInfo").compactMap { info -> (Int?, String)? in
            info.reference("valueReference")?.id(ofType: "MedicationDispense").map {
                (Self.integer(info["sequence"]), $0)
            }
        }
        let lineDays = lines.filter { $0.billed > 0 }.reduce(0) { $0 + $1.dayCount }
        var repeats: [String: Int] = [:]
        for (index, line) in lines.enumerated() where line.billed > 0 {
            var code = line.code
            // An unpriced line without a drug code names the visit, but bills the drug prescribed
            // at that visit.
            if let order, !line.isPriced, !line.codes.contains(where: \.isDrug) {
                code = "prescription \(order)"
            }
            // A dispense is billed once, whatever date the line has.
            let named = items[index].items("informationSequence").map(Self.integer)
            let cited = dispenses.filter { named.isEmpty || named.contains($0.0) }
            let isDrug = type == "pharmacy" || line.codes.contains(where: \.isDrug)
            let dispense: String? = cited.count == 1 && isDrug ? "dispense \(cited[0].1)" : nil
            let hasDays = dispense == nil && line.dayCount > 1
            let count = hasDays && lineDays <= Self.lineDaysMax ? line.dayCount : 1
            let startMs = line.period.start.flatMap(Instant.parse)
            for offset in 0..<count {
                let when = dispense ?? ServiceDay.adding(offset, to: line.day)
                var identity = Self.joined([code, when, line.marks.site])
                if line.marks.isRepeat {
                    let laterMs = Int64(offset) * Duration.days(1).signedMs
                    identity += " repeat \(startMs.map { $0 + laterMs } ?? 0)"
                    repeats[identity, default: 0] += 1
                    identity += " \(repeats[identity, default: 0])"
                }
                lines[index].identities.append(identity)
            }
            let mark = line.marks.isRepeat ? "repeat" : ""
            lines[index].kind = Self.joined([code, dispense ?? "", line.marks.site, mark])
            let isDaily = count > 1 && use != .preauthorization && line.dividesByDay
            lines[index].isDaily = isDaily
            let spansYears = line.day.prefix(4) != line.lastDay.prefix(4)
            if hasDays && count == 1 || spansYears && !isDaily { lines[index].isUnclear = true }
        }
    }

    private static func joined(_ parts: [String]) -> String {
        parts.map { "\($0.utf8.count):\($0)" }.joined()
    }

    /// The drug of the claim's prescription, else the prescription's id.
    private static func prescribed(in claim: JSONView) -> String? {
        let drug = claim.extensions(drugExtension).first
        if let code = ServiceCode.all(in: drug?["valueCodeableConcept"]).first { return code.code }
        let name = claim["prescription"].flatMap { $0["reference"] ?? $0["identifier"]?["value"] }
        return name?.string?.split { $0 == "/" || $0 == ":" }.prefix { $0 != "_history" }.last
            .map(String.init)
    }

    private mutating func line(
        _ item: JSONView, index: Int, of claim: JSONView
    ) throws(RuleError) -> ClaimLine {
        let path = "Claim.item[\(index)]"
        let codes = ServiceCode.all(in: item["productOrService"])
        guard let code = codes.first?.code, !code.isEmpty else {
            throw RuleError("\(path).productOrService needs a code or a text")
        }
        guard let sequence = item["sequence"] == nil ? index + 1 : Self.integer(item["sequence"])
        else { throw RuleError("\(path).sequence must be a positive whole number") }
        let (start, end) = Self.dates(of: item, in: claim)
        guard let day = ServiceDay.first(of: start ?? end ?? claim["created"]?.string) else {
            throw RuleError("\(path) needs a date such as 2025-03-01 in servicedDate")
        }
        let computed = try product(item, path)
        let price = try price(item, path)
        let quantity =
            try Self.number(item["quantity"]?["value"], path + ".quantity") ?? ExactDecimal(1)
        // One service with the time at which it began needs no end.
        let isMoment = end == nil && ServiceDay.namesTime(start) && quantity <= ExactDecimal(1)
        let last: String? = isMoment ? day : ServiceDay.last(of: end)
        let period = item["servicedPeriod"]
        return ClaimLine(
            sequence: sequence, display: ServiceCode.words(of: item["productOrService"]) ?? code,
            day: day, lastDay: max(day, last ?? day), billed: price ?? 0, codes: codes,
            categories: ServiceCode.all(in: item["category"]) + [ServiceCode(type)],
            quantity: quantity,
            isMeasured: Self.measures.contains(
                item.quantity("quantity")?.unitText?.lowercased() ?? ""),
            isPriced: price != nil, computed: computed,
            marks: ServiceMarks(item, isDental: type == "oral"),
            period: (start: period?["start"]?.string, end: period?["end"]?.string),
            isUnclear: start == nil || (last ?? "") < day)
    }

    /// When a line's service began and ended, by the first element that dates it.
    private static func dates(of item: JSONView, in claim: JSONView) -> (String?, String?) {
        if let date = item["servicedDate"]?.string { return (date, date) }
        let start = item["servicedPeriod"]?["start"]?.string
        let end = item["servicedPeriod"]?["end"]?.string
        if start != nil || end != nil { return (start, end) }
        if let date = procedureDate(of: item, in: claim)?.string { return (date, date) }
        guard let from = claim["billablePeriod"]?["start"]?.string else { return (nil, nil) }
        return (from, claim["billablePeriod"]?["end"]?.string)
    }

    /// `net`, else the product of quantity, unit price and factor, else the sum of the details.
    private mutating func price(_ item: JSONView, _ path: String) throws(RuleError) -> Int64? {
        if let net = try Self.minor(item["net"], path + ".net", currency) {
            isRounded = isRounded || !net.isExact
            return net.value
        }
        if let product = try product(item, path) { return product }
        var sum: Int64?
        for detail in item.items("detail") + item.items("subDetail") {
            guard let part = try price(detail, path + ".detail") else { continue }
            guard part <= Money.minorMax - (sum ?? 0) else { throw Self.tooLarge(path) }
            sum = (sum ?? 0) + part
        }
        return sum
    }

    private func product(_ item: JSONView, _ path: String) throws(RuleError) -> Int64? {
        guard let price = try Self.number(item["unitPrice"]?["value"], path + ".unitPrice")
        else { return nil }
        let quantity = try Self.number(item["quantity"]?["value"], path + ".quantity")
        let factor = try Self.number(item["factor"], path + ".factor")
        guard
            let product = price.times(quantity ?? ExactDecimal(1))?.times(
                factor ?? ExactDecimal(1))?
                .rounded(places: Money.places(of: currency))
        else { throw Self.tooLarge(path) }
        return product.value
    }

    private static func procedureDate(of item: JSONView, in claim: JSONView) -> JSONView? {
        guard let sequence = integer(item.items("procedureSequence").first) else { return nil }
        return claim["procedure"]?.elements.first { integer($0["sequence"]) == sequence }?["date"]
    }

    private static func currency(
        of claim: JSONView, _ items: [JSONView]
    ) throws(RuleError) -> String? {
        let details = items.flatMap { $0.items("detail") }
        let parts = items + details + details.flatMap { $0.items("subDetail") }
        let amounts = [claim["total"]] + parts.flatMap { [$0["net"], $0["unitPrice"]] }
        var codes: Set<String> = []
        for text in Set(amounts.compactMap { $0?["currency"]?.string }) {
            guard let code = Money.code(text) else {
                throw RuleError("a currency must be an ISO 4217 code such as USD")
            }
            codes.insert(code)
        }
        guard codes.count <= 1 else {
            let names = codes.sorted().prefix(2).joined(separator: " and ")
            throw RuleError("the claim has amounts in \(names); expected one currency")
        }
        return codes.first
    }

    private static func integer(_ view: JSONView?) -> Int? {
        view?.numberText.flatMap { Int32($0) }.flatMap { $0 > 0 ? Int($0) : nil }
    }

    private static func number(_ view: JSONView?, _ path: String) throws(RuleError) -> ExactDecimal?
    {
        guard let view else { return nil }
        guard let number = view.numberText.flatMap({ ExactDecimal(amount: $0) }) else {
            throw RuleError("\(path) must be a number from 0 to \(Money.minorMax)")
        }
        return number
    }

    private static func minor(
        _ money: JSONView?, _ path: String, _ currency: String
    ) throws(RuleError) -> (value: Int64, isExact: Bool)? {
        guard let number = try number(money?["value"], path) else { return nil }
        guard let rounded = number.rounded(places: Money.places(of: currency)) else {
            throw tooLarge(path)
        }
        return rounded
    }

    private static func tooLarge(_ path: String) -> RuleError {
        RuleError("\(path) exceeds the largest amount, \(Money.minorMax) minor units")
    }
}
