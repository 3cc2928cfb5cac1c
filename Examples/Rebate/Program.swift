// A volume rebate between a seller and a buyer. Each step takes effect once an administrator of
// each party has signed the same input. Money is in cents and rates are in basis points.

/// `ID SELLER BUYER CURRENCY PRICE UNITS:RATE…`: the terms. The highest tier that the volume
/// reaches applies to all units.
@_expose(wasm, "agree") @_cdecl("agree")
func agree() {
    let agreement = Agreement(Cairn.input)
    guard Cairn.get(agreement.key("terms")) == nil else { Cairn.refuse("already-agreed") }
    guard agreement.isSignedByBoth(agreement.key("terms")) else { return }
    Cairn.set(agreement.key("terms"), Cairn.input)
    Cairn.event("agreed", agreement.id)
}

/// `ID INVOICE UNITS`: adds a delivery to the volume, once for each invoice.
@_expose(wasm, "deliver") @_cdecl("deliver")
func deliver() {
    let words = words(Cairn.input, count: 3...3)
    let agreement = Agreement(unsettled: words[0])
    let invoice = agreement.key("invoice/") + name(words[1])
    guard Cairn.get(invoice) == nil else { Cairn.refuse("already-delivered") }
    let units = agreement.units + number(words[2])
    // A volume that could never be settled is refused now.
    _ = agreement.rebate(for: units)
    guard agreement.isSignedByBoth(invoice) else { return }
    Cairn.set(invoice, words[2])
    Cairn.set(agreement.key("units"), decimal(units))
    Cairn.event("delivered", Cairn.input)
}

/// `ID`: the rebate for the volume so far.
@_expose(wasm, "due") @_cdecl("due")
func due() {
    let agreement = Agreement(unsettled: Cairn.input)
    Cairn.output(decimal(agreement.rebate(for: agreement.units)))
}

/// `ID CENTS`: ends the agreement. The amount is in the input, so that each signature covers it.
@_expose(wasm, "settle") @_cdecl("settle")
func settle() {
    let words = words(Cairn.input, count: 2...2)
    let agreement = Agreement(unsettled: words[0])
    let cents = agreement.rebate(for: agreement.units)
    guard number(words[1]) == cents else { Cairn.refuse("wrong-amount") }
    guard agreement.isSignedByBoth(agreement.key("rebate-cents")) else { return }
    Cairn.set(agreement.key("rebate-cents"), decimal(cents))
    Cairn.event("settled", Cairn.input)
}

struct Agreement {
    let id, seller, buyer: Bytes
    let priceCents: UInt64
    var tiers: [(units: UInt64, rate: UInt64)] = []

    /// 100 %, in basis points.
    static let whole: UInt64 = 10_000
    /// Keeps the product of a turnover and a rate within 64 bits.
    static let turnoverCentsMax: UInt64 = 1_000_000_000_000_000

    init(_ terms: Bytes) {
        let words = words(terms, count: 6...15)
        (id, seller, buyer, priceCents) = (name(words[0]), words[1], words[2], number(words[4]))
        guard seller != buyer, seller.count == 32, buyer.count == 32, words[3].count == 3,
            priceCents > 0
        else { Cairn.refuse("bad-terms") }
        for word in words[5...] {
            let tier = word.split(separator: UInt8(ascii: ":")).map { number(Bytes($0)) }
            guard tier.count == 2, tier[0] > tiers.last?.units ?? 0, tier[1] <= Self.whole else {
                Cairn.refuse("bad-terms")
            }
            tiers.append((tier[0], tier[1]))
        }
    }

    init(unsettled id: Bytes) {
        guard let terms = Cairn.get(name(id) + bytes("/terms")) else { Cairn.refuse("not-agreed") }
        self.init(terms)
        guard Cairn.get(key("rebate-cents")) == nil else { Cairn.refuse("already-settled") }
    }

    var units: UInt64 { Cairn.get(key("units")).map(number) ?? 0 }

    func key(_ field: StaticString) -> Bytes { id + bytes("/") + bytes(field) }

    /// In cents, rounded once, half up.
    func rebate(for units: UInt64) -> UInt64 {
        guard units <= Self.turnoverCentsMax / priceCents else { Cairn.refuse("too-large") }
        let rate = tiers.last { $0.units <= units }?.rate ?? 0
        return (units * priceCents * rate + Self.whole / 2) / Self.whole
    }

    /// Records the caller's signature of the input, in place of their party's earlier one.
    func isSignedByBoth(_ subject: Bytes) -> Bool {
        let member = hex(Cairn.caller.member)
        guard member == seller || member == buyer else { Cairn.refuse("not-a-party") }
        guard Cairn.hasRole("administrator") else { Cairn.refuse("not-an-administrator") }
        let prefix = subject + bytes("/signed-by/")
        let other = prefix + (member == seller ? buyer : seller)
        let isComplete = Cairn.get(other) == Cairn.input
        Cairn.set(prefix + member, isComplete ? [] : Cairn.input)
        if isComplete { Cairn.set(other, []) } else { Cairn.event("signed", Cairn.input) }
        return isComplete
    }
}

func words(_ text: Bytes, count: ClosedRange<Int>) -> [Bytes] {
    let words = text.split(separator: UInt8(ascii: " ")).map { Bytes($0) }
    guard count.contains(words.count) else { Cairn.refuse("wrong-number-of-words") }
    return words
}

/// A part of a key. With a slash, it could name another entry.
func name(_ word: Bytes) -> Bytes {
    guard word.count <= 32, !word.contains(UInt8(ascii: "/")) else { Cairn.refuse("bad-name") }
    return word
}

func hex(_ id: Bytes) -> Bytes {
    let digits = bytes("0123456789abcdef")
    return id.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
}
