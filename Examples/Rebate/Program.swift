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
func deliver() { recordInvoice(isCorrection: false) }

/// `ID INVOICE UNITS`: replaces an invoice's units, after a mistake or a return. 0 cancels it.
@_expose(wasm, "correct") @_cdecl("correct")
func correct() { recordInvoice(isCorrection: true) }

func recordInvoice(isCorrection: Bool) {
    let words = words(Cairn.input, count: 3...3)
    let agreement = Agreement(unsettled: words[0])
    let invoice = invoiceKey(agreement.id, words[1])
    let former = Cairn.get(invoice).map(number)
    let units = number(words[2])
    guard (former != nil) == isCorrection else {
        Cairn.refuse(isCorrection ? "not-delivered" : "already-delivered")
    }
    guard units != former else { Cairn.refuse("already-correct") }
    let volume = agreement.units - (former ?? 0) + units
    // A volume that could never be settled is refused now.
    _ = agreement.rebate(for: volume)
    guard agreement.isSignedByBoth(invoice) else { return }
    Cairn.set(invoice, decimal(units))
    Cairn.set(agreement.key("units"), decimal(volume))
    Cairn.event(isCorrection ? "corrected" : "delivered", Cairn.input)
}

/// `ID [INVOICE]`: takes back a signature that the other party has not matched: that of an invoice,
/// or else that of the terms or the settlement.
@_expose(wasm, "withdraw") @_cdecl("withdraw")
func withdraw() {
    let words = words(Cairn.input, count: 1...2)
    let id = name(words[0])
    let terms = id + bytes("/terms")
    let step = Cairn.get(terms) == nil ? terms : id + bytes("/rebate-cents")
    let key = signatureKey(words.count == 2 ? invoiceKey(id, words[1]) : step, by: signer())
    guard Cairn.get(key) != nil else { Cairn.refuse("nothing-to-withdraw") }
    Cairn.set(key, [])
    Cairn.event("withdrawn", Cairn.input)
}

/// `ID`: the rebate for the volume so far, or the settled one.
@_expose(wasm, "due") @_cdecl("due")
func due() {
    let agreement = Agreement(id: Cairn.input)
    let settled = Cairn.get(agreement.key("rebate-cents"))
    Cairn.output(settled ?? decimal(agreement.rebate(for: agreement.units)))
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
        id = name(words[0])
        seller = words[1]
        buyer = words[2]
        priceCents = number(words[4])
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

    init(id: Bytes) {
        guard let terms = Cairn.get(name(id) + bytes("/terms")) else { Cairn.refuse("not-agreed") }
        self.init(terms)
    }

    init(unsettled id: Bytes) {
        self.init(id: id)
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
        let member = signer()
        guard member == seller || member == buyer else { Cairn.refuse("not-a-party") }
        let own = signatureKey(subject, by: member)
        let other = signatureKey(subject, by: member == seller ? buyer : seller)
        let otherInput = Cairn.get(other)
        if otherInput == Cairn.input {
            for key in [own, other] { Cairn.set(key, []) }
            return true
        }
        Cairn.set(own, Cairn.input)
        Cairn.event("signed", Cairn.input)
        if let otherInput { Cairn.event("other-party-differs", otherInput) }
        return false
    }
}

/// The member that the caller signs for.
func signer() -> Bytes {
    guard Cairn.hasRole("administrator") else { Cairn.refuse("not-an-administrator") }
    return hex(Cairn.caller.member)
}

/// Too long to be an invoice's key.
func signatureKey(_ subject: Bytes, by member: Bytes) -> Bytes {
    subject + bytes("/signed-by/") + member
}

/// In upper-case ASCII, so that neither `inv-1` nor a pasted dash counts `INV-1` a second time.
func invoiceKey(_ id: Bytes, _ invoice: Bytes) -> Bytes {
    guard invoice.count <= 32, invoice.allSatisfy({ (0x21...0x7e).contains($0) }) else {
        Cairn.refuse("bad-invoice-number")
    }
    return id + bytes("/invoice/") + invoice.map { (0x61...0x7a).contains($0) ? $0 - 0x20 : $0 }
}

func words(_ text: Bytes, count: ClosedRange<Int>) -> [Bytes] {
    let words = text.split(separator: UInt8(ascii: " ")).map { Bytes($0) }
    guard count.contains(words.count) else { Cairn.refuse("wrong-number-of-words") }
    return words
}

/// An agreement's id. With a slash, it could name another entry.
func name(_ word: Bytes) -> Bytes {
    guard word.count <= 32, !word.contains(UInt8(ascii: "/")) else { Cairn.refuse("bad-name") }
    return word
}

func hex(_ id: Bytes) -> Bytes {
    let digits = bytes("0123456789abcdef")
    return id.flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] }
}
